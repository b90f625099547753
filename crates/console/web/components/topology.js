// The topology of a streams group. Records flow from top to bottom.

import { h, plain } from "../lib/dom.js";
import { card } from "./layout.js";

/** @typedef {{ name: string, kind: string, details: string[], successors: string[] }} Node */
/** @typedef {{ title: string, nodes: Node[] }} Drawing */

const CHARACTER_WIDTH = 7.3;
const CHARACTERS_MAX = 56;
const HEIGHT = 44;
const GAP = 22;

/** @param {Drawing[]} drawings */
export function topologyCard(drawings) {
  const figures = drawings.map((it) =>
    h("figure", null, h("figcaption", null, plain(it.title)), draw(it)),
  );
  const region = { tabindex: 0, role: "group", "aria-label": "Topology" };
  return card({ title: "Topology" }, h("div", { class: "card-body topology", ...region }, figures));
}

/** @param {Drawing} drawing */
function draw({ title, nodes }) {
  const rows = layers(nodes);
  const width = Math.max(0, ...nodes.flatMap(lines).map((it) => it.length)) * CHARACTER_WIDTH + GAP;
  const total = Math.max(1, ...rows.map((row) => row.length)) * (width + GAP);
  /** @type {Map<string, { x: number, y: number }>} The middle of the upper edge of each node. */
  const places = new Map();
  for (const [depth, row] of rows.entries()) {
    for (const [index, { name }] of row.entries()) {
      places.set(name, { x: ((index + 0.5) * total) / row.length, y: depth * (HEIGHT + GAP) + 1 });
    }
  }
  const edges = nodes.flatMap(({ name, successors }) =>
    successors.map((successor) => edge(places.get(name), places.get(successor))),
  );
  const boxes = nodes.map((node) => box(node, places.get(node.name) ?? { x: 0, y: 0 }, width));
  const size = { width: total, height: rows.length * (HEIGHT + GAP) };
  return h("svg", { ...size, role: "img", "aria-label": plain(title) }, edges, boxes);
}

/**
 * Puts each node below all its predecessors. The nodes of a cycle share the last row.
 * @param {Node[]} nodes
 */
function layers(nodes) {
  const rows = [];
  let remaining = nodes;
  while (remaining.length > 0) {
    const fed = new Set(remaining.flatMap((node) => node.successors));
    const row = remaining.filter((node) => !fed.has(node.name));
    rows.push(row.length > 0 ? row : remaining);
    remaining = row.length > 0 ? remaining.filter((node) => fed.has(node.name)) : [];
  }
  return rows;
}

/** @param {Node} node */
function lines({ name, kind, details }) {
  return [name, [kind, details.join(", ")].filter(Boolean).join(": ")].map((line) =>
    plain(line.length > CHARACTERS_MAX ? `${line.slice(0, CHARACTERS_MAX - 1)}…` : line),
  );
}

/**
 * @param {Node} node
 * @param {{ x: number, y: number }} place
 * @param {number} width
 */
function box(node, { x, y }, width) {
  return h(
    "g",
    { "data-kind": node.kind },
    h("title", null, [node.name, ...node.details].map((it) => plain(it)).join("\n")),
    h("rect", { x: x - width / 2, y, width, height: HEIGHT, rx: 6 }),
    lines(node).map((line, index) => h("text", { x, y: y + 18 + 16 * index }, line)),
  );
}

/**
 * @param {{ x: number, y: number }} [from]
 * @param {{ x: number, y: number }} [to]
 */
function edge(from, to) {
  return from && to && h("line", { x1: from.x, y1: from.y + HEIGHT, x2: to.x, y2: to.y });
}
