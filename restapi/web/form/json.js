// The configuration as JSON. The user can edit it, paste into it, or drop a file on it.
/** @import { Config } from "../api/types.js" */
/** @import { Draft } from "./draft.js" */
import { messageOf } from "../api/rest.js";
import { lookUp } from "../common/collections.js";
import { html, valueOf } from "../common/html.js";
import { hidden } from "../common/secrets.js";

/**
 * Reads settings, alone or as {name, config}. Numbers and booleans stay as they are written.
 * @param {string} text
 * @returns {Config}
 */
function parseConfig(text) {
  const json = JSON.parse(text, (_key, value, { source }) =>
    typeof value === "number" || typeof value === "boolean" ? source : (value ?? undefined),
  );
  if (!text.trimStart().startsWith("{")) throw new Error("Expected a JSON object with settings.");
  const config =
    typeof json.config === "object" ? { ...(json.name && { name: json.name }), ...json.config } : json;
  for (const [key, value] of Object.entries(config)) {
    if (typeof value !== "string") throw new Error(`The value of ${key} must be a string.`);
  }
  return config;
}

/**
 * Puts back the secrets that the editor masked. A masked value that the user has changed is an error.
 * @param {Config} config
 * @param {Config} before
 * @param {Draft["mask"]} mask
 * @returns {Config}
 */
function unmask(config, before, mask) {
  const entries = Object.entries(config).map(([key, value]) => {
    const original = lookUp(before, key);
    if (original !== undefined && value === mask(key, original)) return [key, original];
    if (value.includes(hidden)) {
      throw new Error(`${key} has ${hidden} in place of a secret. Type the secret, or use the form.`);
    }
    return [key, value];
  });
  return Object.fromEntries(entries);
}

/** @param {{ draft: Draft }} props */
export function JSONEditor({ draft }) {
  const { config, jsonEdit, saved, mask } = draft;

  /** @param {string} text */
  const edit = (text) => {
    const before = jsonEdit?.before ?? config;
    try {
      const parsed = { ...unmask(parseConfig(text), before, mask), ...(saved.name && { name: saved.name }) };
      draft.editJSON({ text, before }, parsed);
      return parsed;
    } catch (error) {
      draft.editJSON({ text, before, error: messageOf(error) });
      return config;
    }
  };
  /** @param {DragEvent} event */
  const readFile = async (event) => {
    const file = event.dataTransfer?.files[0];
    if (!file) return;
    event.preventDefault();
    draft.check(edit(await file.text()));
  };

  const shown = Object.fromEntries(Object.entries(config).map(([key, value]) => [key, mask(key, value)]));
  return html`
    <div class="panel-text">
      <textarea
        aria-label="JSON"
        aria-invalid=${jsonEdit?.error !== undefined}
        rows="12"
        spellcheck=${false}
        value=${jsonEdit?.text ?? JSON.stringify(shown, null, 2)}
        onInput=${(/** @type {Event} */ event) => edit(valueOf(event))}
        onChange=${() => draft.check()}
        onDrop=${readFile}
      />
      ${jsonEdit?.error && html`<p class="finding bad" role="alert">${jsonEdit.error}</p>`}
    </div>
  `;
}
