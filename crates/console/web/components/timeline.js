// The last hour of the cluster: the availability of each broker, and the events.

import { h, text } from "../lib/dom.js";
import { duration, time } from "../lib/format.js";
import { icon } from "./icon.js";
import { card, empty } from "./layout.js";

/**
 * @typedef {object} ClusterEvent
 * @property {number} timeMs
 * @property {import("./badge.js").Tone} severity
 * @property {string[]} phrases
 * @property {string[] | null} topics Null if there are too many to name.
 */
/** @typedef {{ node: number, fromMs: number, toMs: number | null }} Outage */
/** @typedef {{ sinceMs: number | null, events: ClusterEvent[], outages: Outage[] }} Timeline */

/** With more brokers, only those with an outage get a lane. */
const LANE_COUNT_MAX = 8;

/** @param {{ timeline: Timeline, nodes: { id: number }[], nowMs: number }} cluster */
export function timelineCard({ timeline: { sinceMs, events, outages }, nodes, nowMs }) {
  const startMs = sinceMs ?? nowMs;
  const lanes = nodes.map(({ id }) => {
    const own = outages.filter((outage) => outage.node === id);
    return (own.length > 0 || nodes.length <= LANE_COUNT_MAX) && lane(id, own, startMs, nowMs);
  });
  const axis = h("div", { class: "lane-axis" }, h("time", null, time(startMs)), "now");
  return card(
    { title: "Timeline", aside: `last ${duration(Math.max(nowMs - startMs, 1000))}` },
    lanes.some(Boolean) && h("div", { class: "card-body lanes" }, lanes, axis),
    h(
      "div",
      { class: "events", key: "events", role: "log", "aria-label": "Events", tabindex: 0 },
      events.length > 0
        ? h("ol", null, events.map(eventItem))
        : empty("Nothing has changed", "Failovers, ISR changes and reassignments appear here."),
    ),
  );
}

/**
 * @param {number} id
 * @param {Outage[]} outages
 * @param {number} startMs
 * @param {number} nowMs
 */
function lane(id, outages, startMs, nowMs) {
  const percent = (/** @type {number} */ ms) => `${(100 * ms) / (nowMs - startMs || 1)}%`;
  const bars = outages.map(({ fromMs, toMs }) => {
    const endMs = toMs ?? nowMs;
    const width = percent(endMs - Math.max(fromMs, startMs));
    const title = `Down from ${time(fromMs)} for ${duration(endMs - fromMs)}`;
    return h("span", { title, style: { right: percent(nowMs - endMs), width } });
  });
  const label = bars.map((bar) => bar.title).join("; ") || "Always up";
  return [
    h("span", null, `Broker ${id}`),
    h("div", { class: "lane", role: "img", "aria-label": label }, bars),
  ];
}

/** @param {ClusterEvent} event */
function eventItem({ timeMs, severity, phrases: [headline, ...consequences], topics }) {
  return h(
    "li",
    { class: severity, key: timeMs },
    icon(severity),
    h("strong", null, headline),
    h("time", null, time(timeMs)),
    consequences.map((phrase) => h("p", null, phrase)),
    h("small", null, topics && text(topics.join(", "))),
  );
}
