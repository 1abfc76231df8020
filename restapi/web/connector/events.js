/** @import { Connector, ConnectorEvent } from "../api/types.js" */
/** @import { Resource } from "../api/resource.js" */
/** @import { Column } from "../common/table.js" */
import { useResource } from "../api/resource.js";
import { connectorPath } from "../api/rest.js";
import { useApp } from "../api/state.js";
import { html } from "../common/html.js";
import { Loading, Panel, TimeAgo } from "../common/layout.js";
import { StateBadge } from "../common/status.js";
import { Table } from "../common/table.js";

/**
 * The last changes of state, moves and requests of a connector.
 * @param {{ connector: Connector }} props
 */
export function EventsTab({ connector: { name } }) {
  const { nodeOf } = useApp();
  /** @type {Resource<ConnectorEvent[]>} */
  const { data: events, error } = useResource(`${connectorPath(name)}/events`, { follows: name });
  if (!events || error) return html`<${Loading} error=${error} />`;

  /** @type {Column<ConnectorEvent>[]} */
  const columns = [
    { title: "When", cell: ({ at }) => html`<${TimeAgo} time=${at} />` },
    { title: "Task", cell: ({ task }) => task },
    // States are upper case. Requests and moves are lower case.
    {
      title: "Event",
      cell: ({ what }) => (/[A-Z]/.test(what) ? html`<${StateBadge} state=${what} />` : what),
    },
    {
      title: "Node or user",
      cell: (event) => event.user || event.from || event.node || nodeOf(event.worker_id),
    },
    { title: "Detail", class: "wide", cell: ({ text }) => text },
  ];
  return html`<${Panel}><${Table} columns=${columns} rows=${events} empty="No events are known" /><//>`;
}
