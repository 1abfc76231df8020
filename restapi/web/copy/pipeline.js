// The two connectors of a database copy, shown as one pipeline.
/** @import { Connector, TableProgress } from "../api/types.js" */
/** @import { Resource } from "../api/resource.js" */
/** @import { Column } from "../common/table.js" */
import { useResource } from "../api/resource.js";
import { pathSegment } from "../api/rest.js";
import { useApp } from "../api/state.js";
import { ActionButton, ActionResult, useRunner } from "../common/actions.js";
import { formatNumber } from "../common/format.js";
import { html } from "../common/html.js";
import { Icon, iconOfType } from "../common/icons.js";
import { ConnectorLink, ErrorNotice, Loading, Notice, Panel, ViewHeader } from "../common/layout.js";
import { isSuspended, pause, resume } from "../common/lifecycle.js";
import { HealthBadge, healthRank, toneOf } from "../common/status.js";
import { numberColumn, Table } from "../common/table.js";

/** @typedef {{ name: string, source: Connector, sink: Connector }} Copy */

/** @param {string} name */
export const copyHref = (name) => `#/copy/${encodeURIComponent(name)}`;

/** @returns {Copy[]} */
function useCopies() {
  const { connectors } = useApp();
  return [...connectors.values()].flatMap((sink) => {
    const name = sink.config["troupe.copy.tables"] === "true" && /^(.+)-sink$/.exec(sink.name)?.[1];
    const source = name && connectors.get(`${name}-source`);
    return name && source ? [{ name, source, sink }] : [];
  });
}

/** @param {Connector} connector */
function databaseOf({ type, config }) {
  if (config["iceberg.catalog.uri"]) return config["iceberg.catalog.uri"];
  if (type === "sink")
    return config["connection.url"]?.replace(/^jdbc:\w+:(\/\/)?|[?;].*/g, "").replace(/.*@/, "");
  const name = config["database.dbname"] ?? config["database.include.list"]?.replace(/^\(\?-i\)|\\/g, "");
  return `${config["database.hostname"]}:${config["database.port"]}/${name}`;
}

/** @param {Copy} copy */
const worstBadge = ({ source: { diagnosis: a }, sink: { diagnosis: b } }) =>
  html`<${HealthBadge} diagnosis=${healthRank(a) <= healthRank(b) ? a : b} />`;

/** @type {Column<Copy>[]} */
const copyColumns = [
  { title: "Health", cell: worstBadge },
  { title: "Copy", cell: ({ name }) => html`<a href=${copyHref(name)}>${name}</a>` },
  {
    title: "Databases",
    class: "wide",
    cell: ({ source, sink }) => `${databaseOf(source)} → ${databaseOf(sink)}`,
  },
  numberColumn("Records/s", ({ sink }) => sink.metrics?.records_per_second),
  numberColumn("Lag", ({ sink }) => sink.metrics?.lag_records),
];

export function CopyList() {
  const copies = useCopies();
  return (
    copies.length > 0 && html`<${Panel} class="copies"><${Table} columns=${copyColumns} rows=${copies} /><//>`
  );
}

/** @param {TableProgress} table */
function stateOf({ read, sent, written }) {
  if (!read) return "Reading the snapshot";
  return written < sent ? "Writing" : "Following";
}

/** @type {Column<TableProgress>[]} */
const tableColumns = [
  { title: "Table", class: "wide", cell: ({ name }) => name },
  { title: "State", cell: stateOf },
  numberColumn("Records written", ({ written }) => written),
  numberColumn("Lag", ({ sent, written }) => sent - written),
];

/** @param {{ connector: Connector }} props */
function Stage({ connector }) {
  const { name, type, diagnosis, metrics } = connector;
  return html`
    <li class=${diagnosis.healthy ? undefined : `failed ${toneOf(diagnosis.health)}`}>
      <${Icon} name=${iconOfType(type)} />
      <div>
        <div><${ConnectorLink} name=${name} /></div>
        <small>${databaseOf(connector)} · ${formatNumber(metrics?.records_per_second)}/s</small>
      </div>
    </li>
  `;
}

/** @param {{ name: string }} props */
export function CopyView({ name }) {
  const { may } = useApp();
  const runner = useRunner();
  const copy = useCopies().find((other) => other.name === name);
  /** @type {Resource<{ tables: TableProgress[] }>} */
  const { data, error } = useResource(`copies/${pathSegment(name)}/progress`, { seconds: 2 });
  if (!copy) return html`<${Loading} error=${error} />`;
  const pair = [copy.source, copy.sink];
  const button = pair.some(isSuspended)
    ? html`<${ActionButton} runner=${runner} label="Resume" icon="play" action=${resume(pair)} />`
    : html`<${ActionButton} runner=${runner} label="Pause" icon="pause" action=${pause(pair)} />`;
  /** @param {Connector} connector */
  const problem = ({ name: which, diagnosis: { healthy, health, summary } }) =>
    !healthy && html`<${Notice} tone=${toneOf(health)}>${which}: ${summary}<//>`;
  return html`
    <${ViewHeader}
      parent=${{ href: "#/", label: "Connectors" }}
      title=${name}
      badge=${worstBadge(copy)}
      subtitle="Copy of a database"
    >
      ${pair.every((connector) => may("operator", connector.name)) && button}
    <//>
    <${ActionResult} runner=${runner} />
    ${pair.map(problem)}
    <ol class="pipeline">
      <${Stage} connector=${copy.source} />
      <li><${Icon} name="topic" /><div>Topics<small>${copy.source.config["topic.prefix"]}.*</small></div></li>
      <${Stage} connector=${copy.sink} />
    </ol>
    <${ErrorNotice} error=${error} />
    <${Panel} title="Tables">
      <${Table} columns=${tableColumns} rows=${data?.tables ?? []} empty="The source has not listed its tables yet" />
    <//>
  `;
}
