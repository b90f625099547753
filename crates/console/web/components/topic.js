// The parts that the views of topics share.

import { url } from "../lib/api.js";
import { h, text } from "../lib/dom.js";
import { session } from "../lib/session.js";
import { badge } from "./badge.js";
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
 * @property {Health} health
 * @property {number} partitionCount
 * @property {number} replicationFactor
 * @property {string | null} recordCount
 * @property {number | null} sizeBytes
 * @property {number[]} rates
 */

export const RECORDS_HINT = "End offset minus start offset; includes markers and compacted records";
export const SIZE_HINT = "The size on the leaders, without the other replicas";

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
  return h("a", { href: url("/topic", { topic }) }, text(topic));
}

/** @param {Health} health */
export function healthBadge(health) {
  const [tone, label] = HEALTH[health];
  return badge(tone, label);
}
