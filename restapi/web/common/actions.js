// Buttons that send requests, and the line that reports their result.
/** @import { AppState } from "../api/state.js" */
/** @import { IconName } from "./icons.js" */
/** @import { Tone } from "./status.js" */
import { refresh } from "../api/resource.js";
import { messageOf } from "../api/rest.js";
import { useApp } from "../api/state.js";
import { useState } from "../vendor/hooks.js";
import { html } from "./html.js";
import { Icon } from "./icons.js";

/** @typedef {{ text: string, tone: Tone }} Report */

/**
 * The result of an action. A function is called at each render, so that the result follows the cluster.
 * An action that the user canceled has none.
 * @typedef {Report | ((app: AppState) => Report) | void} Result
 */

/** @typedef {() => Promise<Result>} Action */

/**
 * @typedef {object} Runner
 * @property {(label: string, action: Action) => Promise<void>} run
 * @property {Result} result The result of the last action.
 */

/**
 * Returns a runner for a group of buttons. It runs one action at a time.
 * @returns {Runner}
 */
export function useRunner() {
  const [state, setState] = useState(/** @type {{ busy?: boolean, result?: Result }} */ ({}));
  return {
    result: state.result,
    async run(label, action) {
      if (state.busy) return;
      setState({ busy: true, result: { text: `${label}…`, tone: "idle" } });
      try {
        setState({ result: await action() });
      } catch (error) {
        setState({ result: { text: messageOf(error), tone: "bad" } });
      }
      refresh();
    },
  };
}

/**
 * Other properties become attributes of the button.
 * @param {{ runner: Runner, label: string, icon?: IconName, action: Action }} props
 */
export function ActionButton({ runner, label, icon, action, ...attributes }) {
  return html`
    <button onClick=${() => runner.run(label, action)} ...${attributes}>
      ${icon && html`<${Icon} name=${icon} />`}${label}
    </button>
  `;
}

/** @param {{ runner: Runner }} props */
export function ActionResult({ runner: { result } }) {
  const app = useApp();
  const report = typeof result === "function" ? result(app) : result;
  return html`<output class=${report?.tone}>${report?.text}</output>`;
}
