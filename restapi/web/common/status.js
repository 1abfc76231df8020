// How health and states look. The server decides them.
/** @import { Diagnosis } from "../api/types.js" */
import { html } from "./html.js";

/** @typedef {"bad" | "warn" | "good" | "info" | "idle"} Tone */

/**
 * The health of connectors, worst first, with the states of tasks, nodes and copies, and the kinds of findings.
 * @type {Map<string, Tone>}
 */
const tones = new Map([
  ["FAILED", "bad"],
  ["RESTARTING", "warn"],
  ["UNASSIGNED", "warn"],
  ["STALLED", "warn"],
  ["WAITING", "warn"],
  ["UNKNOWN", "warn"],
  ["SILENT", "warn"],
  ["INCOMPLETE", "bad"],
  ["SKIPPING", "warn"],
  ["FILTERING", "warn"],
  ["STOPPED", "idle"],
  ["PAUSED", "idle"],
  ["STARTING", "info"],
  ["DRAINING", "info"],
  ["THROTTLED", "info"],
  ["RUNNING", "good"],
  ["LOSS", "bad"],
  ["RISK", "warn"],
  ["DIFFERENT", "bad"],
  ["EQUAL", "good"],
]);

const ranks = new Map([...tones.keys()].map((health, rank) => [health, rank]));

/** @param {string} state */
export const toneOf = (state) => tones.get(state.toUpperCase()) ?? "idle";

/**
 * Returns a number that sorts unhealthy connectors first, and the worst of them on top.
 * @param {Diagnosis} diagnosis
 */
export const healthRank = ({ health, healthy }) => (healthy ? ranks.size : 0) + (ranks.get(health) ?? 0);

/** @param {{ state: string }} props */
export function StateBadge({ state, ...attributes }) {
  return html`<span class="state ${toneOf(state)}" ...${attributes}>${state}</span>`;
}

/** @param {{ diagnosis: Diagnosis }} props */
export function HealthBadge({ diagnosis }) {
  return html`<${StateBadge} state=${diagnosis.health} data-health />`;
}
