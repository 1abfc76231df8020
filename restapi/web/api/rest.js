// Requests to the REST API of the node that serves the web UI.
/** @import { Reviver } from "./types.js" */

/** The server gives up after 90 seconds, and its error is more useful than a timeout. */
const timeoutMs = 95_000;

/**
 * Encodes one segment of a path. Browsers resolve "." and "..", and the server ignores a trailing ";".
 * @param {string} name
 */
export const pathSegment = (name) => encodeURIComponent(name).replace(/^\.\.?$/, "$&;");

/** @param {string} name */
export const connectorPath = (name) => `connectors/${pathSegment(name)}`;

/**
 * Returns the URL of a REST path. It is relative to the web UI, because a proxy may add a prefix.
 * @param {string} path
 */
export const restURL = (path) => new URL(`../${path}`, location.origin + location.pathname);

/**
 * Keeps numbers as they are written. Offsets can have 64 bits.
 * @type {Reviver}
 */
export const exactNumbers = (_key, value, { source }) =>
  typeof value === "number" && source ? JSON.rawJSON(source) : value;

/** A request that failed. Its status is 0 if the node did not respond. */
export class RequestError extends Error {
  /**
   * @param {string} message
   * @param {number} status
   */
  constructor(message, status) {
    super(message);
    this.status = status;
  }
}

/** @param {unknown} error */
export const messageOf = (error) => (error instanceof Error ? error.message : String(error));

/**
 * Sends a request, and returns the decoded response or throws a RequestError.
 * @param {string} method
 * @param {string} path
 * @param {{ body?: unknown, reviver?: Reviver, signal?: AbortSignal }} [options]
 * @returns {Promise<any>}
 */
export async function request(method, path, { body, reviver, signal } = {}) {
  const timeout = AbortSignal.timeout(timeoutMs);
  let response, text;
  try {
    response = await fetch(restURL(path), {
      method,
      body: JSON.stringify(body),
      // The origin lets the server recognize its own web UI behind a proxy that replaces the Host header.
      headers: { "Content-Type": "application/json", "X-Troupe-Origin": location.origin },
      cache: "no-store",
      signal: signal ? AbortSignal.any([signal, timeout]) : timeout,
    });
    text = await response.text();
  } catch {
    throw new RequestError("The node does not respond.", 0);
  }
  if (!response.ok) {
    const message = text.startsWith("{") && JSON.parse(text).message;
    throw new RequestError(message || `HTTP ${response.status}`, response.status);
  }
  return text ? JSON.parse(text, reviver) : undefined;
}
