// The findings of a connector: its losses and risks, and the dismissals that hide later ones.
/** @import { Connector, Dismissal, Finding } from "../api/types.js" */
/** @import { Action, Runner } from "../common/actions.js" */
import { connectorPath, request } from "../api/rest.js";
import { useApp } from "../api/state.js";
import { ActionButton } from "../common/actions.js";
import { ask } from "../common/dialog.js";
import { docs, DocsLink } from "../common/docs.js";
import { formatNumber } from "../common/format.js";
import { html } from "../common/html.js";
import { Notice, TimeAgo } from "../common/layout.js";
import { StateBadge, toneOf } from "../common/status.js";
import { CureAction } from "./cures.js";

/**
 * @param {string} name
 * @param {{ ids: string[], always?: boolean, undo?: boolean }} body
 */
const send = (name, body) => request("POST", `${connectorPath(name)}/findings/dismiss`, { body });

/**
 * @param {string} name
 * @param {Finding} finding
 * @param {boolean} always
 * @returns {Action}
 */
const dismiss = (name, finding, always) => async () => {
  const question = {
    title: "Dismiss later findings too?",
    body: `${name} will stay healthy when this happens again to ${finding.subject}.`,
    confirm: "Dismiss always",
    danger: true,
  };
  if (always && !(await ask(question))) return;
  await send(name, { ids: [finding.id], always });
  return { text: "Dismissed", tone: "good" };
};

/** @param {{ connector: Connector, finding: Finding, runner: Runner }} props */
function FindingCard({ connector, finding, runner }) {
  const { name } = connector;
  const { kind, code, subject, message, count, offsets, cure, last } = finding;
  const isLoss = kind === "loss";
  /** @type {(label: string, always: boolean) => unknown} */
  const button = (label, always) =>
    html`<${ActionButton} runner=${runner} label=${label} action=${dismiss(name, finding, always)} />`;
  const mayDismiss = useApp().may("operator", name);
  return html`
    <section class="cause-card ${toneOf(kind)}" data-finding=${code}>
      <div class="cause-facts">
        <${StateBadge} state=${kind.toUpperCase()} />
        <code>${code}</code>
        ${isLoss && html`<span>Count ${formatNumber(count)}</span>`}
        ${offsets && html`<span>Offsets ${offsets.first} to ${offsets.last}</span>`}
        ${isLoss && html`<${TimeAgo} time=${last} />`}
        <${DocsLink} page=${docs.troubleshooting}>Troubleshooting<//>
      </div>
      <h2 class="cause">${message.includes(subject) ? message : `${subject}: ${message}`}</h2>
      <ul class="cures" aria-label="Ways to fix it">
        <li>
          <span class="cure">${cure.text}</span>
          <${CureAction} connector=${connector} cure=${cure} runner=${runner} />
          ${mayDismiss && button("Dismiss", false)}
          ${mayDismiss && isLoss && code !== "more_findings" && button("Dismiss always", true)}
        </li>
      </ul>
    </section>
  `;
}

/** @param {{ name: string, dismissal: Dismissal, runner: Runner }} props */
function DismissalNotice({ name, dismissal: { id, code, subject, user }, runner }) {
  /** @type {Action} */
  const undo = async () => {
    await send(name, { ids: [id], undo: true });
    return { text: "Later findings are shown again", tone: "good" };
  };
  const text = `Dismissed${user ? ` by ${user}` : ""}: ${code}${subject ? ` of ${subject}` : ""} `;
  const mayUndo = useApp().may("operator", name);
  return html`
    <${Notice} tone="info">
      ${text}${mayUndo && html`<${ActionButton} runner=${runner} class="small" label="Undo" action=${undo} />`}
    <//>
  `;
}

/** @param {{ connector: Connector, runner: Runner }} props */
export function Findings({ connector, runner }) {
  const { findings = [], dismissals = [] } = connector.diagnosis;
  return [
    ...findings.map(
      (finding) => html`<${FindingCard} connector=${connector} finding=${finding} runner=${runner} />`,
    ),
    ...dismissals.map(
      (dismissal) =>
        html`<${DismissalNotice} name=${connector.name} dismissal=${dismissal} runner=${runner} />`,
    ),
  ];
}
