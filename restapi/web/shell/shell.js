// The frame of the web UI: the sidebar, and the view that the address names.
/** @import { Connector } from "../api/types.js" */
/** @import { Route } from "../common/router.js" */
import { AppContext, useApp, useLiveState } from "../api/state.js";
import { ErrorsView } from "../cluster/errors.js";
import { NodesView } from "../cluster/nodes.js";
import { html } from "../common/html.js";
import { Loading, Notice } from "../common/layout.js";
import { useRoute } from "../common/router.js";
import { ConnectorView, MissingConnectorView } from "../connector/connector.js";
import { CopyForm } from "../copy/form.js";
import { CopyView } from "../copy/pipeline.js";
import { FlowView } from "../flow/flow.js";
import { TopicView } from "../flow/topic.js";
import { ConnectorForm, PluginChooser } from "../form/plugins.js";
import { ListView } from "../list/list.js";
import { useEffect, useRef } from "../vendor/hooks.js";
import { Banners } from "./banners.js";
import { Sidebar } from "./sidebar.js";

/** @param {Route} route */
function CurrentView({ view, name, tab, query }) {
  const { connectors, error, loaded, may } = useApp();
  // The form stays open if its connector is deleted, so that the edits are not lost.
  const edited = useRef(/** @type {Connector | undefined} */ (undefined));
  edited.current = tab === "edit" ? (connectors.get(name) ?? edited.current) : undefined;
  if (!loaded) return html`<${Loading} error=${error} />`;
  const forbidden = html`<${Notice} tone="info">You need the editor role to change a configuration.<//>`;

  switch (view) {
    case "c": {
      const connector = connectors.get(name) ?? edited.current;
      if (!connector) return html`<${MissingConnectorView} name=${name} />`;
      if (tab !== "edit") return html`<${ConnectorView} connector=${connector} tab=${tab} />`;
      return may("editor", name)
        ? html`<${ConnectorForm} connector=${connector} query=${query} />`
        : forbidden;
    }
    case "new":
      if (!may("editor")) return forbidden;
      return name ? html`<${ConnectorForm} plugin=${name} query=${query} />` : html`<${PluginChooser} />`;
    case "copy":
      if (name) return html`<${CopyView} name=${name} />`;
      return may("editor") ? html`<${CopyForm} />` : forbidden;
    case "flow":
      return html`<${FlowView} query=${query} />`;
    case "topics":
      return html`<${TopicView} name=${name} />`;
    case "nodes":
      return html`<${NodesView} />`;
    case "errors":
      return html`<${ErrorsView} />`;
    default:
      return html`<${ListView} query=${query} />`;
  }
}

export function App() {
  const state = useLiveState();
  const route = useRoute();
  const { view, name } = route;
  useEffect(() => {
    document.title = `${name || view || "connectors"} · Troupe`;
    scrollTo(0, 0);
  }, [view, name]);

  return html`
    <${AppContext.Provider} value=${state}>
      <${Sidebar} view=${view} />
      <main>
        <${Banners} />
        <${CurrentView} key="${view}/${name}" ...${route} />
      </main>
    <//>
  `;
}
