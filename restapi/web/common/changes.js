// The difference between two configurations.
/** @import { Config } from "../api/types.js" */
/** @import { Column } from "./table.js" */
/** @import { Children } from "./html.js" */
import { lookUp } from "./collections.js";
import { html } from "./html.js";
import { masked, maskedName } from "./secrets.js";
import { Table } from "./table.js";

/** @typedef {{ key: string, from?: string, to?: string }} Change */

/**
 * @param {Config} before
 * @param {Config} after
 * @returns {Change[]}
 */
export const changesBetween = (before, after) =>
  Object.keys({ ...before, ...after })
    .map((key) => ({ key, from: lookUp(before, key), to: lookUp(after, key) }))
    .filter(({ from, to }) => from !== to);

/**
 * Returns the body of a PATCH request, in which null removes a setting.
 * @param {Change[]} changes
 */
export const patchOf = (changes) => Object.fromEntries(changes.map(({ key, to }) => [key, to ?? null]));

/** @param {string} key */
const breakAtDots = (key) => key.split(/(?<=\.)/).map((part) => html`${part}<wbr />`);

/** @param {{ changes: Change[], mask?: (key: string, value: string) => string }} props */
export function ChangesTable({ changes, mask = masked }) {
  /** @type {(tag: string, key: string, value?: string) => Children} */
  const show = (tag, key, value) => value !== undefined && html`<${tag}>${mask(key, value)}<//>`;
  /** @type {Column<Change>[]} */
  const columns = [
    { title: "Setting", cell: ({ key }) => html`<code>${breakAtDots(maskedName(key))}</code>` },
    { title: "Change", cell: ({ key, from, to }) => [show("del", key, from), show("ins", key, to)] },
  ];
  return html`<div class="changes"><${Table} columns=${columns} rows=${changes} empty="No changes" /></div>`;
}
