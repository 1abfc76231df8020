// The buttons and links that carry out cures.
/** @import { Connector, Cure } from "../api/types.js" */
/** @import { Runner } from "../common/actions.js" */
import { connectorPath, request } from "../api/rest.js";
import { useApp } from "../api/state.js";
import { ActionButton } from "../common/actions.js";
import { changesBetween, ChangesTable, patchOf } from "../common/changes.js";
import { ask } from "../common/dialog.js";
import { html } from "../common/html.js";
import { followHealth, restart, resume } from "../common/lifecycle.js";
import { connectorHref, settingHref } from "../common/router.js";
import { snapshotTables } from "./capture.js";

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
export function CureAction({ connector, cure, runner }) {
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
    case "snapshot":
      return may("operator", name) && button("Start snapshot", () => snapshotTables(name, cure.tables ?? []));
    case "repair":
      return link("Open the comparison", connectorHref(name, "verify"));
    case "reset_offsets":
      return may("editor", name) && link("Open the offsets", connectorHref(name, "offsets"));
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
