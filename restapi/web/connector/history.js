// A connector's earlier configurations, and the rollback to one of them.
/** @import { Config, Revision } from "../api/types.js" */
/** @import { Resource } from "../api/resource.js" */
/** @import { Runner } from "../common/actions.js" */
import { useResource } from "../api/resource.js";
import { connectorPath, request } from "../api/rest.js";
import { useApp } from "../api/state.js";
import { ActionButton } from "../common/actions.js";
import { changesBetween, ChangesTable } from "../common/changes.js";
import { ask } from "../common/dialog.js";
import { html } from "../common/html.js";
import { Empty, Loading, Panel, TimeAgo } from "../common/layout.js";
import { followHealth } from "../common/lifecycle.js";

/**
 * A deleted connector has no configuration.
 * @typedef {{ name: string, config?: Config }} Subject
 */

/**
 * @param {Subject} connector
 * @param {Revision} target
 */
async function restore({ name, config: current }, { revision, config = {} }) {
  const confirmed = await ask({
    title: `Restore revision ${revision} of ${name}?`,
    body: html`
      <p>The connector gets this configuration. Its offsets do not change.</p>
      <${ChangesTable} changes=${changesBetween(current ?? {}, config)} />
    `,
    confirm: "Restore",
  });
  if (!confirmed) return;
  const startedAt = Date.now();
  await request("PUT", `${connectorPath(name)}/config`, { body: config });
  return followHealth(`Restored revision ${revision}`, [name], startedAt);
}

/** @param {{ connector: Subject, entry: Revision, previous?: Revision, runner: Runner }} props */
function RevisionPanel({ connector, entry, previous, runner }) {
  const { revision, at, user, from, deleted, config = {} } = entry;
  const mayEdit = useApp().may("editor", connector.name);
  const author = user || from;
  const isCurrent = changesBetween(connector.config ?? {}, config).length === 0;
  const title = html`
    Revision ${revision} <span class="muted"><${TimeAgo} time=${at} />${author && ` by ${author}`}</span>
  `;
  if (deleted) return html`<${Panel} title=${title}><p class="panel-text">The connector was deleted.</p><//>`;

  const action = () => restore(connector, entry);
  const button = html`
    <${ActionButton} runner=${runner} class="small" label="Restore revision ${revision}" action=${action} />
  `;
  // Only editors get the secrets. For other users, revisions that differ in a secret look alike.
  const aside = mayEdit && (isCurrent ? html`<span class="state good">current</span>` : button);
  return html`
    <${Panel} class="revision" title=${title} aside=${aside}>
      <${ChangesTable} changes=${changesBetween(previous?.config ?? {}, config)} />
    <//>
  `;
}

/** @param {{ connector: Subject, runner: Runner }} props */
export function HistoryTab({ connector, runner }) {
  const { name } = connector;
  /** @type {Resource<{ revisions: Revision[] }>} */
  const { data, error, status } = useResource(`${connectorPath(name)}/history`, {
    seconds: 5,
    follows: name,
  });
  if (status === 404)
    return html`<${Panel}><${Empty} title="No configurations are recorded for this name" /><//>`;
  if (!data || error) return html`<${Loading} error=${error} />`;
  const { revisions } = data;
  return revisions.map(
    (entry, index) => html`
      <${RevisionPanel}
        key=${entry.revision}
        connector=${connector}
        entry=${entry}
        previous=${revisions[index + 1]}
        runner=${runner}
      />
    `,
  );
}
