// The user's roles. The server enforces them; the web UI only hides what would be refused.
/** @import { Identity } from "./types.js" */

/** @typedef {"viewer" | "operator" | "editor" | "admin"} Role */

const roles = ["viewer", "operator", "editor", "admin"];

/**
 * Reports whether a name matches a pattern in which * is any text and ? is one character.
 * @param {string} pattern
 * @param {string} name
 */
function matches(pattern, name) {
  const source = pattern
    .replace(/[\\^$.+()[\]{}|/]/g, "\\$&")
    .replace(/\*+/g, ".*")
    .replaceAll("?", ".");
  return new RegExp(`^${source}$`, "su").test(name);
}

/**
 * Reports whether the user has at least a role on a connector, or without a name on any connector.
 * @param {Identity} identity
 * @param {Role} role
 * @param {string} [connector]
 */
export function hasRole(identity, role, connector) {
  return (identity.grants ?? []).some(
    (grant) =>
      roles.indexOf(grant.role) >= roles.indexOf(role) &&
      (connector === undefined || grant.connectors.some((pattern) => matches(pattern, connector))),
  );
}
