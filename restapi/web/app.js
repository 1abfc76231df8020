// The entry point of the web UI.
import { App } from "./shell/shell.js";
import { html } from "./common/html.js";
import { handleShortcut } from "./shell/shortcuts.js";
import { restoreTheme } from "./shell/theme.js";
import { render } from "./vendor/preact.js";

restoreTheme();
addEventListener("keydown", handleShortcut);
render(html`<${App} />`, /** @type {HTMLElement} */ (document.getElementById("app")));
