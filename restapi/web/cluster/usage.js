// The CPU and memory of the nodes' processes.
/** @import { NodeUsage } from "../api/types.js" */
/** @import { Resource } from "../api/resource.js" */
/** @import { Column } from "../common/table.js" */
import { useResource } from "../api/resource.js";
import { formatNumber, plural } from "../common/format.js";
import { html } from "../common/html.js";

/** @param {NodeUsage | undefined} usage */
const cpuCell = (usage) =>
  usage ? html`${formatNumber(usage.cpu_percent)}%<small>${plural(usage.cores, "core")}</small>` : "–";

/** @param {NodeUsage | undefined} usage */
const memoryCell = (usage) =>
  usage?.memory_bytes ? `${formatNumber(usage.memory_bytes / 1e6)}\u00a0MB` : "–";

/**
 * Returns the columns for a table of nodes. A worker without a cluster has the id "".
 * @returns {Column<{ id: string }>[]}
 */
export function useUsageColumns() {
  /** @type {Resource<NodeUsage[]>} */
  const { data, error } = useResource("cluster/usage", { seconds: 3 });
  /** @param {string} id */
  const usageOf = (id) => (error ? undefined : data?.find(({ node }) => node === id));
  return [
    { title: "CPU", class: "number", cell: ({ id }) => cpuCell(usageOf(id)) },
    { title: "Memory", class: "number", cell: ({ id }) => memoryCell(usageOf(id)) },
  ];
}
