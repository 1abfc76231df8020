import { request } from "../api/rest.js";
import { useApp } from "../api/state.js";
import { html } from "../common/html.js";
import { Icon } from "../common/icons.js";

async function signOut() {
  // After the reload the server shows whether the session has ended.
  await request("POST", "logout").catch(() => undefined);
  location.reload();
}

/** The signed-in user with their roles. Without a login it is empty. */
export function User() {
  const { identity } = useApp();
  if (!identity?.user) return null;
  const grants = (identity.grants ?? []).map(({ role, connectors }) =>
    connectors.includes("*") ? role : `${role} of ${connectors.join(", ")}`,
  );
  return html`
    <div class="user">
      <strong>${identity.user}</strong>
      <small>${grants.join("; ") || "no role"}</small>
    </div>
    ${
      identity.method === "session" &&
      html`<button aria-label="Sign out" onClick=${signOut}><${Icon} name="signOut" /><span>Sign out</span></button>`
    }
  `;
}
