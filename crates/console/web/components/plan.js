// The preview of the balancer's plan. The tab keeps the plan until the user closes it, so that the
// plan also appears on the map of a single topic.

import { get } from "../lib/api.js";
import { h, text } from "../lib/dom.js";
import { bytes, count, countOf, time } from "../lib/format.js";
import { commandBox } from "./command.js";
import { button } from "./form.js";
import { card, failure, notice } from "./layout.js";

/** @import { Partition, Topic } from "./replica-grid.js" */
/** @import { Mark } from "./replica.js" */
/**
 * @typedef {object} Move
 * @property {string} topic
 * @property {number} partition
 * @property {number[]} from
 * @property {number[]} to
 * @property {number[]} copiedTo The brokers that get a copy, perhaps in another directory.
 * @property {number | null} leader
 * @property {number | null} newLeader
 * @property {string} purpose
 */
/** @typedef {{ id: number, replicas: number[], leaders: number[], bytes: number[] }} Usage */
/**
 * @typedef {object} Plan
 * @property {Usage[]} brokers Each figure has its value before and after the moves.
 * @property {Move[]} moves The first moves, in order. A partition can move more than once.
 * @property {Record<string, Record<number, number[]>>} topics The numbers of replicas and leaders
 *   that the planner saw, by moved topic and broker.
 * @property {number} moveCount
 * @property {number} bytes
 * @property {string[]} shortfalls
 * @property {string} command
 */
/**
 * @typedef {object} Change The effect of the plan on a row of the grid.
 * @property {{ node: number, mark: Mark }[]} marks
 * @property {string} note
 */
/**
 * @typedef {{ request: AbortController, plan?: Plan, plannedMs?: number, error?: unknown }} Preview
 */

/** @type {Change} */
const OUTDATED = { marks: [], note: "changed since the plan" };

/** Dispatches `change` when the preview opens, receives its plan, or closes. */
export const previewChanges = new EventTarget();
/** @type {Preview | null} */
let preview = null;

export function shownPlan() {
  return preview?.plan;
}

export function previewButton() {
  return button("Preview a plan", open, { id: "preview-plan" });
}

/** @param {Topic[]} topics Those on the map, to recognize a plan that is out of date. */
export function planCard(topics) {
  if (!preview) return null;
  const { plan, plannedMs = 0, error } = preview;
  const aside = [
    plan && `Planned at ${time(plannedMs)}`,
    button("Close the preview", close, { class: "small" }),
  ];
  const status = plan ? summary(plan, topics) : "Measuring the write rates and planning…";
  const body = h(
    "div",
    { class: "card-body stack" },
    error
      ? ["The console could not make a plan.", failure(error)]
      : h("p", { role: "status" }, status),
    plan?.shortfalls.map((shortfall) => notice("info", text(shortfall))),
    plan && plan.moveCount > 0 && commandBox(plan.command),
  );
  return card({ title: "Plan", aside }, body);
}

/**
 * The effect of the plan on a topic and on each of its partitions. A row that differs from what the
 * planner saw gets no marks. The map has only the counts of a folded topic, so they are compared.
 * @param {Plan} plan
 * @param {Topic} topic
 * @returns {{ total: Change, of: (partition: Partition) => Change | undefined } | undefined}
 */
export function topicChanges(plan, topic) {
  const moves = plan.moves.filter((move) => move.topic === topic.name);
  if (moves.length === 0) return undefined;
  const byPartition = Map.groupBy(moves, (move) => move.partition);
  const marks = [...byPartition.values()].flatMap(marksOf);
  const atLeast = plan.moveCount > plan.moves.length ? "at least " : "";
  const total = { marks, note: `${atLeast}${countOf(byPartition.size, "partition")} would change` };
  return {
    total: hasCounts(topic, plan.topics[topic.name]) ? total : OUTDATED,
    of(partition) {
      const steps = byPartition.get(partition.index);
      if (!steps) return undefined;
      const note = [...new Set(steps.map((step) => step.purpose))].join(", ");
      return startsAt(steps[0], partition) ? { marks: marksOf(steps), note } : OUTDATED;
    },
  };
}

async function open() {
  const request = new AbortController();
  show({ request });
  const result = await get("/api/balancer/plan", {}, request.signal).then(
    (plan) => ({ plan, plannedMs: Date.now() }),
    (error) => ({ error }),
  );
  if (!request.signal.aborted) show({ request, ...result });
}

function close() {
  show(null);
  document.getElementById("preview-plan")?.focus();
}

/** @param {Preview | null} next */
function show(next) {
  preview?.request.abort();
  preview = next;
  previewChanges.dispatchEvent(new Event("change"));
}

/**
 * @param {Plan} plan
 * @param {Topic[]} topics
 */
function summary({ moves, moveCount, bytes: size, shortfalls, topics: seen }, topics) {
  if (topics.some((it) => Object.hasOwn(seen, it.name) && !hasCounts(it, seen[it.name]))) {
    return "Replicas or leaders have moved since this plan. Preview again to see what remains.";
  }
  if (moveCount === 0) {
    const cause = shortfalls.length > 0 ? "No move would help" : "The cluster is balanced";
    return `${cause}, so the plan has no moves.`;
  }
  return [
    h("strong", null, `The plan has ${countOf(moveCount, "move")} and copies ${bytes(size)}. `),
    moveCount > moves.length &&
      `The map marks only the first ${count(moves.length)}; the brokers' totals include all. `,
    "This preview moves nothing. The command plans again, and makes the moves.",
  ];
}

/**
 * The combined effect of a partition's moves.
 * @param {Move[]} steps
 * @returns {Change["marks"]}
 */
function marksOf(steps) {
  const [{ from, leader }, { to }] = [steps[0], steps[steps.length - 1]];
  const nextLeader = steps.reduce((last, step) => step.newLeader ?? last, leader);
  return [...new Set([...from, ...to])].flatMap((node) => {
    const [has, willHave] = [from.includes(node), to.includes(node)];
    /** @type {Mark[]} */
    const marks = [];
    if (has !== willHave) marks.push(willHave ? "add" : "remove");
    else if (steps.some((step) => step.copiedTo.includes(node))) marks.push("directory");
    if (node === nextLeader && node !== leader) marks.push("elect");
    if (node === leader && node !== nextLeader) marks.push("resign");
    return marks.map((mark) => ({ node, mark }));
  });
}

/**
 * @param {Move} move
 * @param {Partition} partition
 */
function startsAt(move, { replicas }) {
  const leader = replicas.find((replica) => replica.role === "leader")?.node ?? null;
  return leader === move.leader && replicas.map(({ node }) => node).join() === move.from.join();
}

/**
 * @param {Topic} topic
 * @param {Plan["topics"][string]} seen
 */
function hasCounts({ nodes }, seen) {
  return Object.keys({ ...nodes, ...seen }).every((id) => {
    const [roles = {}, [replicaCount, leaderCount] = [0, 0]] = [nodes[+id], seen[+id]];
    const total = Object.values(roles).reduce((sum, value) => sum + value, 0);
    return total === replicaCount && (roles.leader ?? 0) === leaderCount;
  });
}
