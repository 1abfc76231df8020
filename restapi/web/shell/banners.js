// Problems of the node that serves the web UI. They appear above every view.
import { restURL } from "../api/rest.js";
import { useApp } from "../api/state.js";
import { html } from "../common/html.js";
import { ErrorNotice, Notice, TimeAgo } from "../common/layout.js";

function ConnectionLost() {
  const { cluster, lostAt } = useApp();
  const others = cluster?.nodes.filter(({ id }) => id !== cluster.node) ?? [];
  return html`
    <${Notice} tone="bad" class="lost">
      <strong role="alert">This node does not respond.</strong> The data is from <${TimeAgo} time=${lostAt} />.
      <div class="buttons">
        ${others.map(({ id, url }) => html`<a class="button" href="${url}ui/${location.hash}">Continue on ${id}</a>`)}
      </div>
    <//>
  `;
}

function SignedOut() {
  const hasSession = useApp().identity?.method === "session";
  const login = restURL(`login?${new URLSearchParams({ view: location.hash })}`);
  const signIn = () => (hasSession ? location.assign(login) : location.reload());
  return html`
    <${Notice} tone="bad" class="lost">
      <strong role="alert">Your login is no longer valid.</strong> The data is out of date.
      <div class="buttons"><button onClick=${signIn}>Sign in again</button></div>
    <//>
  `;
}

function Standstill() {
  const standstill = useApp().cluster?.standstill;
  if (!standstill) return null;
  const verb = standstill.state === "holding" ? "holds" : "has stopped";
  return html`
    <${Notice} tone="warn">
      <strong role="alert">This node ${verb} its tasks.</strong>
      <p>It lost its lease <${TimeAgo} time=${standstill.since} />: ${standstill.cause}.</p>
    <//>
  `;
}

export function Banners() {
  const { error, loaded, lostAt, signedOut } = useApp();
  if (signedOut) return html`<${SignedOut} />`;
  // Before the first data, the view shows the error, such as a refusal for a user without a role.
  if (!loaded) return null;
  return html`
    ${lostAt ? html`<${ConnectionLost} />` : html`<${ErrorNotice} error=${error} />`}
    <${Standstill} />
  `;
}
