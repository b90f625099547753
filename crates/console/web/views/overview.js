// The first screen: problems with their next steps, then nodes, the quorum, rates and disks.

import { badge, tag } from "../components/badge.js";
import { brokerBadge, brokerLink, brokersUp, diskCard } from "../components/broker.js";
import { chart } from "../components/chart.js";
import { commandBox } from "../components/command.js";
import { failedConnectors } from "../components/connector.js";
import { findingList } from "../components/findings.js";
import { groupLink } from "../components/group.js";
import { card, empty, notice, pageHeader, stats } from "../components/layout.js";
import { live } from "../components/live.js";
import { table } from "../components/table.js";
import { get } from "../lib/api.js";
import { h, text, withCommas } from "../lib/dom.js";
import { UNKNOWN, bytes, count, countOf, rate, sentence } from "../lib/format.js";
import { session } from "../lib/session.js";

/** @import { Broker } from "../components/broker.js" */
/** @import { Finding } from "../components/findings.js" */
/** @import { TableSpec } from "../components/table.js" */

/**
 * @typedef {object} Overview
 * @property {string} clusterId
 * @property {boolean} isStale
 * @property {Finding[]} findings
 * @property {string[]} stalledGroups The first few ids.
 * @property {number} stalledGroupCount
 * @property {Broker[]} brokers
 * @property {{ epoch: number, members: Member[] } | { error: string }} quorum
 * @property {number} topicCount
 * @property {number} partitionCount
 * @property {Sample[]} rates
 * @property {string} command
 * @property {TierUsage} [tieredStorage] Only if a broker has tiered storage.
 */

/**
 * @typedef {object} TierUsage
 * @property {number} partitionCount
 * @property {number} localBytes
 * @property {number} remoteBytes
 * @property {number} uploadLagBytes
 * @property {number} uploadLagSegmentCount
 */

/** @typedef {{ id: number, role: string, isDown: boolean, lag: string | null }} Member */
/** @typedef {"recordsPerSecond" | "bytesPerSecond"} Figure */
/** @typedef {{ lacksRecords: boolean, lacksBytes: boolean }} Gaps */
/** @typedef {{ timeMs: number } & Gaps & Record<Figure, number | null>} Sample */

/** @type {TableSpec<Broker>} */
const BROKERS = {
  label: "Brokers",
  key: (row) => row.id,
  columns: [
    { label: "Broker", cell: (row) => [brokerLink(row.id), row.rack && tag(text(row.rack))] },
    { label: "State", cell: brokerBadge },
    { label: "Address", cell: (row) => text(row.address ?? UNKNOWN) },
    { label: "Leaders", numeric: true, cell: (row) => count(row.leaderCount) },
    {
      label: "In sync",
      numeric: true,
      hint: "The broker's replicas that are in the ISR",
      cell: (row) =>
        `${count(row.replicaCount - row.outOfSyncCount)} of ${count(row.replicaCount)}`,
    },
  ],
};

/** @type {TableSpec<Member>} */
const QUORUM = {
  label: "Controller quorum",
  key: (row) => row.id,
  keepsColumns: true,
  columns: [
    { label: "Node", cell: (row) => row.id },
    { label: "Role", cell: (row) => row.role },
    { label: "State", cell: (row) => (row.isDown ? badge("critical", "Down") : badge("ok", "Up")) },
    {
      label: "Lag",
      numeric: true,
      hint: "Records behind the leader",
      cell: (row) => count(row.lag),
    },
  ],
};

/** @type {import("../lib/router.js").View} */
export default (page) => {
  const changes = new EventTarget();
  let hasOtherProblem = false;
  const report = (/** @type {boolean} */ hasProblem) => {
    hasOtherProblem = hasProblem;
    changes.dispatchEvent(new Event("change"));
  };
  const load = () => get("/api/overview", {}, page.signal);
  return [
    pageHeader({ title: "Overview" }),
    session.hasConnect && failedConnectors(page, report),
    live(page, load, (overview) => render(overview, hasOtherProblem), changes),
  ];
};

/**
 * @param {Overview} overview
 * @param {boolean} hasOtherProblem Whether connectors have failed, or could not be checked.
 */
function render(overview, hasOtherProblem) {
  const { brokers, rates } = overview;
  return [
    findingList(overview, hasOtherProblem),
    stalledNotice(overview),
    figures(overview),
    h(
      "div",
      { class: "columns wide-first" },
      card(
        { title: "Brokers", aside: text(`Cluster ${overview.clusterId}`) },
        table(BROKERS, brokers),
      ),
      quorumCard(overview),
    ),
    h(
      "div",
      { class: "columns" },
      rateCard("Records in", rates, "recordsPerSecond", rate),
      rateCard("Bytes in", rates, "bytesPerSecond", bytes),
    ),
    diskCard(brokers),
    commandBox(overview.command),
  ];
}

/** @param {Overview} overview */
function stalledNotice({ stalledGroups, stalledGroupCount }) {
  if (stalledGroupCount === 0) return null;
  const links = withCommas(stalledGroups.map(groupLink));
  const restCount = stalledGroupCount - stalledGroups.length;
  const rest = restCount > 0 && [" and ", h("a", { href: "/groups" }, `${count(restCount)} more`)];
  return notice(
    "warning",
    h("p", null, h("strong", null, "Stalled groups: "), links, rest),
    h("p", null, "They have members, but a partition with lag has had no commit for a minute."),
  );
}

/** @param {Overview} overview */
function figures({ brokers, topicCount, partitionCount, tieredStorage }) {
  const disks = brokers.flatMap((broker) => broker.disks ?? []);
  const stored = disks.length > 0 ? disks.reduce((sum, disk) => sum + disk.logBytes, 0) : null;
  const isComplete = brokers.every((broker) => broker.disks?.every((disk) => !disk.isOffline));
  return stats([
    brokersUp(brokers),
    { label: "Topics", value: count(topicCount) },
    { label: "Partitions", value: count(partitionCount) },
    { label: "Stored", value: bytes(stored), note: isComplete ? "all replicas" : "incomplete" },
    ...(tieredStorage ? tierFigures(tieredStorage) : []),
  ]);
}

/** @param {TierUsage} usage */
function tierFigures(usage) {
  const partitions = countOf(usage.partitionCount, "partition");
  const segments = countOf(usage.uploadLagSegmentCount, "segment");
  return [
    { label: "Tiered, local", value: bytes(usage.localBytes), note: "leaders only" },
    { label: "Tiered, remote", value: bytes(usage.remoteBytes), note: partitions },
    { label: "Upload lag", value: bytes(usage.uploadLagBytes), note: segments },
  ];
}

/** @param {Overview} overview */
function quorumCard({ quorum }) {
  const title = QUORUM.label;
  return "error" in quorum
    ? card({ title }, empty("No data", text(sentence(quorum.error))))
    : card({ title, aside: `Epoch ${quorum.epoch}` }, table(QUORUM, quorum.members));
}

/**
 * @param {string} label
 * @param {Sample[]} samples
 * @param {Figure} figure
 * @param {(value: number) => string} formatAmount
 */
function rateCard(label, samples, figure, formatAmount) {
  const format = (/** @type {number} */ value) => `${formatAmount(value)}/s`;
  const latest = samples.at(-1)?.[figure];
  const gap = figure === "bytesPerSecond" ? "lacksBytes" : "lacksRecords";
  const bound = samples.at(-1)?.[gap] ? "≥ " : "";
  const aside = h("span", { class: "figure" }, latest == null ? UNKNOWN : bound + format(latest));
  /** @type {import("../components/chart.js").Point[]} */
  const points = samples.map((it) => [it.timeMs, it[gap] ? null : it[figure]]);
  const unit = figure === "bytesPerSecond" ? "bytes" : "count";
  const plot = chart({ label, format, unit, points });
  return card({ title: label, aside }, h("div", { class: "card-body" }, plot));
}
