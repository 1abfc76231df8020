import { useApp } from "../api/state.js";
import { sum } from "../common/collections.js";
import { plural } from "../common/format.js";
import { html } from "../common/html.js";
import { Tile } from "../common/layout.js";
import { setQuery } from "../common/router.js";
import { subsets } from "./arrange.js";

/**
 * The totals of all connectors. Each tile filters the list.
 * @param {{ shown: string }} props
 */
export function SummaryTiles({ shown }) {
  const connectors = [...useApp().connectors.values()];
  /** @param {string} subset */
  const count = (subset) => connectors.filter(subsets[subset]).length;
  /** @type {(subset: string, sort?: string) => { pressed: boolean, onClick: () => void }} */
  const filter = (subset, sort = "") => ({
    pressed: shown === subset,
    onClick: () => setQuery(shown === subset ? { show: "", sort: "" } : { show: subset, sort }),
  });

  const failed = connectors.filter(({ diagnosis }) => diagnosis.health === "FAILED").length;
  const sinks = connectors.filter(({ type }) => type === "sink");
  const unmeasured = sinks.filter(({ metrics }) => metrics?.lag_records == null).length;
  const lag = sum(sinks, ({ metrics }) => metrics?.lag_records);
  const rate = sum(connectors, ({ metrics }) => metrics?.records_per_second);
  const tasks = sum(connectors, (connector) => connector.tasks.length);
  const unhealthy = count("unhealthy");

  return html`
    <div class="tiles" role="group" aria-label="Filter by state">
      <${Tile} label="All" value=${connectors.length} note=${plural(tasks, "task")} ...${filter("")} />
      <${Tile}
        label="Unhealthy"
        value=${unhealthy}
        note="${failed} failed"
        tone=${unhealthy > 0 && "bad"}
        ...${filter("unhealthy")}
      />
      <${Tile} label="Running" value=${count("running")} note="and healthy" ...${filter("running")} />
      <${Tile} label="Paused" value=${count("suspended")} note="or stopped" ...${filter("suspended")} />
      <${Tile} label="Throughput" value=${rate} note="records/s" ...${filter("active", "rate")} />
      <${Tile}
        label="Lag"
        value=${lag === 0 && unmeasured > 0 ? null : lag}
        note=${unmeasured > 0 ? `unknown for ${plural(unmeasured, "sink")}` : "records"}
        ...${filter("lagging", "lag")}
      />
    </div>
  `;
}
