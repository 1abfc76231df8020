// The first step of a new connector: the choice of its plugin.
/** @import { Connector, Plugin } from "../api/types.js" */
/** @import { Resource } from "../api/resource.js" */
import { useResource } from "../api/resource.js";
import { html } from "../common/html.js";
import { Icon, iconOfType } from "../common/icons.js";
import { Empty, Loading, SearchField, ViewHeader } from "../common/layout.js";
import { useState } from "../vendor/hooks.js";
import { FormView } from "./form.js";

const sections = [
  { type: "source", title: "Sources", purpose: "copy data into Kafka" },
  { type: "sink", title: "Sinks", purpose: "copy data out of Kafka" },
];

/** @param {{ plugin: Plugin }} props */
function PluginCard({ plugin }) {
  return html`
    <li class="plugin">
      <${Icon} name=${iconOfType(plugin.type)} />
      <div>
        <a href="#/new/${encodeURIComponent(plugin.class)}" title=${plugin.class}>${plugin.name}</a>
        <p>${plugin.description || plugin.class}</p>
        <small>${plugin.builtin ? "Built in" : "Java plugin"} · ${plugin.version}</small>
      </div>
    </li>
  `;
}

/** @param {{ plugins: Plugin[] }} props */
function PluginSections({ plugins }) {
  const filled = sections
    .map((section) => ({ ...section, members: plugins.filter(({ type }) => type === section.type) }))
    .filter(({ members }) => members.length > 0);
  if (filled.length === 0) return html`<${Empty} icon="search" title="No plugin matches" />`;
  return filled.map(
    ({ title, purpose, members }) => html`
      <h2 class="section-title">${title} <span class="muted">${purpose}</span></h2>
      <ul class="plugins">${members.map((plugin) => html`<${PluginCard} plugin=${plugin} />`)}</ul>
    `,
  );
}

/**
 * The form of a connector, or of a new one with a plugin's class.
 * @param {{ connector?: Connector, plugin?: string, query: URLSearchParams }} props
 */
export function ConnectorForm(props) {
  /** @type {Resource<Plugin[]>} */
  const { data: plugins, error } = useResource("plugins");
  return plugins ? html`<${FormView} ...${props} plugins=${plugins} />` : html`<${Loading} error=${error} />`;
}

export function PluginChooser() {
  const [search, setSearch] = useState("");
  /** @type {Resource<Plugin[]>} */
  const { data: plugins, error } = useResource("plugins");
  const words = search.toLowerCase().split(/\s+/);
  const matching = plugins?.filter((plugin) => {
    const text = [plugin.class, plugin.description, ...(plugin.keywords ?? [])].join(" ").toLowerCase();
    return words.every((word) => text.includes(word));
  });
  return html`
    <${ViewHeader} parent=${{ href: "#/", label: "Connectors" }} title="New connector" subtitle="Choose a plugin">
      <${SearchField} label="Find a plugin" value=${search} onChange=${setSearch} />
      <a class="button" href="#/new/-"><${Icon} name="code" />Paste JSON</a>
    <//>
    ${matching ? html`<${PluginSections} plugins=${matching} />` : html`<${Loading} error=${error} />`}
  `;
}
