// The node's stream of events, which also shows whether the node is reachable.
import { useEffect, useState } from "../vendor/hooks.js";
import { refresh } from "./resource.js";
import { restURL } from "./rest.js";

/** The node sends a heartbeat every 3 seconds. */
const silenceMs = 8000;
const reconnectMs = 1000;

/**
 * The time of each connector's last event.
 * @type {Map<string, number>}
 */
export const lastEventAt = new Map();

/**
 * @typedef {object} Stream
 * @property {boolean} [cluster] Whether the node is part of a cluster. Unknown before the first heartbeat.
 * @property {number} [lostAt] When the connection was lost.
 */

/**
 * Follows the events, and reloads the resources that they concern.
 * @param {boolean} permitted Whether the node accepts the user's requests.
 */
export function useStream(permitted) {
  const [stream, setStream] = useState(/** @type {Stream} */ ({}));

  useEffect(() => {
    if (!permitted) return;
    /** @type {EventSource | undefined} */
    let source;
    let timer = 0;

    const disconnect = () => {
      source?.close();
      clearTimeout(timer);
    };
    const lose = () => {
      disconnect();
      setStream((last) => ({ lostAt: Date.now(), ...last }));
      timer = setTimeout(connect, reconnectMs);
    };
    const connect = () => {
      disconnect();
      // All tabs of a browser share six connections to a node, so a hidden tab releases its own.
      if (document.hidden) return;
      timer = setTimeout(lose, silenceMs);
      source = new EventSource(restURL("events"));
      source.onopen = () => refresh();
      source.onerror = lose;
      source.onmessage = (event) => {
        const { connector } = JSON.parse(event.data);
        lastEventAt.set(connector, Date.now());
        refresh(connector);
      };
      source.addEventListener("alive", (event) => {
        const { cluster } = JSON.parse(event.data);
        setStream((last) => (last.cluster === cluster && !last.lostAt ? last : { cluster }));
        clearTimeout(timer);
        timer = setTimeout(lose, silenceMs);
      });
    };

    document.addEventListener("visibilitychange", connect);
    connect();
    return () => {
      document.removeEventListener("visibilitychange", connect);
      disconnect();
    };
  }, [permitted]);

  return stream;
}
