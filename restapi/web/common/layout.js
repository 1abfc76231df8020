// The building blocks of all views.
/** @import { Children } from "./html.js" */
/** @import { IconName } from "./icons.js" */
/** @import { Tone } from "./status.js" */
import { formatDuration, formatNumber } from "./format.js";
import { classes, html, valueOf } from "./html.js";
import { Icon } from "./icons.js";
import { connectorHref } from "./router.js";

/**
 * The heading of a view. Its children are the view's actions.
 * @param {object} props
 * @param {Children} props.title
 * @param {Children} [props.badge]
 * @param {Children} [props.subtitle]
 * @param {{ href: string, label: string }} [props.parent]
 * @param {Children} [props.children]
 */
export function ViewHeader({ title, badge, subtitle, parent, children }) {
  return html`
    <div class="view-header">
      <div class="view-title">
        ${parent && html`<a class="parent" href=${parent.href}>${parent.label}</a>`}
        <div class="title-line"><h1>${title}</h1>${badge}</div>
        ${subtitle && html`<p class="muted">${subtitle}</p>`}
      </div>
      <div class="buttons">${children}</div>
    </div>
  `;
}

/** @param {{ title?: Children, aside?: Children, class?: string, children: Children }} props */
export function Panel({ title, aside, class: className, children }) {
  return html`
    <section class=${classes("panel", className)}>
      ${title && html`<div class="panel-header"><h2>${title}</h2><div class="buttons">${aside}</div></div>`}
      ${children}
    </section>
  `;
}

/**
 * A number with its label. With onClick it is a toggle button.
 * @param {object} props
 * @param {string} props.label
 * @param {number | null | undefined} props.value
 * @param {string} [props.note]
 * @param {Tone | false} [props.tone]
 * @param {boolean} [props.pressed]
 * @param {() => void} [props.onClick]
 */
export function Tile({ label, value, note, tone, pressed, onClick }) {
  return html`
    <${onClick ? "button" : "div"} class=${classes("tile", tone)} aria-pressed=${pressed} onClick=${onClick}>
      <span class="tile-label">${label}</span>
      <span class="tile-value">${formatNumber(value)}</span>
      ${note && html`<span class="tile-note">${note}</span>`}
    <//>
  `;
}

/** @param {{ tone: Tone, class?: string, children: Children }} props */
export function Notice({ tone, class: className, children }) {
  const urgent = tone === "bad" || tone === "warn";
  return html`
    <div class=${classes("notice", tone, className)}>
      <${Icon} name=${urgent ? "alert" : "info"} />
      <div>${children}</div>
    </div>
  `;
}

/** @param {{ error?: string }} props */
export function ErrorNotice({ error }) {
  return error ? html`<${Notice} tone="bad"><span role="alert">${error}</span><//>` : null;
}

/**
 * Stands in for data that has not arrived, with the error if the request failed.
 * @param {{ error?: string }} props
 */
export function Loading({ error }) {
  return error ? html`<${ErrorNotice} error=${error} />` : html`<p class="loading">Loading…</p>`;
}

/** @param {{ nodes?: string[] | null }} props */
export function SilentNodes({ nodes }) {
  if (!nodes?.length) return null;
  return html`<${Notice} tone="warn">No response from ${nodes.join(", ")}. The data here is incomplete.<//>`;
}

/** @param {{ icon?: IconName, title: string, children?: Children }} props */
export function Empty({ icon, title, children }) {
  return html`
    <div class="empty">
      ${icon && html`<${Icon} name=${icon} />`}
      <strong>${title}</strong>
      ${children}
    </div>
  `;
}

/**
 * The search field of a view. The key / focuses it.
 * @param {{ label: string, placeholder?: string, value: string, onChange: (value: string) => void }} props
 */
export function SearchField({ label, placeholder = label, value, onChange }) {
  return html`
    <div class="search">
      <${Icon} name="search" />
      <input
        type="search"
        data-key="/"
        aria-label=${label}
        placeholder=${placeholder}
        value=${value}
        onInput=${(/** @type {Event} */ event) => onChange(valueOf(event))}
      />
    </div>
  `;
}

/**
 * @param {object} props
 * @param {string} props.label
 * @param {string} props.value
 * @param {[value: string, label: string][]} props.options
 * @param {(value: string) => void} props.onChange
 */
export function Select({ label, value, options, onChange }) {
  const change = (/** @type {Event} */ event) => onChange(valueOf(event));
  return html`
    <select aria-label=${label} value=${value} onChange=${change}>
      ${options.map(([option, text]) => html`<option value=${option}>${text}</option>`)}
    </select>
  `;
}

/** @param {{ time?: string | number | null }} props */
export function TimeAgo({ time }) {
  if (!time) return null;
  const date = new Date(time);
  const seconds = Math.max(0, Date.now() - date.getTime()) / 1000;
  return html`<time title=${date.toLocaleString()}>${formatDuration(seconds)} ago</time>`;
}

/** @param {{ name: string }} props */
export function ConnectorLink({ name }) {
  return html`<a href=${connectorHref(name)}>${name}</a>`;
}
