// The balancer: its orders, its current and past moves, and a preview of the next plan.

import { changeButton } from "../changes/review.js";
import { commandBox } from "../components/command.js";
import { button } from "../components/form.js";
import { card, empty, failure, loading, notice, pageHeader, stats } from "../components/layout.js";
import { live } from "../components/live.js";
import { table } from "../components/table.js";
import { topicLink } from "../components/topic.js";
import { get } from "../lib/api.js";
import { h, patch, text } from "../lib/dom.js";
import { bytes, count, countOf, dateTime, sentence } from "../lib/format.js";

/** @import { Column, TableSpec } from "../components/table.js" */
/**
 * @typedef {{ topic: string, partition: number, from: number[], to: number[], purpose: string }} Move
 * @typedef {Move & { bytes: number }} PlannedMove
 * @typedef {Move & { copiedBytes: number }} CurrentMove
 * @typedef {Move & { endedMs: number, failure: string | null }} PastMove
 * @typedef {{ task: string, isComplete: boolean, problems: string[] }} Order
 * @typedef {{ id: number, replicas: number[], leaders: number[], bytes: number[] }} Broker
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

/**
 * @typedef {object} Plan
 * @property {Broker[]} brokers Each figure has its value before and after the moves.
 * @property {PlannedMove[]} moves The first moves.
 * @property {number} moveCount
 * @property {number} bytes
 * @property {string[]} shortfalls
 * @property {string} command
 */

/** @type {TableSpec<Broker>} */
const BROKERS = {
  label: "Brokers before and after",
  key: (row) => row.id,
  columns: [
    { label: "Broker", cell: (row) => row.id },
    { label: "Replicas", numeric: true, cell: (row) => change(row.replicas, count) },
    { label: "Leaders", numeric: true, cell: (row) => change(row.leaders, count) },
    { label: "Data", numeric: true, cell: (row) => change(row.bytes, bytes) },
  ],
};

/** @type {import("../lib/router.js").View} */
export default (page) => {
  const preview = h("div", { class: "stack" });
  const plan = () => {
    patch(preview, loading());
    get("/api/balancer/plan", new URLSearchParams(), page.signal).then(
      (planned) => patch(preview, renderPlan(planned)),
      (error) => page.signal.aborted || patch(preview, failure(error)),
    );
  };
  return [
    pageHeader({
      title: "Balancer",
      parent: { label: "Replica map", href: "/map" },
      actions: [
        button("Preview a plan", plan),
        changeButton("Pause", () => ({ request: () => ({ kind: "pauseBalancer" }) })),
        changeButton("Resume", () => ({ request: () => ({ kind: "resumeBalancer" }) })),
      ],
    }),
    preview,
    live(page, () => get("/api/balancer", page.params, page.signal), renderStatus),
  ];
};

/** @param {Plan} plan */
function renderPlan({ brokers, moves, moveCount, bytes: size, shortfalls, command }) {
  const aside = `${countOf(moveCount, "move")}, ${bytes(size)} to copy`;
  /** @type {Column<PlannedMove>[]} */
  const columns = [{ label: "Copies", numeric: true, cell: (row) => bytes(row.bytes) }];
  return [
    card({ title: "Plan", aside }, table(BROKERS, brokers)),
    shortfalls.map((shortfall) => notice("info", text(shortfall))),
    moveCount > 0 && [movesCard("Planned moves", moves, columns), commandBox(command)],
    moveCount > moves.length && h("p", null, `And ${count(moveCount - moves.length)} more.`),
  ];
}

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
      notice(problems.length > 0 ? "warning" : "info", text([`Order: ${task}.`, ...problems].join(" "))),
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

/**
 * @param {number[]} values
 * @param {(value: number) => string} format
 */
function change(values, format) {
  return [...new Set(values.map((value) => format(value)))].join(" → ");
}
