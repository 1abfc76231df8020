// The field of one setting.
/** @import { Draft } from "./draft.js" */
/** @import { Setting } from "./review.js" */
import { classes, html, valueOf } from "../common/html.js";
import { Picker } from "./picker.js";

/** @type {Record<string, string>} */
const entities = { lt: "<", gt: ">", amp: "&", quot: '"', nbsp: " " };

/** @param {string} text */
const withoutMarkup = (text) =>
  text
    .replace(/<(br|p|li) ?\/?>/gi, "\n")
    .replace(/<\/?(a|b|em|i|li|ol|p|pre|strong|ul)( [^<>]*)?\/?>/gi, "")
    .replace(/&(lt|gt|amp|quot|nbsp);/g, (_entity, name) => entities[name]);

/**
 * Plugins document their settings with some HTML or reStructuredText. Code spans stay, and other tags are dropped.
 * @param {{ text: string }} props
 */
function HelpText({ text }) {
  const parts = text.split(/<\/?code>|``/i).map(withoutMarkup);
  return html`<small>${parts.map((part, index) => (index % 2 ? html`<code>${part}</code>` : part))}</small>`;
}

/** @param {{ setting: Setting, draft: Draft }} props */
function Field({ setting: { definition, value: validated, offers }, draft }) {
  const { name, type, required, documentation } = definition;
  const id = `setting:${encodeURIComponent(name)}`;
  const value = draft.valueOf(name);
  const errors = draft.errorsOf(name);
  const options = type === "BOOLEAN" ? ["true", "false"] : (validated?.recommended_values ?? []);
  const isPassword = type === "PASSWORD";
  const multiline = value.includes("\n");

  /**
   * An input would join pasted lines. Taking them here turns the field into a text area.
   * @param {ClipboardEvent & { currentTarget: HTMLInputElement }} event
   */
  const keepLines = (event) => {
    const text = event.clipboardData?.getData("text") ?? "";
    if (multiline || !text.trim().includes("\n")) return;
    event.preventDefault();
    const { selectionStart, selectionEnd } = event.currentTarget;
    draft.type(name, value.slice(0, selectionStart ?? 0) + text + value.slice(selectionEnd ?? 0));
  };
  const lineAttributes = { type: isPassword ? "password" : "text", list: `${id}:options` };

  return html`
    <div class="field">
      <label for=${id}>${name}</label>${required && html`<span class="tag">required</span>`}
      <${multiline ? "textarea" : "input"}
        id=${id}
        class=${classes(draft.mask(name, value) !== value && "secret")}
        value=${value}
        placeholder=${isPassword ? "" : definition.default_value}
        readOnly=${name === "name" && Boolean(draft.saved.name)}
        spellcheck=${false}
        autocomplete=${isPassword ? "new-password" : "off"}
        aria-invalid=${errors.length > 0}
        aria-describedby="${id}:help"
        onInput=${(/** @type {Event} */ event) => draft.type(name, valueOf(event))}
        onChange=${() => draft.check()}
        onPaste=${keepLines}
        ...${multiline ? {} : lineAttributes}
      />
      <datalist id="${id}:options">${options.map((option) => html`<option value=${option} />`)}</datalist>
      <div id="${id}:help">
        ${errors.map((error) => html`<p class="finding bad" role="alert">${error}</p>`)}
        ${draft.warningsOf(name).map((warning) => html`<p class="finding warn">${warning}</p>`)}
        ${documentation && html`<${HelpText} text=${documentation} />`}
      </div>
      ${offers && html`<${Picker} offers=${offers} name=${name} draft=${draft} />`}
    </div>
  `;
}

/** @param {{ settings: Setting[], draft: Draft }} props */
export function Fields({ settings, draft }) {
  return html`
    <div class="fields">
      ${settings.map((setting) => html`<${Field} key=${setting.definition.name} setting=${setting} draft=${draft} />`)}
    </div>
  `;
}
