// Chooses the settings that the form shows, and arranges them in sections.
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
 * Returns the plugin's settings, followed by those that it does not declare.
 * @param {Draft} draft
 * @param {string} search
 */
function allSettings({ review, config, touched }, search) {
  const settings = new Map(review?.settings);
  const faulty = review?.errors.map(({ setting }) => setting) ?? [];
  for (const name of [...essentials, ...Object.keys(config), ...touched, ...faulty, search]) {
    if (name && !settings.has(name)) settings.set(name, { definition: { name, group: "Other" } });
  }
  return [...settings.values()];
}

/**
 * Reports whether a setting is shown without a search.
 * @param {Setting} setting
 * @param {Draft} draft
 * @param {boolean} showAll
 */
function isRelevant({ definition: { name, required, importance }, value }, draft, showAll) {
  if (draft.review?.errors.some(({ setting }) => setting === name) || draft.touched.has(name)) return true;
  if (name === "transforms") return showAll; // its section stands in for it
  if (essentials.includes(name) || Object.hasOwn(draft.config, name)) return true;
  const ownOfTransform = transformOf(draft, name) !== undefined && !genericTransformSetting.test(name);
  return Boolean(value?.visible) && (showAll || Boolean(required) || importance === "HIGH" || ownOfTransform);
}

/** @param {{ settings: Setting[], draft: Draft }} props */
function Groups({ settings, draft }) {
  return [...Map.groupBy(settings, ({ definition }) => definition.group || "Connector")].map(
    ([group, members]) => html`
      <${Panel} key=${group} title=${group}><${Fields} settings=${members} draft=${draft} /><//>
    `,
  );
}

/** @param {{ draft: Draft, search: string, showAll: boolean, section: string | null }} props */
export function Sections({ draft, search, showAll, section }) {
  const settings = allSettings(draft, search);
  if (search) {
    const found = settings.filter(
      ({ definition: { name } }) =>
        name.toLowerCase().includes(search.toLowerCase()) || draft.errorsOf(name).length,
    );
    return html`<${Groups} settings=${found} draft=${draft} />`;
  }
  const relevant = settings.filter((setting) => isRelevant(setting, draft, showAll));
  const general = relevant.filter(
    ({ definition: { name } }) => transformOf(draft, name) === undefined && !isQueueSetting(draft, name),
  );
  return html`
    <${Groups} settings=${general} draft=${draft} />
    <${TransformsSection} draft=${draft} settings=${relevant} />
    <${DeadLetterSection} draft=${draft} scrollIntoView=${section === "errors"} />
  `;
}
