// The server's review of a configuration: the plugin's settings, errors and warnings.
/** @import { Config, ConfigCheck, SettingDefinition, SettingValue, Validation, Warning } from "../api/types.js" */
import { messageOf, pathSegment, request } from "../api/rest.js";
import { useCallback, useRef, useState } from "../vendor/hooks.js";

/** @typedef {{ definition: SettingDefinition, value?: SettingValue | null, offers?: string }} Setting */

/**
 * @typedef {object} Review
 * @property {Config} config The configuration that was reviewed.
 * @property {Map<string, Setting>} settings
 * @property {Warning[]} errors
 * @property {Warning[]} warnings
 * @property {string} [failure] Why the review is incomplete.
 */

/** @param {Validation} validation */
function settingsOf({ configs }) {
  /** @type {Map<string, Setting>} */
  const settings = new Map();
  for (const { definition, value } of configs) {
    const known = definition ?? value;
    if (known) settings.set(known.name, { definition: known, value });
  }
  return settings;
}

/**
 * @param {Config} config
 * @returns {Promise<Review>}
 */
async function fetchReview(config) {
  /** @type {Review} */
  const review = { config, settings: new Map(), errors: [], warnings: [] };
  const plugin = config["connector.class"];
  if (!plugin)
    return { ...review, errors: [{ setting: "connector.class", message: "Name the plugin's class." }] };
  try {
    /** @type {ConfigCheck} */
    const { errors, warnings } = await request("POST", "config/check", { body: config });
    Object.assign(review, { errors, warnings });
    if (errors.some(({ setting }) => setting === "connector.class")) return review;
    const path = `connector-plugins/${pathSegment(plugin)}/config/validate`;
    review.settings = settingsOf(await request("PUT", path, { body: config }));
  } catch (error) {
    review.failure = messageOf(error);
  }
  return review;
}

/** Returns the latest review, and the function that requests one. */
export function useReview() {
  const [review, setReview] = useState(/** @type {Review | undefined} */ (undefined));
  const latest = useRef(/** @type {Promise<Review> | undefined} */ (undefined));
  const requestReview = useCallback(async (/** @type {Config} */ config) => {
    const pending = fetchReview(config);
    latest.current = pending;
    const result = await pending;
    if (latest.current !== pending) return result;
    // After a failed review the form keeps its fields, and still knows which of them are passwords.
    setReview((last) =>
      last && result.settings.size === 0 ? { ...result, settings: last.settings } : result,
    );
    return result;
  }, []);
  return { review, requestReview };
}
