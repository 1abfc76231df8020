// Chooses the settings that the form shows, and arranges them in sections.
/** @import { Plugin } from "../api/types.js" */
/** @import { Draft } from "./draft.js" */
/** @import { Setting } from "./review.js" */
import { html } from "../common/html.js";
import { Panel } from "../common/layout.js";
import { DeadLetterSection, isQueueSetting } from "./deadletters.js";
import { Fields } from "./field.js";
import { transformOf, TransformsSection } from "./transforms.js";

const essentials = ["name", "connector.class"];

/** The settings that every transform has. Its own settings are shown at once, and these on request. */
const genericTransformSetting = /\.(predicate|negate|plugin\.version)$/;

/**
 * Returns the plugin's settings, followed by those that it does not declare. One without effect appears only if
 * the configuration has it.
 * @param {Draft} draft
 * @param {Plugin | undefined} plugin
 * @param {string} search
 */
function allSettings({ review, config, touched }, plugin, search) {
  const settings = new Map(review?.settings);
  const faulty = review?.errors.map(({ setting }) => setting) ?? [];
  const used = [...essentials, ...Object.keys(config), ...touched, ...faulty, search];
  for (const name of plugin?.inert ?? []) {
    if (!used.includes(name)) settings.delete(name);
  }
  for (const name of used) {
    if (name && !settings.has(name)) settings.set(name, { definition: { name, group: "Other" } });
  }
  return [...settings.values()].map((setting) =>
    setting.definition.name === "topics" ? { ...setting, offers: "topics" } : setting,
  );
}

/**
 * Returns the settings of the plugin's short form, or none.
 * @param {Draft} draft
 * @param {Plugin | undefined} plugin
 * @returns {Setting[]}
 */
function shortForm({ review, saved, valueOf }, plugin) {
  if (!plugin?.form) return [];
  const isAlias = plugin.also.includes(valueOf("connector.class")); // it lacks some settings
  const nameField = { name: "name", required: true, help: "A name that no other connector has.", offers: "" };
  return [nameField, ...plugin.form].flatMap(({ name, required, help, offers }) => {
    const declared = review?.settings.get(name);
    const definition = { ...declared?.definition, name, required, documentation: help, group: "Settings" };
    // A stored connector may rely on a default, such as the name of its slot, that a new one should not use.
    if (saved.name && !Object.hasOwn(saved, name)) definition.required = false;
    else if (required) definition.default_value = null;
    return isAlias && !declared ? [] : [{ ...declared, definition, offers }];
  });
}

/**
 * Reports whether a setting outside the short form is shown without a search.
 * @param {Setting} setting
 * @param {Draft} draft
 * @param {Plugin | undefined} plugin
 * @param {boolean} showAll
 */
function isRelevant({ definition: { name, required, importance }, value }, draft, plugin, showAll) {
  const faulty = draft.review?.errors.some(({ setting }) => setting === name);
  if ((faulty && (draft.submitted || draft.valueOf(name) || !plugin?.form)) || draft.touched.has(name))
    return true;
  if (name === "transforms") return showAll; // its section stands in for it
  if (essentials.includes(name)) return showAll || !plugin?.form;
  if (Object.hasOwn(draft.config, name)) return true;
  const ownOfTransform = transformOf(draft, name) !== undefined && !genericTransformSetting.test(name);
  const important = !plugin?.form && (Boolean(required) || importance === "HIGH");
  return Boolean(value?.visible) && (showAll || important || ownOfTransform);
}

/**
 * Returns the heading of a setting's group. Debezium's groups have names such as CONNECTOR_ADVANCED.
 * @param {Setting} setting
 */
function headingOf({ definition: { group } }) {
  if (!group || !/^[A-Z_]{5,}$/.test(group)) return group || "Connector";
  return group[0] + group.slice(1).toLowerCase().replaceAll("_", " ").replace("ssl", "SSL");
}

/** @param {{ settings: Setting[], draft: Draft }} props */
function Groups({ settings, draft }) {
  return [...Map.groupBy(settings, headingOf)].map(
    ([group, members]) => html`
      <${Panel} key=${group} title=${group}><${Fields} settings=${members} draft=${draft} /><//>
    `,
  );
}

/**
 * The suggested settings outside the short form. They stay folded unless one has an error.
 * @param {{ settings: Setting[], draft: Draft, showAll: boolean }} props
 */
function Recommended({ settings, draft, showAll }) {
  if (settings.length === 0) return null;
  const needsAttention = settings.some(
    ({ definition: { name } }) => draft.errorsOf(name).length > 0 || draft.touched.has(name),
  );
  return html`
    <details class="panel recommended" open=${showAll || needsAttention}>
      <summary>Recommended values <span class="muted">keep data exact where a default would not</span></summary>
      <${Fields} settings=${settings} draft=${draft} />
    </details>
  `;
}

/** @param {{ draft: Draft, plugin?: Plugin, search: string, showAll: boolean, section: string | null }} props */
export function Sections({ draft, plugin, search, showAll, section }) {
  const short = shortForm(draft, plugin);
  const others = allSettings(draft, plugin, search).filter(
    ({ definition: { name } }) => !short.some(({ definition }) => definition.name === name),
  );
  if (search) {
    const found = [...short, ...others].filter(
      ({ definition: { name } }) =>
        name.toLowerCase().includes(search.toLowerCase()) || draft.errorsOf(name).length,
    );
    return html`<${Groups} settings=${found} draft=${draft} />`;
  }
  const relevant = others.filter((setting) => isRelevant(setting, draft, plugin, showAll));
  const general = relevant.filter(
    ({ definition: { name } }) => transformOf(draft, name) === undefined && !isQueueSetting(draft, name),
  );
  /** @param {Setting} setting */
  const isSuggested = ({ definition: { name } }) =>
    !draft.saved.name && Object.hasOwn(plugin?.suggested ?? {}, name);
  return html`
    <${Groups} settings=${short} draft=${draft} />
    <${Recommended} settings=${general.filter(isSuggested)} draft=${draft} showAll=${showAll} />
    <${Groups} settings=${general.filter((setting) => !isSuggested(setting))} draft=${draft} />
    <${TransformsSection} draft=${draft} settings=${relevant} />
    <${DeadLetterSection} draft=${draft} scrollIntoView=${section === "errors"} />
  `;
}
