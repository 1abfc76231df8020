/** @import { Connector } from "../api/types.js" */
/** @import { Column } from "../common/table.js" */
import { useApp } from "../api/state.js";
import { html } from "../common/html.js";
import { Panel } from "../common/layout.js";
import { settingHref } from "../common/router.js";
import { masked, maskedName } from "../common/secrets.js";
import { Table } from "../common/table.js";
import { useState } from "../vendor/hooks.js";

/**
 * A connector's configuration, with its secrets masked until an editor reveals them.
 * @param {{ connector: Connector }} props
 */
export function SettingsTab({ connector: { name, config } }) {
  const mayEdit = useApp().may("editor", name);
  const [revealed, setRevealed] = useState(false);
  /** @param {string} key */
  const label = (key) => (revealed ? key : maskedName(key));
  /** @type {Column<string>[]} */
  const columns = [
    {
      title: "Setting",
      cell: (key) => (mayEdit ? html`<a href=${settingHref(name, key)}>${label(key)}</a>` : key),
    },
    {
      title: "Value",
      class: "wide",
      cell: (key) => html`<code>${revealed ? config[key] : masked(key, config[key])}</code>`,
    },
  ];
  const toggle = html`<button onClick=${() => setRevealed(!revealed)}>${revealed ? "Hide" : "Show"} secrets</button>`;
  return html`
    <${Panel} title="Configuration" aside=${mayEdit && toggle}>
      <${Table} columns=${columns} rows=${Object.keys(config).sort()} />
    <//>
  `;
}
