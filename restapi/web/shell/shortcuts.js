// Keyboard shortcuts. A control names its key in the attribute data-key.
import { html } from "../common/html.js";

/** @type {[keys: string[], action: string][]} */
const shortcuts = [
  [["g c", "g f", "g n", "g e"], "Go to connectors, flow, nodes, errors"],
  [["/"], "Focus the filter"],
  [["Esc"], "Leave a field"],
  [["j", "k"], "Next row, previous row"],
  [["Enter"], "Open the row"],
  [["x"], "Select the row"],
  [["r"], "Restart the selection, or the open connector"],
  [["e"], "Edit the open connector"],
  [["n"], "New connector"],
  [["?"], "Show this list"],
];

let previousKey = "";

/**
 * @param {Element | null} row
 * @param {number} step
 */
function focusRow(row, step) {
  const rows = [...document.querySelectorAll(".row")];
  rows[row ? rows.indexOf(row) + step : 0]?.querySelector("a")?.focus();
}

/** @param {KeyboardEvent} event */
export function handleShortcut(event) {
  const { target } = event;
  if (!(target instanceof HTMLElement) || document.querySelector("dialog[open]")) return;
  if (target.matches("textarea, select, input:not([type=checkbox])")) {
    if (event.key === "Escape") {
      event.preventDefault(); // a search field would clear its text
      target.blur();
    }
    return;
  }
  if (event.ctrlKey || event.metaKey || event.altKey) return;

  const key = previousKey === "g" ? `g${event.key}` : event.key;
  previousKey = key;
  const row = target.closest(".row");
  if (key === "j" || key === "k") {
    focusRow(row, key === "j" ? 1 : -1);
    return;
  }
  const control = (key === "x" ? row : document)?.querySelector(`[data-key="${CSS.escape(key)}"]`);
  if (!(control instanceof HTMLElement)) return;
  event.preventDefault();
  if (key === "/") control.focus();
  else control.click();
}

export function ShortcutList() {
  return html`
    <div id="shortcuts" popover="auto">
      <h2>Keyboard shortcuts</h2>
      <dl>
        ${shortcuts.map(
          ([keys, action]) => html`
            <dt>${keys.map((key) => html`<kbd>${key}</kbd>`)}</dt>
            <dd>${action}</dd>
          `,
        )}
      </dl>
    </div>
  `;
}
