// The balancer: its orders, and its current and past moves.

import { changeButton } from "../changes/review.js";
import { commandBox } from "../components/command.js";
import { card, empty, notice, pageHeader, stats } from "../components/layout.js";
import { live } from "../components/live.js";
import { table } from "../components/table.js";
import { topicLink } from "../components/topic.js";
import { get } from "../lib/api.js";
import { text } from "../lib/dom.js";
import { bytes, count, dateTime, sentence } from "../lib/format.js";

/** @import { Column, TableSpec } from "../components/table.js" */
/**
 * @typedef {{ topic: string, partition: number, from: number[], to: number[], purpose: string }} Move
 * @typedef {Move & { copiedBytes: number }} CurrentMove
 * @typedef {Move & { endedMs: number, failure: string | null }} PastMove
 * @typedef {{ task: string, isComplete: boolean, problems: string[] }} Order
 */

/**
 * @typedef {object} Status
 * @property {"idle" | "working" | "paused"} state
 * @property {number} pendingCount
 * @property {number} pendingBytes
 * @property {Order[]} orders
 * @property {CurrentMove[]} current
 * @property {PastMove[]} past
 * @property {string} command
 */

/** @type {import("../lib/router.js").View} */
export default (page) => {
  return [
    pageHeader({
      title: "Balancer",
      parent: { label: "Replica map", href: "/map" },
      actions: [
        changeButton("Pause", () => ({ request: () => ({ kind: "pauseBalancer" }) })),
        changeButton("Resume", () => ({ request: () => ({ kind: "resumeBalancer" }) })),
      ],
    }),
    live(page, () => get("/api/balancer", page.params, page.signal), renderStatus),
  ];
};

/** @param {Status} status */
function renderStatus({ state, pendingCount, pendingBytes, orders, current, past, command }) {
  /** @type {Column<CurrentMove>[]} */
  const ofCurrent = [{ label: "Copied", numeric: true, cell: (row) => bytes(row.copiedBytes) }];
  /** @type {Column<PastMove>[]} */
  const ofPast = [
    { label: "Ended", cell: (row) => dateTime(row.endedMs) },
    { label: "Result", wrap: true, cell: (row) => text(sentence(row.failure ?? "complete")) },
  ];
  const shown = orders.filter((order) => !order.isComplete || order.problems.length > 0);
  return [
    stats([
      { label: "State", value: state },
      { label: "Moves to go", value: count(pendingCount) },
      { label: "Left to copy", value: bytes(pendingBytes) },
    ]),
    shown.map(({ task, problems }) =>
      notice(
        problems.length > 0 ? "warning" : "info",
        text([`Order: ${task}.`, ...problems].join(" ")),
      ),
    ),
    current.length > 0 && movesCard("Current moves", current, ofCurrent),
    movesCard("Past moves", past, ofPast),
    commandBox(command),
  ];
}

/**
 * @template {Move} T
 * @param {string} title
 * @param {T[]} moves
 * @param {Column<T>[]} further
 */
function movesCard(title, moves, further) {
  /** @type {TableSpec<T>} */
  const spec = {
    label: title,
    key: (row) => moves.indexOf(row),
    empty: empty("No moves", "The last 50 moves appear here, each with its reason."),
    columns: [
      { label: "Topic", wrap: true, cell: (row) => topicLink(row.topic) },
      { label: "Partition", numeric: true, cell: (row) => row.partition },
      { label: "From", cell: (row) => row.from.join(", ") },
      { label: "To", cell: (row) => row.to.join(", ") },
      { label: "Reason", wrap: true, cell: (row) => text(row.purpose) },
      ...further,
    ],
  };
  return card({ title }, table(spec, moves));
}
