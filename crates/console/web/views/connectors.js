// The list of connectors, failed ones first.

import { createConnectorButton } from "../changes/connectors.js";
import { commandBox } from "../components/command.js";
import { connectorBadge, connectorLink, taskSummary } from "../components/connector.js";
import { card, empty, pageHeader } from "../components/layout.js";
import { filterBox, liveTable } from "../components/table.js";
import { h, text } from "../lib/dom.js";
import { UNKNOWN } from "../lib/format.js";
import { session } from "../lib/session.js";

/** @import { Connector } from "../components/connector.js" */

/** @type {import("../components/table.js").TableSpec<Connector>} */
const CONNECTORS = {
  label: "Connectors",
  key: (row) => row.name,
  columns: [
    { label: "Connector", sort: "name", wrap: true, cell: connectorLink },
    { label: "State", sort: "state", cell: connectorBadge },
    { label: "Tasks", cell: taskSummary },
    { label: "Type", cell: (row) => text(row.kind) },
    { label: "Class", cell: (row) => text(row.class?.split(".").at(-1) ?? UNKNOWN) },
    { label: "Topics", wrap: true, cell: (row) => text(row.topics ?? UNKNOWN) },
  ],
};

/** @type {import("../lib/router.js").View} */
export default (page) => {
  if (!session.hasConnect) {
    return [
      pageHeader({ title: "Connectors" }),
      card({}, empty("No Connect cluster", "Start a console with the URL of a Connect worker.")),
      commandBox(
        `klamm console ${session.connectionOptions} --port 0 --connect http://127.0.0.1:8083`,
      ),
    ];
  }
  const none = () =>
    empty("No connectors", "Create one with ", h("code", null, "klamm connectors apply"), ".");
  return [
    pageHeader({
      title: "Connectors",
      actions: [filterBox(page, "Filter connectors"), createConnectorButton()],
    }),
    liveTable(page, "/api/connectors", CONNECTORS, none),
  ];
};
