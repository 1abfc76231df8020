// The actions that restart, pause, resume, stop and reconfigure connectors.
/** @import { Connector } from "../api/types.js" */
/** @import { Action, Result } from "./actions.js" */
import { connectorPath, messageOf, request } from "../api/rest.js";
import { lastEventAt } from "../api/stream.js";
import { ask } from "./dialog.js";
import { formatNumber, plural } from "./format.js";
import { toneOf } from "./status.js";

/** A browser has six connections to a node. The event stream and the views need the others. */
const concurrentRequests = 4;

/**
 * Returns a result that reports the health of connectors after an action, and keeps following it.
 * @param {string} done The action in the past tense.
 * @param {string[]} names
 * @param {number} startedAt
 * @returns {Result}
 */
export function followHealth(done, names, startedAt) {
  /** @param {Connector} connector */
  const eventAt = (connector) => lastEventAt.get(connector.name) ?? 0;
  /** @param {Connector} connector */
  const healthOf = (connector) =>
    (eventAt(connector) >= startedAt ? "" : "still ") + connector.diagnosis.health;

  return (app) => {
    const connectors = names.flatMap((name) => app.connectors.get(name) ?? []);
    const outdated = connectors.some((connector) => eventAt(connector) > connector.requestedAt);
    if (connectors.length === 0 || outdated) return { text: `${done}…`, tone: "idle" };

    if (connectors.length > 1) {
      const counts = [...Map.groupBy(connectors, healthOf)].map(
        ([health, same]) => `${same.length} ${health}`,
      );
      const healthy = connectors.every(({ diagnosis }) => diagnosis.healthy);
      return { text: `${done}: ${counts.join(", ")}`, tone: healthy ? "good" : "warn" };
    }
    const [connector] = connectors;
    const { health, healthy, summary } = connector.diagnosis;
    const seconds = (eventAt(connector) - startedAt) / 1000;
    const delay = seconds >= 0 ? ` after ${formatNumber(seconds)} s` : "";
    return {
      text: `${done}; ${healthOf(connector)}${delay}${healthy ? "" : `: ${summary}`}`,
      tone: toneOf(health),
    };
  };
}

/**
 * Sends the same request to each connector.
 * @param {string} done
 * @param {string} method
 * @param {string} path The path below the connector's.
 * @param {Connector[]} connectors
 */
async function sendToEach(done, method, path, connectors) {
  const startedAt = Date.now();
  const names = connectors.map(({ name }) => name);
  const queue = names.values();
  /** @type {string[]} */
  const errors = [];
  const drainQueue = async () => {
    for (const name of queue) {
      await request(method, connectorPath(name) + path).catch((error) =>
        errors.push(`${name}: ${messageOf(error)}`),
      );
    }
  };
  await Promise.all(Array.from({ length: concurrentRequests }, drainQueue));
  if (errors.length > 0) {
    throw new Error(
      names.length > 1 ? `${errors.length} of ${names.length} failed. ${errors[0]}` : errors[0],
    );
  }
  return followHealth(done, names, startedAt);
}

/**
 * Asks before a restart interrupts healthy connectors.
 * @param {string} subject
 * @param {Connector[]} connectors
 */
async function confirmRestart(subject, connectors) {
  const healthy = connectors.filter(({ diagnosis }) => diagnosis.healthy).length;
  if (healthy === 0) return true;
  const finding =
    connectors.length === 1 ? "This connector is healthy." : `Healthy connectors among them: ${healthy}.`;
  const body = connectors.every(isSuspended)
    ? "A restart does not resume a paused or stopped connector. Use Resume for that."
    : `${finding} A restart interrupts the flow of records, and some may be delivered again.`;
  return ask({
    title: `Restart ${subject}?`,
    body,
    confirm: "Restart",
  });
}

/**
 * @param {Connector[]} connectors
 * @returns {Action}
 */
export const restart = (connectors) => async () => {
  const subject = connectors.length === 1 ? connectors[0].name : plural(connectors.length, "connector");
  if (!(await confirmRestart(subject, connectors))) return;
  return sendToEach("Restarted", "POST", "/restart?includeTasks=true", connectors);
};

/**
 * Restarts only the failed instances and tasks.
 * @param {Connector[]} connectors
 * @returns {Action}
 */
export const restartFailed = (connectors) => () =>
  sendToEach("Restarted", "POST", "/restart?includeTasks=true&onlyFailed=true", connectors);

/**
 * @param {Connector} connector
 * @param {number} task
 * @returns {Action}
 */
export const restartTask = (connector, task) => async () => {
  if (!(await confirmRestart(`task ${task} of ${connector.name}`, [connector]))) return;
  return sendToEach(`Restarted task ${task}`, "POST", `/tasks/${task}/restart`, [connector]);
};

/** @type {(connectors: Connector[]) => Action} */
export const pause = (connectors) => () => sendToEach("Paused", "PUT", "/pause", connectors);

/** @type {(connectors: Connector[]) => Action} */
export const resume = (connectors) => () => sendToEach("Resumed", "PUT", "/resume", connectors);

/** @type {(connectors: Connector[]) => Action} */
export const stop = (connectors) => () => sendToEach("Stopped", "PUT", "/stop", connectors);

/**
 * Reports whether a user has paused or stopped a connector.
 * @param {Connector} connector
 */
export const isSuspended = ({ instance }) => instance?.state === "PAUSED" || instance?.state === "STOPPED";
