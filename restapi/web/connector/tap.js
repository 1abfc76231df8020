// Live samples of a connector's records after each stage.
/** @import { Connector, Sample, SampleStage } from "../api/types.js" */
/** @import { Resource } from "../api/resource.js" */
/** @import { Column } from "../common/table.js" */
import { useResource } from "../api/resource.js";
import { connectorPath } from "../api/rest.js";
import { latestFirst } from "../common/collections.js";
import { docs, DocsLink } from "../common/docs.js";
import { html } from "../common/html.js";
import { Icon } from "../common/icons.js";
import { Empty, ErrorNotice, Panel, SilentNodes, TimeAgo } from "../common/layout.js";
import { StateBadge } from "../common/status.js";
import { Table } from "../common/table.js";
import { useState } from "../vendor/hooks.js";
import { preview } from "./preview.js";

const shownSamples = 20;

/** @type {Column<SampleStage>[]} */
const columns = [
  { title: "After", cell: ({ stage }) => stage },
  { title: "Topic", cell: ({ topic }) => topic },
  { title: "Key", cell: ({ key }) => preview(key) },
  {
    title: "Value",
    class: "wide",
    cell: ({ then, error, value }) =>
      then ? html`<${StateBadge} state=${then} /> ${error}` : preview(value),
  },
  { title: "Headers", cell: ({ headers }) => preview(headers) },
];

/** @param {{ sample: Sample }} props */
function SamplePanel({ sample: { task, at, record, stages } }) {
  const title = html`Task ${task} <span class="muted">${record}, <${TimeAgo} time=${at} /></span>`;
  return html`<${Panel} class="sample" title=${title}><${Table} columns=${columns} rows=${stages} /><//>`;
}

/** @param {{ connector: Connector }} props */
export function TapTab({ connector }) {
  const [held, setHeld] = useState(/** @type {Sample[] | undefined} */ (undefined));
  const [unmask, setUnmask] = useState(/** @type {boolean | undefined} */ (undefined)); // at first the node's default
  const path = `${connectorPath(connector.name)}/tap${unmask === undefined ? "" : `?unmask=${unmask}`}`;
  /** @type {Resource<{ samples: Sample[], silent_nodes: string[], masked: boolean }>} */
  const { data, error } = useResource(!held && path, { seconds: 1 });
  const showsValues = unmask ?? data?.masked === false;
  const valuesSwitch = html`
    <label class="check">
      <input type="checkbox" checked=${showsValues} onChange=${() => setUnmask(!showsValues)} />Show values
    </label>
    ${data?.masked && html`<p class="muted note">Letters appear as x, digits as 9. Showing values is audited.</p>`}
  `;
  const samples =
    held ?? data?.samples.toSorted((a, b) => latestFirst(a.at, b.at)).slice(0, shownSamples) ?? [];
  const waiting = html`
    <${Panel}>
      <${Empty} icon="search" title="Waiting for the connector to read a record…">
        <${DocsLink} page=${docs.tap}>How the tap works<//>
      <//>
    <//>
  `;
  return html`
    <div class="tab-toolbar">
      <button onClick=${() => setHeld(held ? undefined : samples)}>
        <${Icon} name=${held ? "play" : "pause"} />${held ? "Continue" : "Hold"}
      </button>
      ${!held && !/text/i.test(connector.config["tap.preview"] ?? "") && valuesSwitch}
    </div>
    <${ErrorNotice} error=${error} />
    <${SilentNodes} nodes=${data?.silent_nodes} />
    ${!held && samples.length === 0 && waiting}
    ${samples.map((sample) => html`<${SamplePanel} key=${sample.id} sample=${sample} />`)}
  `;
}
