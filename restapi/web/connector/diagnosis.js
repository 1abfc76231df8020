// Shows the server's diagnosis of a connector: each cause with its cures.
/** @import { Connector, Cure, Reason, Warning } from "../api/types.js" */
/** @import { Runner } from "../common/actions.js" */
import { useApp } from "../api/state.js";
import { docs, DocsLink } from "../common/docs.js";
import { html } from "../common/html.js";
import { Icon } from "../common/icons.js";
import { Notice, TimeAgo } from "../common/layout.js";
import { settingHref } from "../common/router.js";
import { StateBadge, toneOf } from "../common/status.js";
import { CureAction } from "./cures.js";
import { Findings } from "./findings.js";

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

/** @param {{ connector: Connector, warnings: Warning[], runner: Runner }} props */
export function DiagnosisCards({ connector, warnings, runner }) {
  const { health, reasons, summary } = connector.diagnosis;
  // The reason for INCOMPLETE repeats the first finding.
  const others = reasons.filter((reason) => reason.health !== "INCOMPLETE");
  const causes = [...Map.groupBy(others, ({ what }) => what).values()];
  const mayEdit = useApp().may("editor", connector.name);
  /** @param {Warning} warning */
  const renderWarning = ({ setting, message }) => html`
    <${Notice} tone="warn" class="warning">
      ${message} ${mayEdit && setting && html`<a href=${settingHref(connector.name, setting)}>Edit the setting</a>`}
    <//>
  `;
  return html`
    <div class="diagnosis" data-diagnosis>
      ${causes.map((same) => html`<${CauseCard} connector=${connector} reasons=${same} runner=${runner} />`)}
      ${
        reasons.length === 0 &&
        html`<p class="all-clear ${toneOf(health)}"><${Icon} name="check" /><span class="cause">${summary}</span></p>`
      }
      <${Findings} connector=${connector} runner=${runner} />
      ${warnings.filter(({ finding }) => !finding).map(renderWarning)}
    </div>
  `;
}
