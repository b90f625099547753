// The parts of a share group's page: its backlog, and the windows of its partitions.

import { h, plain, text } from "../lib/dom.js";
import { count } from "../lib/format.js";
import { badge } from "./badge.js";
import { lagAge, lagRecords } from "./group.js";
import { offsetLink, topicLink } from "./topic.js";

/** @typedef {Record<"inFlight" | "redeliveries" | "deadLetters", string | null>} Counts */
/**
 * @typedef {object} QueuePartition
 * @property {string} topic
 * @property {number} partition
 * @property {string | null} committedOffset The start offset of the window.
 * @property {import("./group.js").Lag | null} lag
 * @property {string | null} clientId
 * @property {Counts & { blockingOffset: string | null, blockingMemberId: string | null } | null} window
 */

const SINCE = "Since the leader began to serve the group";
const COUNTS = /** @type {const} */ ([
  ["In flight", "inFlight", "Records that members hold"],
  ["Redeliveries", "redeliveries", SINCE],
  ["Dead letters", "deadLetters", SINCE],
]);

/** @type {import("./table.js").TableSpec<QueuePartition>} */
export const QUEUE_PARTITIONS = {
  label: "Partitions",
  key: (row) => `${row.topic} ${row.partition}`,
  columns: [
    { label: "Topic", sort: "topic", wrap: true, cell: (row) => topicLink(row.topic) },
    { label: "Partition", wrap: true, cell: (row) => [row.partition, " ", blocker(row)] },
    { label: "Start offset", numeric: true, cell: (row) => offsetLink(row, row.committedOffset) },
    { label: "Oldest unfinished", sort: "age", numeric: true, cell: (row) => lagAge(row.lag) },
    { label: "Backlog", sort: "lag", numeric: true, cell: (row) => lagRecords(row.lag) },
    ...COUNTS.map(([label, field, hint]) => ({
      label,
      hint,
      numeric: true,
      cell: (/** @type {QueuePartition} */ row) => count(row.window?.[field]),
    })),
  ],
};

/** @param {Counts} group */
export function queueFigures(group) {
  return COUNTS.map(([label, field]) => ({ label, value: count(group[field]) }));
}

/** @param {QueuePartition} row */
function blocker(row) {
  if (!row.window?.blockingOffset) return null;
  const { blockingOffset, blockingMemberId: id } = row.window;
  const holder = id && h("span", { title: plain(id) }, ", held by ", text(row.clientId || id));
  return [badge("critical", "Blocked"), " by offset ", offsetLink(row, blockingOffset), holder];
}
