// The grid of the replica map: a column per broker, and a row per topic or partition. A line joins
// each follower to its leader, and an arrow shows a recent change of leader. A previewed plan
// adds its marks and reasons to the rows.

import { url } from "../lib/api.js";
import { h, plain, text } from "../lib/dom.js";
import { bytes, count, countOf } from "../lib/format.js";
import { tag } from "./badge.js";
import { brokerBadge, brokerLink, isHealthy } from "./broker.js";
import { iconButton } from "./icon.js";
import { topicChanges } from "./plan.js";
import { ROLES, markSymbol, markTally, symbol, tally } from "./replica.js";
import { healthBadge, topicLink } from "./topic.js";

/** @import { Page } from "../lib/router.js" */
/** @import { Broker } from "./broker.js" */
/** @import { Change, Plan, Usage } from "./plan.js" */
/** @import { Role } from "./replica.js" */
/** @typedef {{ health: import("./topic.js").Health, isSettled: boolean }} Status */
/** @typedef {{ node: number, role: Role, isLeaving: boolean, sizeBytes: number | null }} Replica */
/**
 * @typedef {Status & { index: number, previousLeader: number | null, replicas: Replica[] }}
 *   Partition
 */
/**
 * @typedef {Status & {
 *   name: string,
 *   partitionCount: number,
 *   nodes: Record<number, Partial<Record<Role, number>>>,
 *   partitions: Partition[],
 * }} Topic
 */

/**
 * @param {Page} page
 * @param {{ nodes: Broker[], controller: number | null }} cluster
 * @param {Topic[]} topics
 * @param {Plan} [plan]
 */
export function replicaGrid(page, { nodes, controller }, topics, plan) {
  const head = h(
    "tr",
    null,
    h("th", { scope: "col" }, "Partition"),
    nodes.map((node) => nodeHeading(node, node.id === controller)),
    h("th", { scope: "col", class: "state" }, "State"),
  );
  return h(
    "div",
    { class: "replica-grid", tabindex: 0, role: "group", "aria-label": "Replicas" },
    h(
      "table",
      { "aria-label": "Replicas" },
      h("thead", null, head),
      plan && totalRows(nodes, plan),
      topics.map((topic) => topicRows(page, nodes, topic, plan)),
    ),
  );
}

/**
 * @param {Broker} node
 * @param {boolean} isController
 */
function nodeHeading(node, isController) {
  return h(
    "th",
    { scope: "col", ...cellProps(node), title: plain(node.address ?? "") },
    brokerLink(node.id),
    h("div", null, isHealthy(node) ? countOf(node.leaderCount, "leader") : brokerBadge(node)),
    h("div", null, isController && tag("controller"), node.rack && tag(text(node.rack))),
  );
}

/**
 * The figures of each broker before and after the plan.
 * @param {Broker[]} nodes
 * @param {Plan} plan
 */
function totalRows(nodes, { brokers }) {
  /** @type {(label: string, figure: Exclude<keyof Usage, "id">, format: typeof bytes) => Node} */
  const row = (label, figure, format) => {
    const cells = nodes.map((node) => {
      const values = brokers.find(({ id }) => id === node.id)?.[figure] ?? [];
      const [before, after] = values.map((value) => format(value));
      const both = [h("span", null, `${before} →`), " ", h("strong", null, after)];
      return h("td", cellProps(node), before === after ? before : both);
    });
    return h("tr", null, h("th", { scope: "row" }, label), cells, h("td", { class: "state" }));
  };
  const title = "All topics, before → after the plan";
  return h(
    "tbody",
    { class: "totals" },
    h(
      "tr",
      null,
      h("th", { scope: "rowgroup", colspan: nodes.length + 1 }, title),
      h("td", { class: "state" }),
    ),
    row("Replicas", "replicas", count),
    row("Leaders", "leaders", count),
    row("Data", "bytes", bytes),
  );
}

/**
 * @param {Page} page
 * @param {Broker[]} nodes
 * @param {Topic} topic
 * @param {Plan} [plan]
 */
function topicRows(page, nodes, topic, plan) {
  const { name, partitions, partitionCount } = topic;
  const isOpen = partitions.length > 0;
  const isAlone = page.params.has("topic");
  const toggle = iconButton("next", `Partitions of ${plain(name)}`, {
    "aria-expanded": String(isOpen),
    onclick: () => setOpen(page, name, !isOpen),
  });
  const hasTallies = partitions.length < partitionCount;
  const changes = plan && topicChanges(plan, topic);
  const all = h(
    "a",
    { href: url("/map", { topic: name }) },
    `All ${countOf(partitionCount, "partition")}`,
  );
  return h(
    "tbody",
    { key: name, "data-topic": name },
    h(
      "tr",
      { class: hasTallies ? "topic tallied" : "topic" },
      h("th", { scope: "rowgroup" }, h("div", null, !isAlone && toggle, topicLink(name))),
      nodes.map((node) =>
        h("td", cellProps(node), hasTallies && tally(topic.nodes[node.id] ?? {})),
      ),
      h("td", { class: "state" }, healthBadge(topic)),
    ),
    hasTallies && changes && plannedRow(nodes, changes.total),
    partitions.map((partition) => partitionRow(nodes, partition, changes?.of(partition))),
    isOpen && hasTallies && !isAlone && h("tr", null, h("td", { colspan: nodes.length + 2 }, all)),
  );
}

/**
 * The gains and losses of each broker in a topic whose partitions are not all shown.
 * @param {Broker[]} nodes
 * @param {Change} change
 */
function plannedRow(nodes, change) {
  return h(
    "tr",
    { key: "planned", class: "planned" },
    h("th", { scope: "row" }, note(change)),
    nodes.map((node) => h("td", cellProps(node), markTally(marksOn(node, change)))),
    h("td", { class: "state" }),
  );
}

/**
 * @param {Page} page
 * @param {string} topic
 * @param {boolean} isOpen
 */
function setOpen(page, topic, isOpen) {
  const [open, closed] = ["open", "closed"].map((it) => new Set(page.params.get(it)?.split(",")));
  (isOpen ? open : closed).add(topic);
  (isOpen ? closed : open).delete(topic);
  page.setParams({ open: [...open].join(), closed: [...closed].join() });
}

/**
 * @param {Broker[]} nodes
 * @param {Partition} partition
 * @param {Change} [change]
 */
function partitionRow(nodes, partition, change) {
  const { index, replicas, previousLeader } = partition;
  const leader = replicas.find((replica) => replica.role === "leader");
  const leaderColumn = nodes.findIndex((node) => node.id === leader?.node);
  const cells = nodes.map((node, column) => {
    const replica = replicas.find((it) => it.node === node.id);
    const marks = marksOn(node, change);
    const distance = leader ? leaderColumn - column : 0;
    const style = { "--span": Math.abs(distance), "--direction": Math.sign(distance) };
    const move = {
      class: "leader-move",
      key: "move",
      role: "img",
      "aria-label": "Previous leader",
    };
    return h(
      "td",
      { ...cellProps(node), title: replica && describe(replica, replica === replicas[0]) },
      distance !== 0 && [
        replica && h("span", { class: "wire", key: "wire", "data-to": replica.role, style }),
        marks.includes("add") && h("span", { class: "wire", key: "copy", "data-to": "add", style }),
        node.id === previousLeader && h("span", { ...move, style }),
      ],
      replica && [symbol(replica.role), h("small", null, remark(replica, leader))],
      marks.length > 0 && h("span", { class: "marks", key: "marks" }, marks.map(markSymbol)),
    );
  });
  return h(
    "tr",
    { key: index, class: "partition" },
    h("th", { scope: "row" }, index, change && [" ", note(change)]),
    cells,
    h("td", { class: "state" }, partitionState(partition)),
  );
}

/**
 * @param {Broker} node
 * @param {Change} [change]
 */
function marksOn({ id }, change) {
  return change?.marks.filter(({ node }) => node === id).map(({ mark }) => mark) ?? [];
}

/** @param {Change} change */
function note(change) {
  return h(
    "span",
    { class: change.marks.length > 0 ? "reason marked" : "reason" },
    text(change.note),
  );
}

/** @param {Broker} node */
function cellProps({ id, state }) {
  return { key: id, "data-node": id, class: state !== "up" && "down" };
}

/**
 * @param {Replica} replica
 * @param {boolean} isPreferred
 */
function describe({ role, sizeBytes }, isPreferred) {
  const facts = [isPreferred && "preferred leader", sizeBytes !== null && bytes(sizeBytes)];
  return [ROLES[role].label, ...facts.filter(Boolean)].join(" · ");
}

/**
 * @param {Replica} replica
 * @param {Replica} [leader]
 */
function remark({ role, isLeaving, sizeBytes }, leader) {
  if (isLeaving) return "leaving";
  const isCopying = role === "moving" || role === "lagging";
  if (!isCopying || sizeBytes === null || !leader?.sizeBytes) return null;
  return sizeBytes < leader.sizeBytes && `${Math.floor((100 * sizeBytes) / leader.sizeBytes)} %`;
}

/** @param {Partition} partition */
function partitionState(partition) {
  const { health, isSettled, replicas } = partition;
  if (health !== "underReplicated")
    return (health !== "inSync" || !isSettled) && healthBadge(partition);
  const inSync = replicas.filter(({ role }) => role === "leader" || role === "inSync");
  return `${inSync.length} of ${replicas.length} in sync`;
}
