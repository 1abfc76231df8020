/** @import { Children } from "./html.js" */
import { formatNumber } from "./format.js";
import { html } from "./html.js";
import { Empty } from "./layout.js";

/**
 * @template T
 * @typedef {object} Column
 * @property {string} title
 * @property {(row: T) => Children} cell
 * @property {string} [class] "number" aligns right; "wide" marks long text.
 */

/**
 * @template T
 * @param {string} title
 * @param {(row: T) => number | null | undefined} numberOf
 * @returns {Column<T>}
 */
export const numberColumn = (title, numberOf) => ({
  title,
  class: "number",
  cell: (row) => formatNumber(numberOf(row)),
});

/**
 * A table whose rows are stacked on a phone, with a label at each cell.
 * @template T
 * @param {object} props
 * @param {Column<T>[]} props.columns
 * @param {T[]} props.rows
 * @param {(row: T) => string | number} [props.keyOf] Needed if the rows have controls.
 * @param {string} [props.empty] The text that replaces a table without rows.
 */
export function Table({ columns, rows, keyOf, empty = "" }) {
  if (rows.length === 0) return html`<${Empty} title=${empty} />`;
  /** @param {T} row */
  const renderRow = (row) => html`
    <tr key=${keyOf?.(row)}>
      ${columns.map((column) => html`<td class=${column.class} data-label=${column.title}>${column.cell(row)}</td>`)}
    </tr>
  `;
  return html`
    <div class="table-scroller" tabindex="0">
      <table>
        <thead>
          <tr>${columns.map((column) => html`<th class=${column.class}>${column.title}</th>`)}</tr>
        </thead>
        <tbody>${rows.map(renderRow)}</tbody>
      </table>
    </div>
  `;
}
