// The configuration that the user is editing.
/** @import { Config, Warning } from "../api/types.js" */
import { changesBetween } from "../common/changes.js";
import { lookUp } from "../common/collections.js";
import { masked } from "../common/secrets.js";
import { useEffect, useRef, useState } from "../vendor/hooks.js";
import { useReview } from "./review.js";

/**
 * The text in the JSON editor, while it may differ from the configuration.
 * @typedef {object} JSONEdit
 * @property {string} text
 * @property {Config} before The configuration whose secrets the text masks.
 * @property {string} [error]
 */

/** @typedef {ReturnType<typeof useDraft>} Draft */

/**
 * @param {Config} stored The connector's configuration. It is empty for a new connector.
 * @param {Config} initial
 */
export function useDraft(stored, initial) {
  const [saved, setSaved] = useState(stored);
  const [config, setConfig] = useState(initial);
  const [jsonEdit, setJSONEdit] = useState(/** @type {JSONEdit | undefined} */ (undefined));
  const [touched, setTouched] = useState(/** @type {Set<string>} */ (new Set()));
  const [submitted, setSubmitted] = useState(false);
  const { review, requestReview } = useReview();
  const pristine = useRef(initial);
  useEffect(() => void requestReview(pristine.current), [requestReview]);

  /** @param {string} key */
  const valueOf = (key) => lookUp(config, key) ?? "";

  /** @param {Record<string, string>} values An empty value removes its setting. */
  const update = (values) => {
    const entries = Object.entries({ ...config, ...values }).filter(([key]) => lookUp(values, key) !== "");
    const updated = Object.fromEntries(entries);
    setConfig(updated);
    setJSONEdit(undefined);
    return updated;
  };

  /** @type {(findings: Warning[] | undefined, key: string) => string[]} */
  const messagesOf = (findings = [], key) => {
    // A finding about an earlier value is out of date.
    if (review && lookUp(review.config, key) !== lookUp(config, key)) return [];
    return findings.filter(({ setting }) => setting === key).map(({ message }) => message);
  };

  return {
    saved,
    config,
    jsonEdit,
    touched,
    submitted,
    review,
    valueOf,
    changes: changesBetween(saved, config),
    unsaved: changesBetween(pristine.current, config).length > 0 || jsonEdit?.error !== undefined,

    /** @type {(key: string, value: string) => string} */
    mask: (key, value) => masked(key, value, review?.settings.get(key)?.definition.type === "PASSWORD"),

    /**
     * Returns the errors of a setting. An empty field has none until the user has used it or submitted the form.
     * @param {string} key
     */
    errorsOf: (key) => (submitted || touched.has(key) || valueOf(key) ? messagesOf(review?.errors, key) : []),

    /** @param {string} key */
    warningsOf: (key) => messagesOf(review?.warnings, key),

    /**
     * Takes a keystroke or a tick. It requests no review, because plugins log in to their databases to validate.
     * @param {string} key
     * @param {string} value
     */
    type(key, value) {
      update({ [key]: value });
      setTouched(new Set(touched).add(key));
    },

    /**
     * Sets or removes several settings at once, and has the result reviewed.
     * @param {Record<string, string>} values
     */
    assign(values) {
      requestReview(update(values));
      setTouched(new Set([...touched].filter((key) => !Object.hasOwn(values, key))));
    },

    /**
     * @param {JSONEdit} edit
     * @param {Config} [parsed] It is absent if the text has an error.
     */
    editJSON(edit, parsed) {
      setJSONEdit(edit);
      if (parsed) setConfig(parsed);
    },

    check: (current = config) => requestReview(current),

    /** Requests a review, and shows all its errors from now on. */
    submit() {
      setSubmitted(true);
      return requestReview(config);
    },

    /** @param {Config} applied The configuration that the server has stored. */
    markSaved(applied) {
      pristine.current = applied;
      setSaved(applied);
      setConfig(applied);
      setJSONEdit(undefined);
      requestReview(applied);
    },
  };
}
