/** @import { IconName } from "../common/icons.js" */
import { useApp } from "../api/state.js";
import { docs, DocsLink } from "../common/docs.js";
import { html } from "../common/html.js";
import { Icon } from "../common/icons.js";
import { ShortcutList } from "./shortcuts.js";
import { switchTheme } from "./theme.js";
import { User } from "./user.js";

/** @type {{ label: string, icon: IconName, key: string, views: string[] }[]} */
const sections = [
  { label: "Connectors", icon: "connector", key: "gc", views: ["", "c", "new", "copy"] },
  { label: "Flow", icon: "flow", key: "gf", views: ["flow", "topics"] },
  { label: "Nodes", icon: "nodes", key: "gn", views: ["nodes"] },
  { label: "Errors", icon: "alert", key: "ge", views: ["errors"] },
];

/** @param {{ view: string }} props */
export function Sidebar({ view }) {
  const { cluster, lostAt, standalone } = useApp();
  return html`
    <header class="sidebar">
      <a class="brand" href="#/"><img src="icon.svg" alt="" width="28" height="28" />Troupe</a>
      <div class="cluster-name">
        <strong>${standalone ? "Single worker" : cluster?.group}</strong>
        <span class="connection ${lostAt ? "bad" : "good"}">${cluster?.node} ${lostAt ? "offline" : "live"}</span>
      </div>
      <nav aria-label="Views">
        ${sections.map(
          ({ label, icon, key, views }) => html`
            <a href="#/${views[0]}" data-key=${key} aria-current=${views.includes(view) ? "page" : undefined}>
              <${Icon} name=${icon} />${label}
            </a>
          `,
        )}
      </nav>
      <div class="sidebar-tools">
        <${DocsLink} page=${docs.webUI} aria-label="Documentation">
          <${Icon} name="book" /><span>Documentation</span>
        <//>
        <button class="needs-keyboard" data-key="?" popovertarget="shortcuts">
          <${Icon} name="keyboard" /><span>Shortcuts</span>
        </button>
        <button aria-label="Theme" onClick=${switchTheme}><${Icon} name="theme" /><span>Theme</span></button>
        <${User} />
      </div>
      <${ShortcutList} />
    </header>
  `;
}
