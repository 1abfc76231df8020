// Filters, sorts and groups the connectors as the address asks.
/** @import { Connector } from "../api/types.js" */
/** @import { AppState } from "../api/state.js" */
import { compareNames, lookUp } from "../common/collections.js";
import { simpleName } from "../common/format.js";
import { isSuspended } from "../common/lifecycle.js";
import { healthRank } from "../common/status.js";

/** @typedef {{ group: string, members: Connector[] }} GroupHeading */

/** @param {Connector} connector */
export const pluginOf = (connector) => simpleName(connector.config["connector.class"]);

/**
 * Returns the nodes that run a connector's tasks.
 * @param {Connector} connector
 * @param {AppState} app
 */
export const nodesOf = (connector, app) =>
  [...new Set(connector.tasks.map((task) => app.nodeOf(task.worker_id)))].sort().join(", ");

/**
 * The filters of the tiles, by the value of the parameter "show".
 * @type {Record<string, (connector: Connector) => boolean>}
 */
export const subsets = {
  unhealthy: ({ diagnosis }) => !diagnosis.healthy,
  running: (connector) => connector.diagnosis.healthy && !isSuspended(connector),
  suspended: isSuspended,
  active: ({ metrics }) => (metrics?.records_per_second ?? 0) > 0,
  lagging: ({ metrics }) => (metrics?.lag_records ?? 0) > 0,
};

/** @type {(numberOf: (connector: Connector) => number | null | undefined) => Order} */
const largestFirst = (numberOf) => (a, b) => (numberOf(b) ?? -1) - (numberOf(a) ?? -1);

/** @typedef {(a: Connector, b: Connector) => number} Order */

/**
 * The orders, by the value of the parameter "sort". A leading "-" reverses one.
 * @type {Record<string, Order>}
 */
const orders = {
  health: (a, b) => healthRank(a.diagnosis) - healthRank(b.diagnosis),
  name: (a, b) => compareNames(a.name, b.name),
  rate: largestFirst(({ metrics }) => metrics?.records_per_second),
  lag: largestFirst(({ metrics }) => metrics?.lag_records),
  tasks: largestFirst(({ tasks }) => tasks.length),
};

/**
 * The groupings, by the value of the parameter "group".
 * @type {Record<string, (connector: Connector, app: AppState) => string>}
 */
export const groupings = {
  health: ({ diagnosis }) => diagnosis.health,
  type: ({ type }) => type,
  plugin: pluginOf,
  node: (connector, app) => nodesOf(connector, app) || "no node",
  prefix: ({ name }) => name.split(/[-_./]/, 1)[0] || name,
};

/** @param {URLSearchParams} query */
export function sortOf(query) {
  const sort = query.get("sort") ?? "";
  const key = sort.replace(/^-/, "");
  return lookUp(orders, key) ? { key, reversed: sort !== key } : { key: "health", reversed: false };
}

/**
 * Returns the connectors that pass the filters, in order.
 * @param {AppState} app
 * @param {URLSearchParams} query
 */
export function filterAndSort(app, query) {
  const words = (query.get("q") ?? "").toLowerCase().split(" ").filter(Boolean);
  /** @param {Connector} connector */
  const hasWords = (connector) => {
    if (words.length === 0) return true;
    const { name, type, config, diagnosis } = connector;
    const cause = diagnosis.health === "RUNNING" ? "" : diagnosis.summary;
    const fields = [name, diagnosis.health, type, config["connector.class"], cause, nodesOf(connector, app)];
    const text = fields.join(" ").toLowerCase();
    return words.every((word) => text.includes(word));
  };
  const inSubset = lookUp(subsets, query.get("show")) ?? (() => true);
  const { key, reversed } = sortOf(query);
  return [...app.connectors.values()]
    .filter((connector) => inSubset(connector) && hasWords(connector))
    .sort((a, b) => (reversed ? -1 : 1) * orders[key](a, b) || orders.name(a, b));
}

/**
 * Puts a heading before each group. The groups are in the order of their first connectors.
 * @param {Connector[]} connectors
 * @param {AppState} app
 * @param {URLSearchParams} query
 * @returns {(Connector | GroupHeading)[]}
 */
export function withGroupHeadings(connectors, app, query) {
  const groupOf = lookUp(groupings, query.get("group"));
  if (!groupOf) return connectors;
  const groups = Map.groupBy(connectors, (connector) => groupOf(connector, app));
  return [...groups].flatMap(([group, members]) => [{ group, members }, ...members]);
}
