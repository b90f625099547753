// A broker: its state, its disks and its configuration.

import { configColumns } from "../changes/configs.js";
import { moveReplicasButton } from "../changes/replicas.js";
import { brokerBadge, diskCard } from "../components/broker.js";
import { configTable } from "../components/config-table.js";
import { pageHeader, stats } from "../components/layout.js";
import { live } from "../components/live.js";
import { get } from "../lib/api.js";
import { text } from "../lib/dom.js";
import { count } from "../lib/format.js";

/** @type {import("../lib/router.js").View} */
export default (page) => {
  const id = page.params.get("id") ?? "";
  const load = () => get("/api/overview", {}, page.signal);
  return [
    pageHeader({
      title: ["Broker ", text(id)],
      parent: { label: "Overview", href: "/" },
      actions: moveReplicasButton({ broker: Number(id) }),
    }),
    live(page, load, (overview) => summary(overview, id)),
    configTable(page, "/api/node/config", configColumns({ broker: Number(id) })),
  ];
};

/**
 * @param {import("./overview.js").Overview} overview
 * @param {string} id
 */
function summary({ brokers }, id) {
  const broker = brokers.find((it) => String(it.id) === id);
  if (!broker) return null;
  return [
    stats([
      { label: "State", value: brokerBadge(broker), note: text(broker.address ?? "") },
      { label: "Leaders", value: count(broker.leaderCount) },
      { label: "Replicas", value: count(broker.replicaCount) },
      { label: "Out of sync", value: count(broker.outOfSyncCount) },
    ]),
    diskCard([broker]),
  ];
}
