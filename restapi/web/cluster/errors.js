// The errors of all connectors in the last day, grouped by cause.
/** @import { RecentError } from "../api/types.js" */
/** @import { Resource } from "../api/resource.js" */
/** @import { Column } from "../common/table.js" */
import { useResource } from "../api/resource.js";
import { useApp } from "../api/state.js";
import { latestFirst, sum } from "../common/collections.js";
import { html } from "../common/html.js";
import { ConnectorLink, Empty, Loading, Panel, TimeAgo, ViewHeader } from "../common/layout.js";
import { StateBadge } from "../common/status.js";
import { numberColumn, Table } from "../common/table.js";

/**
 * Merges the errors of one connector that had the same effect.
 * @param {RecentError[]} errors Latest first.
 * @returns {RecentError[]}
 */
function mergeByConnector(errors) {
  const groups = Map.groupBy(errors, ({ then, connector }) => `${then} ${connector}`);
  return [...groups.values()].map((same) => {
    const firsts = same.map(({ first }) => first).sort(latestFirst);
    return { ...same[0], count: sum(same, ({ count }) => count), first: firsts[firsts.length - 1] };
  });
}

/** @param {{ errors: RecentError[] }} props */
function CauseGroups({ errors }) {
  const { connectors } = useApp();
  if (errors.length === 0)
    return html`<${Panel}><${Empty} icon="check" title="No errors in the last day" /><//>`;

  /** @type {Column<RecentError>[]} */
  const columns = [
    { title: "Connector", cell: ({ connector }) => html`<${ConnectorLink} name=${connector} />` },
    {
      title: "Health now",
      cell: ({ connector }) =>
        html`<${StateBadge} state=${connectors.get(connector)?.diagnosis.health ?? "deleted"} />`,
    },
    { title: "Effect", cell: ({ then }) => then },
    numberColumn("Times", ({ count }) => count),
    { title: "First", cell: ({ first }) => html`<${TimeAgo} time=${first} />` },
    { title: "Last", cell: ({ last }) => html`<${TimeAgo} time=${last} />` },
  ];
  const sorted = errors.toSorted((a, b) => latestFirst(a.last, b.last));
  // Causes that differ only in numbers form one group.
  const groups = Map.groupBy(sorted, ({ cause }) => cause.replace(/\d+/g, "0"));
  return [...groups.values()].map(
    (same) => html`
      <${Panel} class="error-group" title=${same[0].cause}>
        <${Table} columns=${columns} rows=${mergeByConnector(same)} />
      <//>
    `,
  );
}

export function ErrorsView() {
  /** @type {Resource<RecentError[]>} */
  const { data: errors, error } = useResource("errors", { seconds: 5, follows: true });
  return html`
    <${ViewHeader} title="Errors" subtitle="The last 24 hours of all connectors, by cause" />
    ${errors && !error ? html`<${CauseGroups} errors=${errors} />` : html`<${Loading} error=${error} />`}
  `;
}
