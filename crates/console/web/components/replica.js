// The symbols of replicas. Each role has its own shape, so none depends on colour.

import { h } from "../lib/dom.js";

export const ROLES = {
  leader: { label: "Leader", path: "M10 2l8 8-8 8-8-8z" },
  inSync: { label: "In sync", path: "M10 5.5a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9z" },
  lagging: { label: "Lagging", path: "M10 3.5l6.5 11.5h-13z" },
  moving: { label: "Moving", path: "M4.5 5.5L9 10l-4.5 4.5M11 5.5l4.5 4.5-4.5 4.5" },
  offline: { label: "Offline", path: "M6 6l8 8M14 6l-8 8" },
};

/** @typedef {keyof typeof ROLES} Role */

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

export function legend() {
  const items = roles().map((role) => h("span", null, symbol(role), ROLES[role].label));
  const move = h("span", null, h("span", { class: "leader-move" }), "Leader just moved");
  return h("div", { class: "legend", "aria-hidden": true }, items, move);
}

function roles() {
  return /** @type {Role[]} */ (Object.keys(ROLES));
}
