// A topic: its figures and its partitions.

import { electLeadersButton, moveReplicasButton, partitionColumns } from "../changes/replicas.js";
import { addPartitionsButton, deleteTopicButton } from "../changes/topics.js";
import { brokerLink } from "../components/broker.js";
import { sparkline } from "../components/chart.js";
import { stats } from "../components/layout.js";
import { live } from "../components/live.js";
import { pagedTable } from "../components/table.js";
import { RECORDS_HINT, SIZE_HINT, healthBadge, topicHeader } from "../components/topic.js";
import { get } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { bytes, count, countOf, rate } from "../lib/format.js";

/**
 * @typedef {object} Partition
 * @property {number} index
 * @property {import("../components/topic.js").Health} health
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
    { label: "State", sort: "health", cell: (row) => healthBadge(row.health) },
    {
      label: "Leader",
      sort: "leader",
      cell: ({ leader }) => (leader === null ? "None" : brokerLink(leader)),
    },
    { label: "Replicas", hint: "The first is the preferred leader", cell: replicaList },
    { label: "Start offset", numeric: true, cell: (row) => count(row.startOffset) },
    { label: "End offset", numeric: true, cell: (row) => count(row.endOffset) },
    {
      label: "Records",
      sort: "records",
      numeric: true,
      hint: RECORDS_HINT,
      cell: (row) => count(row.recordCount),
    },
    {
      label: "Size",
      sort: "size",
      numeric: true,
      hint: SIZE_HINT,
      cell: (row) => bytes(row.sizeBytes),
    },
  ],
};

/** @type {import("../lib/router.js").View} */
export default (page) => {
  const topic = page.params.get("topic") ?? "";
  const actions = [
    addPartitionsButton(topic),
    moveReplicasButton({ topic }),
    electLeadersButton(topic),
    deleteTopicButton(topic),
  ];
  const spec = { ...PARTITIONS, columns: [...PARTITIONS.columns, ...partitionColumns(topic)] };
  const load = () => get("/api/topic", page.params, page.signal);
  return [
    topicHeader(topic, actions),
    live(page, load, (list) => [figures(list.topic), pagedTable(page, spec, list)]),
  ];
};

/** @param {import("../components/topic.js").Topic} topic */
function figures({ partitionCount, replicationFactor, recordCount, sizeBytes, rates }) {
  const note = `× ${countOf(replicationFactor, "replica")}`;
  return stats([
    { label: "Partitions", value: count(partitionCount), note },
    { label: "Records", value: count(recordCount) },
    { label: "Size", value: bytes(sizeBytes) },
    { label: "Records/s", value: [rate(rates.at(-1)), sparkline(rates)] },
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
