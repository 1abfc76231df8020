// The events that charts mark: restarts, configuration changes, failures and moves.
/** @import { Mark } from "../api/types.js" */
import { formatClock } from "../common/format.js";
import { html } from "../common/html.js";

/** The name of a kind is also its CSS class. */
const kinds = [
  { name: "change", label: "Configuration change", events: ["created", "changed"] },
  { name: "restart", label: "Restart", events: ["restarted"] },
  { name: "failure", label: "Failure", events: ["failed"] },
];
const otherKind = { name: "other", label: "Move, pause or resume" };

/** @param {Mark} mark */
export const kindOf = (mark) => kinds.find(({ events }) => events.includes(mark.what)) ?? otherKind;

/** @param {Mark} mark */
export function describeMark({ at, what, task, settings, node, user }) {
  const words = [
    task !== undefined && `task ${task}`,
    what,
    settings,
    node && `to ${node}`,
    user && `by ${user}`,
  ];
  return `${formatClock(at * 1000)} ${words.filter(Boolean).join(" ")}`;
}

/** @param {{ marks: Mark[] }} props */
export function MarkLegend({ marks }) {
  return html`
    <ul class="mark-legend">
      ${[...Map.groupBy(marks, kindOf)].map(
        ([kind, same]) => html`
          <li class=${kind.name} title=${same.slice(-10).map(describeMark).join("\n")}>${kind.label}</li>
        `,
      )}
    </ul>
  `;
}
