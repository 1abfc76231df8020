// The view of one connector: its heading, actions and tabs.
/** @import { Connector } from "../api/types.js" */
/** @import { Role } from "../api/access.js" */
/** @import { Runner } from "../common/actions.js" */
import { useApp } from "../api/state.js";
import { ActionButton, ActionResult, useRunner } from "../common/actions.js";
import { html } from "../common/html.js";
import { Icon } from "../common/icons.js";
import { Notice, ViewHeader } from "../common/layout.js";
import { isSuspended, pause, restart, resume, stop } from "../common/lifecycle.js";
import { connectorHref } from "../common/router.js";
import { HealthBadge, toneOf } from "../common/status.js";
import { AccountTab } from "./account.js";
import { DeadLettersTab } from "./deadletters.js";
import { deleteConnector } from "./delete.js";
import { EventsTab } from "./events.js";
import { HistoryTab } from "./history.js";
import { LogsTab } from "./logs.js";
import { isMirror, MirrorTab } from "./mirror.js";
import { OffsetsTab } from "./offsets.js";
import { OverviewTab } from "./overview.js";
import { SettingsTab } from "./settings.js";
import { TapTab } from "./tap.js";
import { isVerifiable, VerifyTab } from "./verify.js";

const parent = { href: "#/", label: "Connectors" };

/** @type {{ id: string, label: string, role: Role, Content: unknown, only?: (c: Connector) => boolean }[]} */
const tabs = [
  { id: "", label: "Overview", role: "viewer", Content: OverviewTab },
  { id: "mirror", label: "Mirror", role: "viewer", Content: MirrorTab, only: isMirror },
  { id: "position", label: "Offsets", role: "viewer", Content: OffsetsTab },
  { id: "account", label: "Account", role: "viewer", Content: AccountTab },
  { id: "verify", label: "Verify", role: "viewer", Content: VerifyTab, only: isVerifiable },
  { id: "letters", label: "Dead letters", role: "operator", Content: DeadLettersTab },
  { id: "tap", label: "Tap", role: "operator", Content: TapTab },
  { id: "logs", label: "Logs", role: "viewer", Content: LogsTab },
  { id: "events", label: "Events", role: "viewer", Content: EventsTab },
  { id: "settings", label: "Settings", role: "viewer", Content: SettingsTab },
  { id: "history", label: "History", role: "viewer", Content: HistoryTab },
];

/** @param {{ connector: Connector, runner: Runner }} props */
function OperatorButtons({ connector, runner }) {
  const one = [connector];
  const stopped = connector.instance?.state === "STOPPED";
  return html`
    <${ActionButton} runner=${runner} label="Restart" icon="restart" action=${restart(one)} data-key="r" />
    ${
      isSuspended(connector)
        ? html`<${ActionButton} runner=${runner} label="Resume" icon="play" action=${resume(one)} />`
        : html`<${ActionButton} runner=${runner} label="Pause" icon="pause" action=${pause(one)} />`
    }
    <${ActionButton} runner=${runner} label="Stop" icon="stop" action=${stop(one)} disabled=${stopped} />
  `;
}

/** @param {{ name: string, runner: Runner }} props */
function EditorButtons({ name, runner }) {
  const remove = () => deleteConnector(name);
  return html`
    <a class="button primary" data-key="e" href=${connectorHref(name, "edit")}><${Icon} name="edit" />Edit</a>
    <span class="divider"></span>
    <${ActionButton} runner=${runner} label="Delete" icon="trash" class="danger" action=${remove} />
  `;
}

/** @param {{ connector: Connector, tab: string }} props */
export function ConnectorView({ connector, tab }) {
  const { may } = useApp();
  const runner = useRunner();
  const { name, type, config, diagnosis } = connector;
  const allowed = tabs.filter(({ role, only }) => may(role, name) && (only?.(connector) ?? true));
  const current = allowed.find(({ id }) => id === tab) ?? tabs[0];
  const letters = diagnosis.dead_letters;
  const count = `${letters}${diagnosis.dead_letters_capped ? "+" : ""}`;
  const letterCount = html`<span class="count" data-count=${count}></span>`;

  return html`
    <${ViewHeader}
      parent=${parent}
      title=${name}
      badge=${html`<${HealthBadge} diagnosis=${diagnosis} />`}
      subtitle="${type} · ${config["connector.class"]}"
    >
      ${may("operator", name) && html`<${OperatorButtons} connector=${connector} runner=${runner} />`}
      ${may("editor", name) && html`<${EditorButtons} name=${name} runner=${runner} />`}
    <//>
    <nav class="tabs" aria-label="Details">
      ${allowed.map(
        ({ id, label }) => html`
          <a href=${connectorHref(name, id)} aria-current=${id === current.id ? "page" : undefined}>
            ${label}${id === "letters" && Boolean(letters) && letterCount}
          </a>
        `,
      )}
    </nav>
    <${ActionResult} runner=${runner} />
    ${
      current.id !== "" &&
      !diagnosis.healthy &&
      html`<${Notice} tone=${toneOf(diagnosis.health)} class="one-line">${diagnosis.summary}<//>`
    }
    <${current.Content} connector=${connector} runner=${runner} />
  `;
}

/**
 * The view of a name that no connector has. An editor can restore a deleted connector from its history.
 * @param {{ name: string }} props
 */
export function MissingConnectorView({ name }) {
  const { may } = useApp();
  const runner = useRunner();
  return html`
    <${ViewHeader} parent=${parent} title="There is no connector ${name}" />
    <${ActionResult} runner=${runner} />
    ${may("viewer", name) && html`<${HistoryTab} connector=${{ name }} runner=${runner} />`}
  `;
}
