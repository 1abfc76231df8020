// The flow view: all sources, topics and sinks as a graph.
/** @import { Flow } from "../api/types.js" */
/** @import { Resource } from "../api/resource.js" */
import { useResource } from "../api/resource.js";
import { plural } from "../common/format.js";
import { html } from "../common/html.js";
import {
  Empty,
  ErrorNotice,
  Loading,
  Panel,
  SearchField,
  SilentNodes,
  ViewHeader,
} from "../common/layout.js";
import { setQuery, topicHref } from "../common/router.js";
import { useMemo, useState } from "../vendor/hooks.js";
import { Graph } from "./graph.js";
import { pipelinesOf } from "./layout.js";

const pipelinesPerPage = 50;

/** @returns {Resource<Flow>} */
export const useFlow = () => useResource("flow", { seconds: 3, follows: true });

/** @param {{ flow: Flow, filter: string }} props */
function Pipelines({ flow, filter }) {
  const [limit, setLimit] = useState(pipelinesPerPage);
  const all = useMemo(() => pipelinesOf(flow), [flow]);
  const wanted = filter.trim().toLowerCase();
  const matching = all.filter((nodes) => nodes.some(({ name }) => name.toLowerCase().includes(wanted)));
  if (matching.length === 0) {
    const title = all.length > 0 ? "No connector or topic matches the filter" : "There are no connectors yet";
    const link = wanted && html`<a href=${topicHref(filter.trim())}>Open the topic of that name</a>`;
    return html`<${Empty} icon="flow" title=${title}>${link}<//>`;
  }
  const more = html`
    <div class="panel-text">
      <button onClick=${() => setLimit(limit + pipelinesPerPage)}>
        Show more (${plural(matching.length - limit, "pipeline")} left)
      </button>
    </div>
  `;
  return html`<${Graph} pipelines=${matching.slice(0, limit)} />${matching.length > limit && more}`;
}

/** @param {{ query: URLSearchParams }} props */
export function FlowView({ query }) {
  const { data: flow, error } = useFlow();
  const filter = query.get("q") ?? "";
  return html`
    <${ViewHeader} title="Flow" subtitle="How records move between connectors and topics" />
    <${ErrorNotice} error=${error} />
    <${SilentNodes} nodes=${flow?.silent_nodes} />
    <${Panel}>
      <div class="toolbar">
        <${SearchField}
          label="Filter"
          placeholder="Filter by connector or topic"
          value=${filter}
          onChange=${(/** @type {string} */ q) => setQuery({ q })}
        />
        <ul class="flow-legend">
          <li class="flowing">Records flow</li>
          <li>Idle</li>
          <li class="unused">Not used yet</li>
        </ul>
      </div>
      ${flow ? html`<${Pipelines} flow=${flow} filter=${filter} />` : !error && html`<${Loading} />`}
    <//>
  `;
}
