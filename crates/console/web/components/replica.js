// The symbols of replicas. Each role and each mark has its own shape, so none depends on color.

import { h } from "../lib/dom.js";

export const ROLES = {
  leader: { label: "Leader", path: "M10 2l8 8-8 8-8-8z" },
  inSync: { label: "In sync", path: "M10 5.5a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9z" },
  lagging: { label: "Lagging", path: "M10 3.5l6.5 11.5h-13z" },
  moving: { label: "Moving", path: "M4.5 5.5L9 10l-4.5 4.5M11 5.5l4.5 4.5-4.5 4.5" },
  offline: { label: "Offline", path: "M6 6l8 8M14 6l-8 8" },
};

/** The changes that a plan would make to a replica. */
const MARKS = {
  add: { label: "Would be copied here", path: "M2 2h16v16H2zM6 10h8M10 6v8" },
  remove: { label: "Would leave", path: "M10 1.5a8.5 8.5 0 1 0 0 17 8.5 8.5 0 0 0 0-17zM6 10h8" },
  directory: { label: "Would change directory", path: "M2 4h6l2 3h8v9H2z" },
  elect: { label: "Would lead", path: "M10 17V3M4.5 8.5L10 3l5.5 5.5" },
  resign: { label: "Would stop leading", path: "M10 3v14M4.5 11.5L10 17l5.5-5.5" },
};

/** @typedef {keyof typeof ROLES} Role */
/** @typedef {keyof typeof MARKS} Mark */

/** @param {Role} role */
export function symbol(role) {
  const props = { class: "replica", viewBox: "0 0 20 20", role: "img", key: role };
  const { label, path } = ROLES[role];
  return h("svg", { ...props, "data-role": role, "aria-label": label }, h("path", { d: path }));
}

/**
 * The number of replicas in each role.
 * @param {Partial<Record<Role, number>>} counts
 */
export function tally(counts) {
  const items = roles().map(
    (role) => counts[role] && h("span", { key: role }, symbol(role), counts[role]),
  );
  return h("span", { class: "tally" }, items);
}

/** @param {Mark} mark */
export function markSymbol(mark) {
  const props = { class: "mark", viewBox: "0 0 20 20", role: "img", key: mark };
  const { label, path } = MARKS[mark];
  return h(
    "svg",
    { ...props, "aria-label": label },
    h("title", null, label),
    h("path", { d: path }),
  );
}

/**
 * The number of planned changes of each kind.
 * @param {Mark[]} planned
 */
export function markTally(planned) {
  const items = marks().map((mark) => {
    const { length } = planned.filter((other) => other === mark);
    return length > 0 && h("span", { key: mark }, markSymbol(mark), length);
  });
  return planned.length > 0 && h("span", { class: "tally", key: "marks" }, items);
}

/** @param {boolean} hasMarks */
export function legend(hasMarks) {
  const items = roles().map((role) => h("span", null, symbol(role), ROLES[role].label));
  const move = h("span", null, h("span", { class: "leader-move" }), "Leader just moved");
  const planned = marks().map((mark) => h("span", null, markSymbol(mark), MARKS[mark].label));
  return [[items, move], hasMarks && planned].map(
    (entries) => entries && h("div", { class: "legend", "aria-hidden": true }, entries),
  );
}

function marks() {
  return /** @type {Mark[]} */ (Object.keys(MARKS));
}

function roles() {
  return /** @type {Role[]} */ (Object.keys(ROLES));
}
