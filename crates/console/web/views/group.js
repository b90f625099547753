// A group: its lag in time and in records, its partitions, its members and its rebalances.

import { deleteGroupButton } from "../changes/groups.js";
import { resetOffsetsButton, skipColumns } from "../changes/offsets.js";
import { badge, tag } from "../components/badge.js";
import { brokerLink } from "../components/broker.js";
import { chart, meter } from "../components/chart.js";
import {
  LAG_COLUMNS,
  forecastBadge,
  groupName,
  lagAge,
  lagRecords,
  stateBadge,
} from "../components/group.js";
import { card, empty, notice, pageHeader, stats } from "../components/layout.js";
import { live } from "../components/live.js";
import { QUEUE_PARTITIONS, queueFigures } from "../components/queue.js";
import { REBALANCES, causeLabel } from "../components/rebalances.js";
import { pagedTable } from "../components/table.js";
import { offsetLink, topicLink } from "../components/topic.js";
import { topologyCard } from "../components/topology.js";
import { get, url } from "../lib/api.js";
import { localPath } from "../lib/base.js";
import { h, text } from "../lib/dom.js";
import { UNKNOWN, count, duration } from "../lib/format.js";

/** @import { Forecast, Lag, Progress } from "../components/group.js" */
/** @import { List, TableSpec } from "../components/table.js" */
/**
 * @typedef {Progress & import("../components/queue.js").Counts & {
 *   type: string | null,
 *   assignor: string | null,
 *   coordinator: number | null,
 *   memberCount: number | null,
 *   hasHistory: boolean,
 *   lastRebalance: import("../components/rebalances.js").Rebalance | null,
 *   isReadDenied: boolean,
 *   topology: import("../components/topology.js").Drawing[],
 *   curve: { timeMs: number, records: number | null, ageMs: number | null }[],
 * }} Group
 */
/**
 * @typedef {object} Partition
 * @property {string} topic
 * @property {number} partition
 * @property {string | null} committedOffset
 * @property {string | null} startOffset
 * @property {string | null} endOffset
 * @property {Lag | null} lag
 * @property {Forecast | null} forecast
 * @property {string | null} memberId
 * @property {string | null} clientId
 */
/**
 * @typedef {object} Member
 * @property {string} memberId
 * @property {string | null} instanceId
 * @property {string} clientId
 * @property {string} host
 * @property {number | null} partitionCount
 * @property {Lag | null} lag
 */

/** @type {TableSpec<Partition>} */
const PARTITIONS = {
  label: "Partitions",
  key: (row) => `${row.topic} ${row.partition}`,
  columns: [
    { label: "Topic", sort: "topic", wrap: true, cell: (row) => topicLink(row.topic) },
    { label: "Partition", cell: (row) => [row.partition, " ", partitionProblem(row)] },
    {
      label: "Client",
      sort: "client",
      wrap: true,
      cell: ({ memberId, clientId }) => {
        if (!memberId) return UNKNOWN;
        const name = h("summary", null, text(clientId || memberId));
        return h("details", null, name, h("code", null, text(memberId)));
      },
    },
    {
      label: "Committed offset",
      numeric: true,
      cell: (row) => offsetLink(row, row.committedOffset),
    },
    { label: "End offset", numeric: true, cell: (row) => count(row.endOffset) },
    ...LAG_COLUMNS,
  ],
};

/** @type {TableSpec<Member>} */
const MEMBERS = {
  label: "Members",
  key: (row) => row.memberId,
  columns: [
    {
      label: "Client",
      sort: "client",
      wrap: true,
      cell: ({ clientId, instanceId }) => [text(clientId), instanceId && tag(text(instanceId))],
    },
    { label: "Host", sort: "host", cell: (row) => text(row.host) },
    { label: "Member id", wrap: true, cell: (row) => h("code", null, text(row.memberId)) },
    { label: "Partitions", numeric: true, cell: (row) => count(row.partitionCount) },
    ...LAG_COLUMNS,
  ],
};

/** @type {import("../lib/router.js").View} */
export default (page) => {
  const id = page.params.get("id") ?? "";
  const tab = localPath(location).split("/")[2] ?? "partitions";
  const tabs = [
    { label: "Lag", href: url("/group", { id }) },
    { label: "Members", href: url("/group/members", { id }) },
    { label: "Rebalances", href: url("/group/rebalances", { id }) },
  ];
  const load = () => get("/api/group", { ...Object.fromEntries(page.params), tab }, page.signal);
  return [
    pageHeader({
      title: groupName(id),
      parent: { label: "Groups", href: "/groups" },
      actions: [resetOffsetsButton(id), deleteGroupButton(id)],
      tabs,
    }),
    live(page, load, (list) => [figures(list.group), content(page, tab, list)]),
  ];
};

/**
 * @param {import("../lib/router.js").Page} page
 * @param {string} tab
 * @param {List<never> & { group: Group }} list
 */
function content(page, tab, list) {
  const { group } = list;
  const isQueue = group.type === "Share";
  if (tab === "members") {
    const none = empty("No members", "Consumers that assign partitions themselves are not listed.");
    // Members of a share group have no lag of their own.
    const columns = isQueue ? MEMBERS.columns.slice(0, -LAG_COLUMNS.length) : MEMBERS.columns;
    return pagedTable(page, { ...MEMBERS, columns, empty: none }, list);
  }
  if (tab === "rebalances") {
    if (isQueue) return empty("No rebalances", "Members of a share group do not wait for others.");
    const none = group.hasHistory
      ? empty("No rebalances", "The history starts again when the group's coordinator moves.")
      : empty("No history", "Apache Kafka writes the causes of rebalances only to its log.");
    return pagedTable(page, { ...REBALANCES, empty: none }, list);
  }
  if (isQueue) {
    const none = empty("No partitions", "A partition is listed once a member has fetched from it.");
    const table = pagedTable(page, { ...QUEUE_PARTITIONS, empty: none }, list);
    return [list.total > 0 && curves(group), table];
  }
  const none = empty("No partitions", "The group has no assignment and no committed offset.");
  const denied =
    "Lag in time needs Read permission on the topic. Without it, markers count as lag.";
  const uncommitted =
    "Partitions without a commit count from their log start. The consumer may have started later.";
  const columns = [
    ...PARTITIONS.columns,
    shareColumn(group),
    ...skipColumns(page.params.get("id") ?? ""),
  ];
  return [
    group.isReadDenied && notice("info", denied),
    group.lag?.hasUncommitted && notice("info", uncommitted),
    list.total > 0 && curves(group),
    pagedTable(page, { ...PARTITIONS, columns, empty: none }, list),
    group.topology.length > 0 && topologyCard(group.topology),
  ];
}

/**
 * Makes a partition that is stuck stand out.
 * @param {Group} group
 */
function shareColumn(group) {
  const cell = (/** @type {Partition} */ { lag }) => {
    const share = Number(lag?.records) / Number(group.lag?.records);
    return Number.isFinite(share) ? meter(share) : UNKNOWN;
  };
  return { label: "Share of lag", numeric: true, cell };
}

/** @param {Group} group */
function figures(group) {
  const { state, type, assignor, coordinator, memberCount, lastRebalance: last } = group;
  const detail = (/** @type {import("../lib/dom.js").Child} */ it) =>
    h("span", { class: "badge" }, it);
  const ago = last && `${duration(Date.now() - last.timeMs)} ago`;
  const cause = last ? causeLabel(last.cause) : UNKNOWN;
  const rebalance = { label: "Last rebalance", value: detail(cause), note: ago };
  return stats([
    { label: "State", value: stateBadge(state) },
    { label: "Forecast", value: forecastBadge(group) },
    {
      label: "Members",
      value: detail(count(memberCount)),
      note: text([type?.toLowerCase(), assignor].filter(Boolean).join(", ")),
    },
    {
      label: "Coordinator",
      value: detail(coordinator === null ? UNKNOWN : brokerLink(coordinator)),
    },
    ...(type === "Share" ? queueFigures(group) : [rebalance]),
  ]);
}

/** @param {Group} group */
function curves({ lag, curve }) {
  const charts = /** @type {const} */ ([
    ["Age of the oldest unread record", lagAge(lag), "ageMs", duration, "duration"],
    ["Unread records", lagRecords(lag), "records", count, "count"],
  ]);
  const cards = charts.map(([label, figure, field, format, unit]) => {
    const plot = chart({ label, format, unit, points: curve.map((it) => [it.timeMs, it[field]]) });
    const aside = h("span", { class: "figure" }, figure);
    return card({ title: label, aside }, h("div", { class: "card-body" }, plot));
  });
  return h("div", { class: "columns" }, cards);
}

/** @param {Partition} partition */
function partitionProblem(partition) {
  const { committedOffset, startOffset, endOffset, lag, forecast, memberId } = partition;
  if (startOffset === null || endOffset === null) return badge("critical", "Unavailable");
  const isFailing = forecast?.kind === "stalled" || forecast?.kind === "fallingBehind";
  const failure = isFailing && memberId !== null && forecastBadge({ state: null, lag, forecast });
  if (committedOffset === null) {
    return failure || (lag?.hasUncommitted && badge("warning", "No commit"));
  }
  const committed = BigInt(committedOffset);
  if (committed < BigInt(startOffset)) return badge("warning", "Offset below the log start");
  if (committed > BigInt(endOffset)) return badge("warning", "Offset beyond the log end");
  if (!lag?.isBehindOpenTransaction) return failure;
  return h("a", { href: "/transactions" }, badge("info", "Open transaction"));
}
