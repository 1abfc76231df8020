// Shows the server's diagnosis of a connector: each cause with its cures.
/** @import { Connector, Cure, Finding, Reason } from "../api/types.js" */
/** @import { Runner } from "../common/actions.js" */
import { connectorPath, request } from "../api/rest.js";
import { useApp } from "../api/state.js";
import { ActionButton } from "../common/actions.js";
import { changesBetween, ChangesTable, patchOf } from "../common/changes.js";
import { ask } from "../common/dialog.js";
import { docs, DocsLink } from "../common/docs.js";
import { html } from "../common/html.js";
import { Icon } from "../common/icons.js";
import { Notice, TimeAgo } from "../common/layout.js";
import { followHealth, restart, resume } from "../common/lifecycle.js";
import { connectorHref, settingHref } from "../common/router.js";
import { StateBadge, toneOf } from "../common/status.js";

/**
 * Shows the settings that a cure changes, and applies them if the user agrees.
 * @param {Connector} connector
 * @param {Cure} cure
 */
async function applyCure({ name, config }, cure) {
  const cured = { ...config, ...cure.settings };
  for (const key of cure.unset ?? []) delete cured[key];
  const changes = changesBetween(config, cured);
  const confirmed = await ask({
    title: `Change ${name}?`,
    body: html`<p>${cure.text}</p><${ChangesTable} changes=${changes} />`,
    confirm: "Apply",
  });
  if (!confirmed) return;
  const startedAt = Date.now();
  await request("PATCH", `${connectorPath(name)}/config`, { body: patchOf(changes) });
  return followHealth("Applied", [name], startedAt);
}

/**
 * The button or link that carries out a cure, if it has an action and the user may take it.
 * @param {{ connector: Connector, cure: Cure, runner: Runner }} props
 */
function CureAction({ connector, cure, runner }) {
  const { may } = useApp();
  const { name } = connector;
  const attributes = { class: "button cure-action", "data-action": cure.action };
  /** @type {(label: string, action: import("../common/actions.js").Action) => unknown} */
  const button = (label, action) =>
    html`<${ActionButton} runner=${runner} label=${label} action=${action} ...${attributes} />`;
  /** @type {(label: string, href: string) => unknown} */
  const link = (label, href) => html`<a href=${href} ...${attributes}>${label}</a>`;
  const setting = cure.edit?.[0] ?? "";

  switch (cure.action) {
    case "set":
      return may("editor", name) && button("Review and apply", () => applyCure(connector, cure));
    case "edit":
      return may("editor", name) && link(`Edit ${setting || "settings"}`, settingHref(name, setting));
    case "restart":
      return may("operator", name) && button("Restart connector", restart([connector]));
    case "resume":
      return may("operator", name) && button("Resume connector", resume([connector]));
    case "replay":
    case "discard":
      return may("operator", name) && link("Open dead letters", connectorHref(name, "letters"));
    case "tap":
      return may("operator", name) && link("Open the tap", connectorHref(name, "tap"));
    case "logs":
      return link("Open the logs", connectorHref(name, "logs"));
    case "nodes":
      return link("Open the nodes", "#/nodes");
    default:
      return null;
  }
}

/**
 * One cause. Its reasons differ only in their task.
 * @param {{ connector: Connector, reasons: Reason[], runner: Runner }} props
 */
function CauseCard({ connector, reasons, runner }) {
  const [{ health, task, what, next, since, failure, cures }] = reasons;
  const tone = toneOf(health);
  const trace = (connector.tasks.find(({ id }) => id === task) ?? connector.instance)?.trace;
  const tasks = reasons.flatMap((reason) => reason.task ?? []);
  /** @param {Cure} cure */
  const renderCure = (cure) => html`
    <li data-cure>
      <span class="cure">${cure.text}</span>
      <${CureAction} connector=${connector} cure=${cure} runner=${runner} />
    </li>
  `;
  return html`
    <section class="cause-card ${tone}">
      <div class="cause-facts">
        <${StateBadge} state=${health} />
        ${tasks.length > 0 && html`<span>${tasks.length > 1 ? "Tasks" : "Task"} ${tasks.join(", ")}</span>`}
        <${TimeAgo} time=${since} />
        ${!connector.diagnosis.healthy && html`<${DocsLink} page=${docs.troubleshooting}>Troubleshooting<//>`}
      </div>
      <h2 class="cause">${what}</h2>
      ${next && html`<p>${next}</p>`}
      ${failure?.sample && html`<p class="muted">Masked record: <code>${failure.sample}</code></p>`}
      ${cures?.length ? html`<ul class="cures" aria-label="Ways to fix it">${cures.map(renderCure)}</ul>` : null}
      ${trace && html`<details><summary>Trace</summary><pre>${trace}</pre></details>`}
    </section>
  `;
}

/** @param {{ connector: Connector, warnings: Finding[], runner: Runner }} props */
export function DiagnosisCards({ connector, warnings, runner }) {
  const { health, reasons, summary } = connector.diagnosis;
  const causes = [...Map.groupBy(reasons, ({ what }) => what).values()];
  const mayEdit = useApp().may("editor", connector.name);
  /** @param {Finding} warning */
  const renderWarning = ({ setting, message }) => html`
    <${Notice} tone="warn" class="warning">
      ${message} ${mayEdit && setting && html`<a href=${settingHref(connector.name, setting)}>Edit the setting</a>`}
    <//>
  `;
  return html`
    <div class="diagnosis" data-diagnosis>
      ${causes.map((same) => html`<${CauseCard} connector=${connector} reasons=${same} runner=${runner} />`)}
      ${
        causes.length === 0 &&
        html`<p class="all-clear ${toneOf(health)}"><${Icon} name="check" /><span class="cause">${summary}</span></p>`
      }
      ${warnings.map(renderWarning)}
    </div>
  `;
}
