/** @import { Children } from "./html.js" */
import { render } from "../vendor/preact.js";
import { html } from "./html.js";

/**
 * Asks a question in a modal dialog, and reports whether the user confirmed. Cancel has the focus.
 * @param {object} question
 * @param {string} question.title
 * @param {Children} question.body
 * @param {string} question.confirm The label of the confirming button.
 * @param {boolean} [question.danger] Whether the action can lose data or work.
 * @returns {Promise<boolean>}
 */
export function ask({ title, body, confirm, danger }) {
  const dialog = document.createElement("dialog");
  dialog.setAttribute("aria-label", title);
  render(
    html`
      <h2>${title}</h2>
      <div class="dialog-body" tabindex="0">${body}</div>
      <div class="dialog-buttons">
        <button data-answer="no" autofocus onClick=${() => dialog.close()}>Cancel</button>
        <button data-answer="yes" class=${danger ? "destructive" : "primary"} onClick=${() => dialog.close("yes")}>
          ${confirm}
        </button>
      </div>
    `,
    dialog,
  );
  document.body.append(dialog);
  dialog.showModal();
  return new Promise((resolve) => {
    dialog.onclose = () => {
      render(null, dialog);
      dialog.remove();
      resolve(dialog.returnValue === "yes");
    };
  });
}
