// The form's section that builds the chain of transforms.
/** @import { Plugin } from "../api/types.js" */
/** @import { Resource } from "../api/resource.js" */
/** @import { Draft } from "./draft.js" */
/** @import { Setting } from "./review.js" */
import { useResource } from "../api/resource.js";
import { compareNames } from "../common/collections.js";
import { docs, DocsLink } from "../common/docs.js";
import { simpleName, splitList } from "../common/format.js";
import { html } from "../common/html.js";
import { Icon } from "../common/icons.js";
import { Panel, Select } from "../common/layout.js";
import { useState } from "../vendor/hooks.js";
import { Fields } from "./field.js";

/** @param {Draft} draft */
const aliasesOf = (draft) => splitList(draft.valueOf("transforms"));

/**
 * Returns the alias of the transform that a setting belongs to. An alias may contain dots.
 * @param {Draft} draft
 * @param {string} key
 */
export const transformOf = (draft, key) =>
  aliasesOf(draft)
    .filter((alias) => key.startsWith(`transforms.${alias}.`))
    .sort((a, b) => b.length - a.length)
    .at(0);

/**
 * Appends a transform. Its alias comes from its class: Cast$Value becomes cast, then cast2.
 * @param {Draft} draft
 * @param {string} className
 */
function addTransform(draft, className) {
  const aliases = aliasesOf(draft);
  const base = simpleName(className)
    .replace(/\$.*/, "")
    .replace(/^./, (first) => first.toLowerCase());
  let alias = base;
  for (let number = 2; aliases.includes(alias); number++) alias = base + number;
  draft.assign({ transforms: [...aliases, alias].join(","), [`transforms.${alias}.type`]: className });
}

/**
 * @param {Draft} draft
 * @param {string} alias
 */
function removeTransform(draft, alias) {
  const keys = [...Object.keys(draft.config), ...draft.touched].filter(
    (key) => transformOf(draft, key) === alias,
  );
  const others = aliasesOf(draft).filter((other) => other !== alias);
  draft.assign({ ...Object.fromEntries(keys.map((key) => [key, ""])), transforms: others.join(",") });
}

/** @param {{ draft: Draft, alias: string, index: number, settings: Setting[] }} props */
function TransformStep({ draft, alias, index, settings }) {
  const aliases = aliasesOf(draft);
  /** @param {number} to */
  const moveTo = (to) =>
    draft.assign({ transforms: aliases.with(index, aliases[to]).with(to, alias).join(",") });
  /** @type {(label: string, icon: string, onClick: () => void, disabled?: boolean) => unknown} */
  const button = (label, icon, onClick, disabled) => html`
    <button class="icon-button" aria-label=${label} title=${label} disabled=${disabled} onClick=${onClick}>
      <${Icon} name=${icon} />
    </button>
  `;
  return html`
    <li class="transform">
      <div class="transform-header">
        <span class="count" data-count=${index + 1}></span>
        <h3>${alias} <span class="muted">${simpleName(draft.valueOf(`transforms.${alias}.type`))}</span></h3>
        ${button(`Move ${alias} up`, "up", () => moveTo(index - 1), index === 0)}
        ${button(`Move ${alias} down`, "down", () => moveTo(index + 1), index === aliases.length - 1)}
        ${button(`Remove ${alias}`, "trash", () => removeTransform(draft, alias))}
      </div>
      <${Fields} settings=${settings} draft=${draft} />
    </li>
  `;
}

/**
 * Lists transforms by their simple names. If two share a name, the one that is not Kafka's shows its package.
 * @param {Plugin[]} transforms
 */
function transformOptions(transforms) {
  const byName = Map.groupBy(transforms, (transform) => simpleName(transform.class));
  const options = [...byName].flatMap(([name, same]) =>
    same.map(({ class: className }) => {
      const plain = same.length === 1 || className.startsWith("org.apache.kafka.");
      return [className, plain ? name : `${name} (${className.slice(0, -name.length - 1)})`];
    }),
  );
  return options.sort(([, a], [, b]) => compareNames(a, b));
}

/** @param {{ draft: Draft, settings: Setting[] }} props */
export function TransformsSection({ draft, settings }) {
  /** @type {Resource<Plugin[]>} */
  const { data: plugins = [] } = useResource("plugins");
  const [chosen, setChosen] = useState("");
  const available = plugins.filter(({ type }) => type === "transformation");
  const options = [["", "Choose a transform…"], ...transformOptions(available)];
  const description = available.find((plugin) => plugin.class === chosen)?.description;
  const add = () => {
    addTransform(draft, chosen);
    setChosen("");
  };
  /** @type {(alias: string, index: number) => unknown} */
  const renderStep = (alias, index) => {
    const own = settings.filter(({ definition }) => transformOf(draft, definition.name) === alias);
    return html`<${TransformStep} key=${alias} draft=${draft} alias=${alias} index=${index} settings=${own} />`;
  };
  return html`
    <${Panel} title="Transforms" aside=${html`<${DocsLink} page=${docs.transforms}>About transforms<//>`}>
      <ol class="transforms">${aliasesOf(draft).map(renderStep)}</ol>
      <div class="panel-text">
        <p class="muted">${description || "Transforms change, route or drop each record, in this order."}</p>
        <div class="buttons">
          <${Select} label="Transform" value=${chosen} options=${options} onChange=${setChosen} />
          <button disabled=${!chosen} onClick=${add}><${Icon} name="plus" />Add transform</button>
        </div>
      </div>
    <//>
  `;
}
