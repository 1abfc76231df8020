// A time series chart, drawn by uPlot.
/** @import { ConnectorSeries, Series } from "../api/types.js" */
import { formatClock, formatCompact, formatNumber } from "../common/format.js";
import { html } from "../common/html.js";
import { useEffect, useRef, useState } from "../vendor/hooks.js";
import uPlot from "../vendor/uplot.js";
import { describeMark, kindOf } from "./marks.js";

const height = 150;

/**
 * Positions the marks of a chart. They are elements, so that CSS can color them.
 * @param {uPlot} plot
 * @param {ConnectorSeries} series
 */
function drawMarks(plot, series) {
  for (const old of plot.over.querySelectorAll(".mark")) old.remove();
  for (const mark of series.marks) {
    const element = document.createElement("div");
    element.className = `mark ${kindOf(mark).name}`;
    element.style.left = `${Math.min(plot.valToPos(mark.at, "x"), plot.over.clientWidth)}px`;
    if (mark.at >= (plot.scales.x.min ?? 0)) plot.over.append(element);
  }
}

/**
 * A canvas can't use CSS colors, so the chart reads them from its element whenever it draws.
 * @param {HTMLElement} element
 * @param {boolean} bars
 * @param {uPlot.Hooks.Arrays} hooks
 * @returns {uPlot.Options}
 */
function chartOptions(element, bars, hooks) {
  const style = getComputedStyle(element);
  /** @type {uPlot.Axis} */
  const axis = { font: `11px ${style.fontFamily}`, stroke: () => style.color, ticks: { show: false } };
  return {
    width: element.clientWidth,
    height,
    padding: [12, 18, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false }, points: { show: false }, sync: { key: "connector" } },
    // The margin on the right holds half of the last bar, and the marks that are newer than the last sample.
    scales: {
      x: { range: (_plot, min, max) => [min, max + (max - min) / 40] },
      y: { range: (_plot, _min, max) => [0, Math.max(bars ? 4 : 1, (max ?? 0) * 1.15)] },
    },
    axes: [
      {
        ...axis,
        size: 26,
        space: 64,
        incrs: [60, 120, 300, 600, 900, 1800],
        grid: { show: false },
        values: (_plot, times) => times.map((time) => formatClock(time * 1000).slice(0, 5)),
      },
      {
        ...axis,
        size: 42,
        grid: { width: 1, stroke: () => style.outlineColor },
        values: (_plot, values) => values.map(formatCompact),
      },
    ],
    series: [
      {},
      {
        width: bars ? 0 : 1.5,
        stroke: () => style.stroke,
        fill: () => (bars ? style.stroke : style.fill),
        paths: bars ? uPlot.paths.bars?.({ size: [0.8, 12] }) : undefined,
        points: { show: false },
      },
    ],
    hooks,
  };
}

/**
 * Calls redraw when the color scheme may have changed. It returns a function that stops the calls.
 * @param {() => void} redraw
 */
function watchColorScheme(redraw) {
  const system = matchMedia("(prefers-color-scheme: dark)");
  const chosen = new MutationObserver(redraw);
  system.addEventListener("change", redraw);
  chosen.observe(document.documentElement, { attributeFilter: ["style"] });
  return () => {
    system.removeEventListener("change", redraw);
    chosen.disconnect();
  };
}

/**
 * Describes the interval under the pointer.
 * @param {{ series: ConnectorSeries, values: Series, index: number, unit: string }} props
 */
function Reading({ series, values, index, unit }) {
  const start = series.start + index * series.step;
  // One interval is about one pixel wide, so nearby marks count too.
  const marks = series.marks.filter(({ at }) => Math.abs(at - start) <= 3 * series.step);
  return html`
    <div class="reading">
      <strong>${formatNumber(values[index])} ${unit}</strong> at ${formatClock(start * 1000)}
      ${marks.slice(-4).map((mark) => html`<div>${describeMark(mark)}</div>`)}
    </div>
  `;
}

/**
 * @param {object} props
 * @param {string} props.title
 * @param {string} props.unit
 * @param {ConnectorSeries} props.series
 * @param {"written_per_second" | "lag_records" | "errors"} props.field
 * @param {number} props.minutes The length of the time axis.
 */
export function Chart({ title, unit, series, field, minutes }) {
  const container = useRef(/** @type {HTMLDivElement | null} */ (null));
  const [cursor, setCursor] = useState(/** @type {number | null} */ (null));
  const values = series[field];
  const first = Math.max(0, values.length - (minutes * 60) / series.step);

  useEffect(() => {
    const element = /** @type {HTMLDivElement} */ (container.current);
    const options = chartOptions(element, field === "errors", {
      draw: [(plot) => drawMarks(plot, series)],
      setCursor: [({ cursor: { idx } }) => setCursor(idx == null ? null : first + idx)],
    });
    const times = values.map((_value, index) => series.start + (index + 1) * series.step);
    const plot = new uPlot(options, [times.slice(first), values.slice(first)], element);
    const resizes = new ResizeObserver(() => plot.setSize({ width: element.clientWidth, height }));
    resizes.observe(element);
    const stopWatching = watchColorScheme(() => plot.redraw(false));
    return () => {
      stopWatching();
      resizes.disconnect();
      plot.destroy();
    };
  }, [series, values, field, first]);

  const known = values.slice(first).filter((value) => value != null);
  const peak = known.length > 0 ? `peak ${formatNumber(Math.max(...known))} ${unit}` : "no samples yet";
  return html`
    <figure class="chart ${field}">
      <figcaption><strong>${title}</strong><span class="muted">${peak}</span></figcaption>
      <div class="plot" ref=${container} role="img" aria-label="${title}, last ${minutes} minutes: ${peak}"></div>
      ${cursor !== null && html`<${Reading} series=${series} values=${values} index=${cursor} unit=${unit} />`}
    </figure>
  `;
}
