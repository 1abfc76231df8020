/** @import { Series } from "../api/types.js" */
import { html } from "../common/html.js";

const width = 100;
const height = 28;
const margin = 2;

/**
 * Splits a series at its unknown values, and returns the points of each part.
 * @param {Series} values
 */
function segmentsOf(values) {
  const highest = Math.max(...values.map((value) => value ?? 0)) || 1;
  const stepWidth = width / values.length;
  /** @type {[x: number, y: number][][]} */
  const segments = [];
  values.forEach((value, index) => {
    if (value == null) return;
    const y = height - margin - (value / highest) * (height - 2 * margin);
    if (values[index - 1] == null) segments.push([[index * stepWidth, y]]);
    segments[segments.length - 1].push([(index + 1) * stepWidth, y]);
  });
  return segments;
}

/**
 * A small line without axes. It is plain SVG, because a list creates many of them while it scrolls.
 * @param {{ values?: Series }} props
 */
export function Sparkline({ values = [] }) {
  const segments = segmentsOf(values);
  const line = segments.map((points) => `M${points.join(" ")}`);
  const area = segments.map((points, index) => `${line[index]}V${height}H${points[0][0]}z`);
  return html`
    <svg class="sparkline" viewBox="0 0 ${width} ${height}" preserveAspectRatio="none" aria-hidden="true">
      <path class="baseline" d="M0 ${height - margin}H${width}" />
      <path class="area" d=${area.join("")} />
      <path class="line" d=${line.join("")} />
    </svg>
  `;
}
