/** @import { Connector, MirrorGroup, MirrorStatus } from "../api/types.js" */
/** @import { Resource } from "../api/resource.js" */
/** @import { Column } from "../common/table.js" */
import { useResource } from "../api/resource.js";
import { connectorPath } from "../api/rest.js";
import { formatDuration, simpleName } from "../common/format.js";
import { html } from "../common/html.js";
import { ErrorNotice, Loading, Notice, Panel, Tile } from "../common/layout.js";
import { numberColumn, Table } from "../common/table.js";

/** @typedef {MirrorGroup["offsets"][number] & { group: MirrorGroup }} GroupRow */

const maxRows = 500;

/** @param {GroupRow} row */
const isInexact = ({ accuracy }) => accuracy === "approximate" || accuracy === "expired";

/** @param {Connector} connector */
export const isMirror = ({ config }) =>
  /^MirrorSource(Connector)?$/.test(simpleName(config["connector.class"]).trim());

/** @type {Column<MirrorStatus["partitions"][number]>[]} */
const partitionColumns = [
  { title: "Partition", cell: (p) => html`<code>${p.topic}-${p.partition}</code>` },
  { title: "Copy", cell: (p) => p.error ?? html`<code>${p.remote_topic}</code>` },
  numberColumn("Position", (p) => p.position),
  numberColumn("End", (p) => p.end),
  numberColumn("Lag", (p) => p.lag),
  { title: "Behind by", cell: (p) => (p.lag > 0 ? formatDuration(p.lag_seconds) : "") },
  numberColumn("Gaps", (p) => p.gaps),
];

/** @type {Column<GroupRow>[]} */
const groupColumns = [
  { title: "Group", cell: (o) => o.group.name },
  { title: "Copy", cell: (o) => html`<code>${o.remote_topic}-${o.partition}</code>` },
  numberColumn("At the source", (o) => o.source),
  numberColumn("Translated", (o) => o.translated),
  numberColumn("At the target", (o) => (o.target < 0 ? null : o.target)),
  numberColumn("Source members", (o) => o.group.source_members),
  numberColumn("Target members", (o) => o.group.target_members),
  { title: "State", cell: (o) => (o.group.moved ? "moved" : o.accuracy) },
];

/** @type {Column<string>[]} */
const aclColumns = [{ title: "Entry", cell: (entry) => html`<code>${entry}</code>` }];

/**
 * @template T
 * @param {{ title: string, columns: Column<T>[], rows: T[], empty?: string }} props
 */
function Section({ title, columns, rows, empty }) {
  if (rows.length === 0 && !empty) return null;
  return html`
    <${Panel} title=${title} aside=${rows.length > maxRows && `${maxRows} of ${rows.length}`}>
      <${Table} columns=${columns} rows=${rows.slice(0, maxRows)} empty=${empty} />
    <//>
  `;
}

/**
 * The lag and the consumer groups of a MirrorMaker flow. Lagging partitions and inexact offsets come first.
 * @param {{ connector: Connector }} props
 */
export function MirrorTab({ connector: { name } }) {
  /** @type {Resource<MirrorStatus>} */
  const { data: status, error } = useResource(`${connectorPath(name)}/mirror`, { seconds: 10 });
  if (!status) return html`<${Loading} error=${error} />`;
  const partitions = [...status.partitions].sort((a, b) => b.lag - a.lag);
  const offsets = status.groups
    .flatMap((group) => group.offsets.map((offset) => ({ ...offset, group })))
    .sort((a, b) => Number(isInexact(b)) - Number(isInexact(a)));
  const lag = partitions.reduce((sum, p) => sum + p.lag, 0);
  const inexact = offsets.filter(isInexact).length;
  return html`
    <${ErrorNotice} error=${error} />
    <div class="tiles">
      <${Tile} label="Lag" value=${lag} note="from ${status.source} to ${status.target}" />
      <${Tile} label="Gaps" value=${status.gaps.length} note="must be 0" tone=${status.gaps.length > 0 && "bad"} />
      <${Tile} label="Groups" value=${status.groups.length} note="with offsets in these topics" />
      <${Tile} label="Inexact" value=${inexact} note="group offsets" tone=${inexact > 0 && "warn"} />
    </div>
    ${status.gaps.map((gap) => html`<${Notice} tone="bad">${gap}<//>`)}
    <${Section} title="Partitions" columns=${partitionColumns} rows=${partitions} empty="No source topic matches" />
    <${Section} title="Consumer groups" columns=${groupColumns} rows=${offsets} empty="No group reads these topics" />
    <${Section} title="ACLs that are not copied" columns=${aclColumns} rows=${status.acls_not_copied} />
    <${Section} title="ACLs that only the target has" columns=${aclColumns} rows=${status.acls_only_at_target} />
  `;
}
