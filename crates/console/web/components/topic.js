// The parts that the views of topics share.

import { url } from "../lib/api.js";
import { h, plain, text } from "../lib/dom.js";
import { bytes, count, rate } from "../lib/format.js";
import { session } from "../lib/session.js";
import { badge } from "./badge.js";
import { sparkline } from "./chart.js";
import { pageHeader } from "./layout.js";

const HEALTH = /** @type {const} */ ({
  offline: ["critical", "Offline"],
  underMinIsr: ["critical", "Below min ISR"],
  underReplicated: ["warning", "Under-replicated"],
  inSync: ["ok", "In sync"],
});

/** @typedef {keyof typeof HEALTH} Health */

/**
 * @typedef {object} Topic
 * @property {string} name
 * @property {boolean} isInternal
 * @property {string | null} content What the platform or a Streams application keeps in it.
 * @property {Health} health
 * @property {number} partitionCount
 * @property {number} replicationFactor
 * @property {string | null} recordCount
 * @property {number | null} sizeBytes
 * @property {number | null} [remoteBytes] The size in the object store.
 * @property {(number | null)[]} rates
 */

/** @type {import("./table.js").Column<Pick<Topic, "recordCount" | "sizeBytes" | "remoteBytes">>[]} */
export const VOLUME_COLUMNS = [
  {
    label: "Records",
    sort: "records",
    numeric: true,
    hint: "End offset minus start offset; includes markers and compacted records",
    cell: (row) => count(row.recordCount),
  },
  {
    label: "Size",
    sort: "size",
    numeric: true,
    hint: "The size on the leaders, without the other replicas",
    cell: ({ sizeBytes, remoteBytes }) => [
      bytes(sizeBytes),
      remoteBytes != null && h("small", { class: "note" }, `${bytes(remoteBytes)} in the tier`),
    ],
  },
];

/**
 * @param {string} topic
 * @param {import("../lib/dom.js").Child} [actions]
 */
export function topicHeader(topic, actions) {
  const tabs = [
    ["Partitions", "/topic"],
    ...(session.canReadRecords ? [["Records", "/topic/records"]] : []),
    ["Groups", "/topic/groups"],
    ["Configuration", "/topic/config"],
  ];
  return pageHeader({
    title: text(topic),
    parent: { label: "Topics", href: "/topics" },
    actions,
    tabs: tabs.map(([label, path]) => ({ label, href: url(path, { topic }) })),
  });
}

/** @param {string} topic */
export function topicLink(topic) {
  // A long name wraps between its words.
  const words = plain(topic).split(/(?<=[^._][._])/);
  const name = words.map((word, index) => [index > 0 && h("wbr"), word]);
  return h("a", { href: url("/topic", { topic }) }, name);
}

/**
 * An offset, as a link to the records from there on.
 * @param {{ topic: string, partition: number }} place
 * @param {string | null} offset
 */
export function offsetLink({ topic, partition }, offset) {
  if (offset === null || !session.canReadRecords) return count(offset);
  const href = url("/topic/records", { topic, partition, start: "offset", offset });
  return h("a", { href, title: "Read from this offset" }, count(offset));
}

/** @param {Topic} topic */
export function recordRate({ rates }) {
  return [rate(rates.at(-1)), sparkline(rates)];
}

/** @param {{ health: Health, isSettled?: boolean }} status A reassignment is not settled. */
export function healthBadge({ health, isSettled = true }) {
  if (health === "inSync" && !isSettled) return badge("info", "Moving");
  const [tone, label] = HEALTH[health];
  return badge(tone, label);
}
