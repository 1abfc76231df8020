// The form that creates or changes a connector.
/** @import { Config, Connector, ConnectorInfo, Plugin } from "../api/types.js" */
/** @import { Report } from "../common/actions.js" */
/** @import { Draft } from "./draft.js" */
import { connectorPath, request } from "../api/rest.js";
import { ActionButton, ActionResult, useRunner } from "../common/actions.js";
import { ChangesTable, patchOf } from "../common/changes.js";
import { plural, simpleName } from "../common/format.js";
import { html } from "../common/html.js";
import { ErrorNotice, Loading, Notice, Panel, SearchField, ViewHeader } from "../common/layout.js";
import { followHealth } from "../common/lifecycle.js";
import { connectorHref, useLeaveGuard } from "../common/router.js";
import { hidden } from "../common/secrets.js";
import { useState } from "../vendor/hooks.js";
import { useDraft } from "./draft.js";
import { JSONEditor } from "./json.js";
import { Sections } from "./sections.js";

/**
 * Throws an error that names the invalid settings, if there are any.
 * @param {Draft} draft
 * @returns {Promise<Report>}
 */
async function validate(draft) {
  if (draft.jsonEdit?.error) throw new Error(draft.jsonEdit.error);
  const { errors, warnings, failure } = await draft.submit();
  if (errors.length > 0) {
    const places = new Set(errors.map(({ setting, message }) => setting || message));
    throw new Error(`${plural(errors.length, "error")}: see ${[...places].join(", ")}.`);
  }
  if (failure) throw new Error(failure);
  if (warnings.length === 0) return { text: "The configuration is valid.", tone: "good" };
  return { text: `The configuration is valid, with ${plural(warnings.length, "warning")}.`, tone: "warn" };
}

/**
 * Stores the draft. It sends only the changes, so that a colleague's change to another setting stays.
 * @param {Draft} draft
 */
async function save(draft) {
  const { saved, config, changes, jsonEdit } = draft;
  if (jsonEdit?.error) throw new Error(jsonEdit.error);
  const masked = changes.find(({ to }) => to?.includes(hidden));
  if (masked) throw new Error(`${masked.key} has ${hidden} in place of a secret. Type the secret.`);

  const startedAt = Date.now();
  /** @type {ConnectorInfo} */
  let info;
  try {
    info = saved.name
      ? await request("PATCH", `${connectorPath(saved.name)}/config`, { body: patchOf(changes) })
      : await request("POST", "connectors", { body: { name: config.name, config } });
  } catch (error) {
    await validate(draft); // it puts each error at its field
    throw error;
  }
  draft.markSaved(info.config);
  return followHealth(saved.name ? "Applied" : "Created", [info.name], startedAt);
}

/** @param {{ draft: Draft }} props */
function ChangesPanel({ draft }) {
  const runner = useRunner();
  const { review, saved, changes, submitted } = draft;
  const generalErrors = submitted ? (review?.errors.filter(({ setting }) => !setting) ?? []) : [];
  const buttons = html`
    <${ActionButton} runner=${runner} label="Check" action=${() => validate(draft)} />
    <${ActionButton}
      runner=${runner}
      label=${saved.name ? "Apply" : "Create"}
      class="primary"
      action=${() => save(draft)}
      disabled=${changes.length === 0}
    />
  `;
  return html`
    <${Panel} title="Changes" aside=${buttons}>
      <div class="findings">
        <${ActionResult} runner=${runner} />
        ${generalErrors.map(({ message }) => html`<${ErrorNotice} error=${message} />`)}
        ${review?.warnings.map(({ message }) => html`<${Notice} tone="warn" class="warning">${message}<//>`)}
      </div>
      <${ChangesTable} changes=${changes} mask=${draft.mask} />
    <//>
  `;
}

/**
 * @param {Plugin[]} plugins
 * @param {string} name A class, or a short name.
 */
const findPlugin = (plugins, name) =>
  plugins.find((one) => [one.class, one.name, `${one.name}Connector`, ...one.also].includes(name));

/**
 * It edits a connector, or starts a new one with a plugin's class. The plugin "-" starts with nothing.
 * @param {{ connector?: Connector, plugin?: string, plugins: Plugin[], query: URLSearchParams }} props
 */
export function FormView({ connector, plugin = "-", plugins, query }) {
  const chosen = findPlugin(plugins, plugin);
  const suggested = chosen?.also.includes(plugin) ? {} : chosen?.suggested;
  /** @type {Config} */
  const blank = plugin === "-" ? {} : { "connector.class": plugin, ...suggested };
  const draft = useDraft(connector?.config ?? {}, connector?.config ?? blank);
  const [search, setSearch] = useState(query.get("setting") ?? "");
  const [showAll, setShowAll] = useState(false);
  useLeaveGuard(draft.unsaved);

  const { name } = draft.saved;
  const parent = name ? { href: connectorHref(name), label: name } : { href: "#/new", label: "Plugins" };
  const sections = html`
    <${Sections}
      draft=${draft}
      plugin=${findPlugin(plugins, draft.review?.config["connector.class"] ?? "")}
      search=${search.trim()}
      showAll=${showAll}
      section=${query.get("section")}
    />
  `;
  return html`
    <${ViewHeader}
      parent=${parent}
      title=${name ? `Edit ${name}` : "New connector"}
      subtitle=${simpleName(draft.valueOf("connector.class"))}
    />
    <div class="form">
      <div>
        <div class="tab-toolbar">
          <${SearchField} label="Find or add a setting" value=${search} onChange=${setSearch} />
          <label class="check">
            <input type="checkbox" checked=${showAll} onChange=${() => setShowAll(!showAll)} />Advanced
          </label>
        </div>
        <${ErrorNotice} error=${draft.review?.failure} />
        ${draft.review ? sections : html`<${Loading} />`}
      </div>
      <div class="form-summary">
        <${ChangesPanel} draft=${draft} />
        <${Panel} title="JSON" aside=${html`<span class="muted">Edit, paste, or drop a file</span>`}>
          <${JSONEditor} draft=${draft} />
        <//>
      </div>
    </div>
  `;
}
