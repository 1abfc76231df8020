// Offers the tables or topics that exist, below the field that names them.
/** @import { Choice } from "../api/types.js" */
/** @import { Draft } from "./draft.js" */
import { messageOf, request } from "../api/rest.js";
import { splitList } from "../common/format.js";
import { html } from "../common/html.js";
import { Loading, SearchField } from "../common/layout.js";
import { useState } from "../vendor/hooks.js";

const shownChoices = 200;

/** @type {Record<string, string | undefined>} */
const nouns = { topic: "a topic", topics: "topics" };

/** @param {string[]} names */
const choicesOf = (names) => names.map((name) => ({ name, value: name }));

/**
 * @param {string} offers
 * @param {string} name
 * @param {Draft} draft
 * @returns {Promise<Choice[]>}
 */
async function fetchChoices(offers, name, draft) {
  if (offers === "tables") return request("POST", "config/tables", { body: draft.config });
  if (offers !== "recommended") return choicesOf(await request("GET", "topics"));
  const { settings } = await draft.check();
  return choicesOf(settings.get(name)?.value?.recommended_values ?? []);
}

/** @param {{ choices: Choice[], name: string, single: boolean, draft: Draft }} props */
function Choices({ choices, name, single, draft }) {
  const [search, setSearch] = useState("");
  const chosen = splitList(draft.valueOf(name));
  /** @param {string} value */
  const toggle = (value) => {
    const others = single ? [] : chosen.filter((other) => other !== value);
    draft.type(name, (chosen.includes(value) ? others : [...others, value]).join(","));
  };
  const matching = choices.filter((choice) => choice.name.toLowerCase().includes(search.toLowerCase()));
  /** @param {Choice} choice */
  const box = ({ name: label, value }) => html`
    <label class="check" key=${value}>
      <input type="checkbox" checked=${chosen.includes(value)} onChange=${() => toggle(value)} />${label}
    </label>
  `;
  return html`
    ${choices.length > 10 && html`<${SearchField} label="Filter the list" value=${search} onChange=${setSearch} />`}
    <div class="choices">${matching.slice(0, shownChoices).map(box)}</div>
    ${matching.length === 0 && html`<small>None were found.</small>`}
    ${matching.length > shownChoices && html`<small>The first ${shownChoices} of ${matching.length}</small>`}
  `;
}

/**
 * It loads its list on request, because listing tables logs in to the database.
 * @param {{ offers: string, name: string, draft: Draft }} props
 */
export function Picker({ offers, name, draft }) {
  const [open, setOpen] = useState(false);
  const [{ choices, error }, setResult] = useState(
    /** @type {{ choices?: Choice[], error?: string }} */ ({}),
  );
  const toggle = async () => {
    if (open && !error) return setOpen(false);
    setOpen(true);
    setResult({});
    try {
      setResult({ choices: await fetchChoices(offers, name, draft) });
    } catch (failure) {
      setResult({ error: messageOf(failure) });
    }
  };
  const list = choices
    ? html`<${Choices} choices=${choices} name=${name} single=${offers === "topic"} draft=${draft} />`
    : html`<${Loading} error=${error} />`;
  return html`
    <div class="picker">
      <button class="small" aria-expanded=${open} onClick=${toggle}>Choose ${nouns[offers] ?? "tables"}</button>
      ${open && list}
    </div>
  `;
}
