// A topic: its figures and its partitions.

import { electLeadersButton, moveReplicasButton, partitionColumns } from "../changes/replicas.js";
import { addPartitionsButton, deleteTopicButton, emptyTopicButton } from "../changes/topics.js";
import { brokerLink } from "../components/broker.js";
import { stats } from "../components/layout.js";
import { live } from "../components/live.js";
import { pagedTable } from "../components/table.js";
import { VOLUME_COLUMNS, healthBadge, recordRate, topicHeader } from "../components/topic.js";
import { get, url } from "../lib/api.js";
import { h, patch } from "../lib/dom.js";
import { bytes, count, countOf } from "../lib/format.js";

/** @import { Health, Topic } from "../components/topic.js" */

/**
 * @typedef {object} Partition
 * @property {number} index
 * @property {Health} health
 * @property {number | null} leader
 * @property {number[]} replicas
 * @property {number[]} isr
 * @property {string | null} startOffset
 * @property {string | null} endOffset
 * @property {string | null} recordCount
 * @property {number | null} sizeBytes
 */

/** @type {import("../components/table.js").TableSpec<Partition>} */
const PARTITIONS = {
  label: "Partitions",
  key: (row) => row.index,
  columns: [
    { label: "Partition", sort: "index", cell: (row) => row.index },
    {
      label: "State",
      sort: "health",
      cell: ({ health, isr, replicas }) =>
        healthBadge({ health, isSettled: isr.length === replicas.length }),
    },
    {
      label: "Leader",
      sort: "leader",
      cell: ({ leader }) => (leader === null ? "None" : brokerLink(leader)),
    },
    { label: "Replicas", hint: "The first is the preferred leader", cell: replicaList },
    { label: "Start offset", numeric: true, cell: (row) => count(row.startOffset) },
    { label: "End offset", numeric: true, cell: (row) => count(row.endOffset) },
    ...VOLUME_COLUMNS,
  ],
};

/** @type {import("../lib/router.js").View} */
export default (page) => {
  const topic = page.params.get("topic") ?? "";
  const actions = h("div", { class: "actions" });
  const spec = { ...PARTITIONS, columns: [...PARTITIONS.columns, ...partitionColumns(topic)] };
  const load = () => get("/api/topic", page.params, page.signal);
  const content = live(page, load, (list) => {
    patch(actions, buttons(list.topic));
    return [figures(list.topic), pagedTable(page, spec, list)];
  });
  return [topicHeader(topic, actions), content];
};

/** @param {Topic} topic */
function buttons({ name, isInternal, partitionCount }) {
  return [
    !isInternal && addPartitionsButton(name, partitionCount),
    moveReplicasButton({ topic: name }),
    electLeadersButton(name),
    !isInternal && emptyTopicButton(name),
    !isInternal && deleteTopicButton(name),
  ];
}

/** @param {Topic} topic */
function figures(topic) {
  const { name, partitionCount, replicationFactor, recordCount, sizeBytes, remoteBytes } = topic;
  const map = { href: url("/map", { topic: name }), title: "Show the replica map" };
  const note = h("a", map, `× ${countOf(replicationFactor, "replica")}`);
  return stats([
    { label: "Partitions", value: count(partitionCount), note },
    { label: "Records", value: count(recordCount) },
    ...(remoteBytes == null
      ? [{ label: "Size", value: bytes(sizeBytes) }]
      : [
          { label: "Size in the tier", value: bytes(remoteBytes) },
          { label: "Size on the leaders", value: bytes(sizeBytes) },
        ]),
    { label: "Records/s", value: recordRate(topic) },
  ]);
}

/** @param {Partition} partition */
function replicaList({ replicas, isr }) {
  return replicas.map((id) => [
    isr.includes(id)
      ? h("span", { class: "broker-id" }, id)
      : h(
          "span",
          { class: "broker-id warning", title: "Out of sync" },
          id,
          h("span", { class: "visually-hidden" }, " is out of sync"),
        ),
    " ",
  ]);
}
