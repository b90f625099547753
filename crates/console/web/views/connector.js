// A connector: its tasks, and the stack traces of failures.

import { connectorButtons } from "../changes/connectors.js";
import { commandBox } from "../components/command.js";
import { connectorBadge, stateBadge, taskSummary } from "../components/connector.js";
import { card, empty, pageHeader, stats } from "../components/layout.js";
import { live } from "../components/live.js";
import { table } from "../components/table.js";
import { get } from "../lib/api.js";
import { h, patch, text } from "../lib/dom.js";
import { UNKNOWN } from "../lib/format.js";

/** @import { Connector, Status } from "../components/connector.js" */

/** @type {import("../components/table.js").TableSpec<Status>} */
const TASKS = {
  label: "Tasks",
  key: (row) => row.id,
  keepsColumns: true,
  columns: [
    { label: "Task", cell: (row) => row.id },
    { label: "State", cell: stateBadge },
    { label: "Worker", cell: (row) => text(row.worker ?? UNKNOWN) },
  ],
};

/** @type {import("../lib/router.js").View} */
export default (page) => {
  const name = page.params.get("name") ?? "";
  const actions = h("div", { class: "actions" });
  const load = () => get("/api/connector", { name }, page.signal);
  return [
    pageHeader({
      title: text(name),
      parent: { label: "Connectors", href: "/connectors" },
      actions,
    }),
    live(page, load, (response) => {
      const hadFocus = actions.matches(":focus-within");
      patch(actions, connectorButtons(response.connector));
      // A button such as "Restart failed" disappears when its change succeeds.
      if (hadFocus && !actions.matches(":focus-within")) actions.querySelector("button")?.focus();
      return render(response);
    }),
  ];
};

/** @param {{ connector: Connector, command: string }} response */
function render({ connector, command }) {
  const { status, tasks } = connector;
  return [
    stats([
      { label: "State", value: connectorBadge(connector), note: text(status.worker ?? "") },
      { label: "Tasks", value: taskSummary(connector) },
      {
        label: "Type",
        value: h("span", { class: "badge" }, text(connector.kind)),
        note: text(connector.class ?? ""),
      },
    ]),
    card({ title: "Tasks" }, table({ ...TASKS, empty: empty("No tasks") }, tasks)),
    traceCard("Failure of the connector", status),
    tasks.map((task) => traceCard(`Failure of task ${task.id}`, task)),
    commandBox(command),
  ];
}

/**
 * @param {string} title
 * @param {Status} status
 */
function traceCard(title, { trace }) {
  if (!trace) return null;
  return card({ title }, h("pre", { class: "card-body" }, text(trace, { multiline: true })));
}
