// Every view, tab and filter has an address in the URL's fragment.
import { useEffect, useState } from "../vendor/hooks.js";
import { ask } from "./dialog.js";

/**
 * An address of the form #/view/name/tab?query.
 * @typedef {{ view: string, name: string, tab: string, query: URLSearchParams }} Route
 */

/**
 * @param {string} name
 * @param {string} [tab]
 * @param {Record<string, string>} [query]
 */
export const connectorHref = (name, tab = "", query) =>
  `#/c/${encodeURIComponent(name)}/${tab}${query ? `?${new URLSearchParams(query)}` : ""}`;

/**
 * Returns the address of a connector's form, at one setting.
 * @param {string} name
 * @param {string} setting
 */
export const settingHref = (name, setting) => connectorHref(name, "edit", { setting });

/** @param {string} name */
export const topicHref = (name) => `#/topics/${encodeURIComponent(name)}`;

/** @param {string} hash */
const pathOf = (hash) => hash.split("?", 1)[0];

/** @param {string} segment */
function decode(segment) {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment;
  }
}

/**
 * @param {string} hash
 * @returns {Route}
 */
function parseRoute(hash) {
  const path = pathOf(hash);
  const [, view = "", name = "", tab = ""] = path.split("/").map(decode);
  return { view, name, tab, query: new URLSearchParams(hash.slice(path.length)) };
}

/**
 * Changes query parameters of the current address without a new history entry. An empty value removes one.
 * @param {Record<string, string>} changes
 */
export function setQuery(changes) {
  const { query } = parseRoute(location.hash);
  for (const [key, value] of Object.entries(changes)) {
    if (value) query.set(key, value);
    else query.delete(key);
  }
  history.replaceState(null, "", (pathOf(location.hash) || "#/") + (query.size ? `?${query}` : ""));
  dispatchEvent(new HashChangeEvent("hashchange"));
}

let hasUnsavedEdits = false;

/**
 * Asks the user before leaving the view, closing the tab or reloading, as long as unsaved is true.
 * @param {boolean} unsaved
 */
export function useLeaveGuard(unsaved) {
  useEffect(() => {
    if (!unsaved) return;
    /** @param {Event} event */
    const askBeforeUnload = (event) => event.preventDefault();
    hasUnsavedEdits = true;
    addEventListener("beforeunload", askBeforeUnload);
    return () => {
      hasUnsavedEdits = false;
      removeEventListener("beforeunload", askBeforeUnload);
    };
  }, [unsaved]);
}

const askToDiscard = () =>
  ask({
    title: "Discard your changes?",
    body: "The changes in this form have not been applied.",
    confirm: "Discard changes",
    danger: true,
  });

/** Returns the current route. */
export function useRoute() {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    let shown = location.hash;
    const follow = async () => {
      const leaves = pathOf(location.hash) !== pathOf(shown);
      if (leaves && hasUnsavedEdits && !(await askToDiscard())) {
        history.pushState(null, "", shown);
        return;
      }
      shown = location.hash;
      setHash(shown);
    };
    setHash(shown);
    addEventListener("hashchange", follow);
    return () => removeEventListener("hashchange", follow);
  }, []);
  return parseRoute(hash);
}
