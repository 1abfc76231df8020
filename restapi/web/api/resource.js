// Responses that stay current: they reload on a timer, and after events.
/** @import { Reviver } from "./types.js" */
import { useEffect, useState } from "../vendor/hooks.js";
import { messageOf, request, RequestError } from "./rest.js";

/**
 * @template T
 * @typedef {object} Resource
 * @property {T} [data] The last good response. It stays when a later request fails.
 * @property {string} [error] The error of the last request.
 * @property {number} [status] The HTTP status of that error.
 * @property {number} [requestedAt] When the request for data started.
 */

/** The audit log records each refusal, so a refused request is repeated rarely. */
const secondsAfterRefusal = 300;

/** @param {number | undefined} status */
export const isRefusal = (status) => status === 401 || status === 403;

/** @type {Set<(connector?: string) => void>} */
const subscribers = new Set();

/**
 * Reloads the resources that follow a connector, or all resources.
 * @param {string} [connector]
 */
export function refresh(connector) {
  for (const notify of subscribers) notify(connector);
}

/**
 * Loads a path with GET and keeps the response current.
 * @param {string | false | undefined} path Without a path nothing is loaded.
 * @param {object} [options]
 * @param {number} [options.seconds] The time between requests.
 * @param {string | boolean} [options.follows] Reload after events of this connector, or with true of any.
 * @param {Reviver} [options.reviver]
 * @returns {Resource<any>}
 */
export function useResource(path, { seconds = 30, follows = false, reviver } = {}) {
  const [loaded, setLoaded] = useState(/** @type {Resource<unknown> & { path?: string }} */ ({}));

  useEffect(() => {
    if (!path) return;
    const controller = new AbortController();
    const { signal } = controller;
    let timer = 0;
    let loading = false;
    let outdated = false;

    const load = async () => {
      const requestedAt = Date.now();
      let refused = false;
      loading = true;
      outdated = false;
      try {
        if (!document.hidden) {
          const data = await request("GET", path, { reviver, signal });
          if (!signal.aborted) setLoaded({ path, data, requestedAt });
        }
      } catch (error) {
        if (signal.aborted) return;
        const failure = { error: messageOf(error), status: error instanceof RequestError ? error.status : 0 };
        refused = isRefusal(failure.status);
        setLoaded((last) => ({ ...(last.path === path ? last : {}), path, ...failure }));
      }
      loading = false;
      if (signal.aborted) return;
      // During a burst of events, a slow node gets longer pauses.
      const pause = Math.min(2000, 200 + Date.now() - requestedAt);
      const interval = refused ? secondsAfterRefusal : seconds;
      timer = setTimeout(load, outdated ? pause : interval * 1000);
    };

    /** @param {string} [connector] */
    const notify = (connector) => {
      const concerned = connector === undefined || follows === true || follows === connector;
      if (outdated || !concerned) return;
      outdated = true;
      if (loading) return;
      clearTimeout(timer);
      timer = setTimeout(load, 100);
    };

    subscribers.add(notify);
    load();
    return () => {
      controller.abort();
      clearTimeout(timer);
      subscribers.delete(notify);
    };
  }, [path, seconds, follows, reviver]);

  return loaded.path === path ? loaded : {};
}
