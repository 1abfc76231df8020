/** @import { Audit, Connector } from "../api/types.js" */
/** @import { Resource } from "../api/resource.js" */
/** @import { Column } from "../common/table.js" */
import { useResource } from "../api/resource.js";
import { connectorPath } from "../api/rest.js";
import { docs, DocsLink } from "../common/docs.js";
import { html } from "../common/html.js";
import { ErrorNotice, Loading, Panel, Tile, TimeAgo } from "../common/layout.js";
import { numberColumn, Table } from "../common/table.js";

/** @param {Record<string, unknown> | null} partition */
const partitionName = (partition) =>
  partition?.kafka_topic
    ? `${partition.kafka_topic}-${partition.kafka_partition}`
    : JSON.stringify(partition);

/** @type {Column<Audit["partitions"][number]>[]} */
const columns = [
  { title: "Partition", cell: ({ partition }) => html`<code>${partitionName(partition)}</code>` },
  numberColumn("Read", (account) => account.in),
  numberColumn("Filtered", (account) => account.filtered),
  numberColumn("Failed", (account) => account.failed),
  numberColumn("Acknowledged", (account) => account.acknowledged),
  numberColumn("Missing", (account) => account.missing),
  numberColumn("Uncounted", (account) => account.uncounted),
  {
    title: "Counted since",
    cell: ({ since }) => (since ? html`<${TimeAgo} time=${since} />` : "not counted"),
  },
];

/**
 * The outcome of every record that a connector has read, up to its committed offsets.
 * @param {{ connector: Connector }} props
 */
export function AccountTab({ connector: { name } }) {
  /** @type {Resource<Audit>} */
  const { data: audit, error } = useResource(`${connectorPath(name)}/audit`, { seconds: 3, follows: name });
  if (!audit) return html`<${Loading} error=${error} />`;
  const help = html`<${DocsLink} page=${docs.account}>How records are counted<//>`;
  return html`
    <${ErrorNotice} error=${error} />
    <div class="tiles">
      <${Tile} label="Read" value=${audit.in} note="up to the last commit" />
      <${Tile} label="Filtered" value=${audit.filtered} note="dropped by a transform" />
      <${Tile} label="Failed" value=${audit.failed} note="skipped after an error" tone=${audit.failed > 0 && "warn"} />
      ${audit.discarded > 0 && html`<${Tile} label="Discarded" value=${audit.discarded} note="dead-letter records" />`}
      <${Tile} label="Acknowledged" value=${audit.acknowledged} note="by the destination" />
      <${Tile} label="Missing" value=${audit.missing} note="must be 0" tone=${audit.missing !== 0 && "bad"} />
    </div>
    <${Panel} title="Partitions" aside=${help}>
      <${Table} columns=${columns} rows=${audit.partitions} empty="The connector has not committed an offset yet" />
    <//>
  `;
}
