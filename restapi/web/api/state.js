// The state that all views share: connectors, cluster and user.
/** @import { Cluster, Connector, ConnectorInfo, ExpandedConnector, Identity } from "./types.js" */
/** @import { Resource } from "./resource.js" */
/** @import { Role } from "./access.js" */
import { useContext, useMemo } from "../vendor/hooks.js";
import { createContext } from "../vendor/preact.js";
import { hasRole } from "./access.js";
import { isRefusal, useResource } from "./resource.js";
import { useStream } from "./stream.js";

/**
 * @typedef {object} AppState
 * @property {Map<string, Connector>} connectors
 * @property {boolean} loaded Whether the connectors and the user are known.
 * @property {string} [error]
 * @property {boolean} signedOut Whether the node no longer accepts the user's login.
 * @property {number} [lostAt] When the connection to the node was lost.
 * @property {boolean} standalone
 * @property {Cluster} [cluster]
 * @property {Identity} [identity]
 * @property {(role: Role, connector?: string) => boolean} may
 * @property {(workerID?: string) => string | undefined} nodeOf Returns the id of a worker's node.
 */

export const AppContext = createContext(/** @type {AppState | undefined} */ (undefined));

/** Returns the shared state. */
export const useApp = () => /** @type {AppState} */ (useContext(AppContext));

/**
 * @param {Record<string, { info: ConnectorInfo }>} infos
 * @param {Record<string, ExpandedConnector>} details
 * @param {number} requestedAt
 */
function joinConnectors(infos, details, requestedAt) {
  /** @type {Map<string, Connector>} */
  const connectors = new Map();
  for (const [name, { status, metrics, health }] of Object.entries(details)) {
    if (!health || !Object.hasOwn(infos, name)) continue;
    const tasks = (status?.tasks ?? []).map((task) => ({
      ...metrics?.tasks.find(({ id }) => id === task.id),
      ...task,
    }));
    const instance = status?.connector;
    connectors.set(name, { ...infos[name].info, diagnosis: health, instance, tasks, metrics, requestedAt });
  }
  return connectors;
}

/**
 * Loads the shared state and keeps it current.
 * @returns {AppState}
 */
export function useLiveState() {
  /** @type {Resource<Identity>} */
  const { data: identity, error: identityError } = useResource("whoami");
  // Configurations are large and rarely change, so they load less often.
  const infos = useResource("connectors?expand=info", { follows: true });
  const details = useResource("connectors?expand=status&expand=metrics&expand=health", {
    seconds: 2,
    follows: true,
  });
  const stream = useStream(!isRefusal(details.status));
  /** @type {Resource<Cluster>} */
  const { data: cluster } = useResource(stream.cluster && "cluster?units=false", { seconds: 2 });

  const connectors = useMemo(
    () => joinConnectors(infos.data ?? {}, details.data ?? {}, details.requestedAt ?? 0),
    [infos.data, details.data, details.requestedAt],
  );
  return {
    connectors,
    loaded: Boolean(infos.data && details.data && identity),
    error: details.error ?? infos.error ?? identityError,
    signedOut: details.status === 401,
    lostAt: stream.lostAt,
    standalone: stream.cluster === false,
    cluster,
    identity,
    may: (role, connector) => identity !== undefined && hasRole(identity, role, connector),
    nodeOf: (workerID) => cluster?.nodes.find((node) => node.url.includes(`//${workerID}/`))?.id ?? workerID,
  };
}
