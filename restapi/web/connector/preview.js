// Previews of records, which the tap and the dead letters share.
/** @import { Connector } from "../api/types.js" */
import { html } from "../common/html.js";
import { settingHref } from "../common/router.js";

/** @param {string | null | undefined} text */
export const preview = (text) => text && html`<code class="preview">${text}</code>`;

/**
 * Explains the masking of previews, unless the setting has turned it off.
 * @param {{ connector: Connector, setting: string }} props
 */
export function MaskingNote({ connector: { name, config }, setting }) {
  if (/text/i.test(config[setting] ?? "")) return null;
  const link = html`<a href=${settingHref(name, setting)}>${setting}</a>`;
  return html`<p class="muted note">Values are masked: letters as x, digits as 9. Set ${link} to text to unmask.</p>`;
}
