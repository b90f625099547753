// Line icons on a grid of 16 by 16. The icons of states differ in shape as well as in colour.

import { h } from "../lib/dom.js";

const RING = "M8 1.75a6.25 6.25 0 1 0 0 12.5 6.25 6.25 0 0 0 0-12.5z";

const PATHS = {
  ok: `${RING}M5.4 8.2l1.8 1.8 3.4-3.8`,
  info: `${RING}M8 7.5V11M8 5v.1`,
  warning: "M8 2l6.5 11.5h-13zM8 6.5V9M8 11.3v.1",
  critical: "M5.3 1.75h5.4l3.55 3.55v5.4l-3.55 3.55H5.3L1.75 10.7V5.3zM6 6l4 4M10 6l-4 4",
  neutral: `${RING}M5.5 8h5`,
  pulse: "M1.5 8.5h3l2-5.5 3 10 2-4.5h3",
  grid: "M2.5 2.5h4v4h-4zM9.5 2.5h4v4h-4zM2.5 9.5h4v4h-4zM9.5 9.5h4v4h-4z",
  layers: "M8 2l6 3-6 3-6-3zM2 8l6 3 6-3M2 11l6 3 6-3",
  group: "M6 2h4v3.5H6zM1.5 10.5h4V14h-4zM10.5 10.5h4V14h-4zM8 5.5V8M3.5 10.5V8h9v2.5",
  commit: "M8 5a3 3 0 1 0 0 6 3 3 0 0 0 0-6zM1.5 8H5M11 8h3.5",
  braces: "M6 2.5H5L4 3.5V7L2.5 8 4 9v3.5l1 1h1M10 2.5h1l1 1V7l1.5 1L12 9v3.5l-1 1h-1",
  plug: "M6 1.5V5M10 1.5V5M4 5h8v2.5a4 4 0 0 1-8 0zM8 11.5v3",
  gauge: "M3 13a6 6 0 1 1 10 0zM8 10l3-4",
  lock: "M3 7h10v7H3zM5 7V5a3 3 0 0 1 6 0v2",
  search: "M7 2.5a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9zM10.5 10.5L14 14",
  copy: "M5.5 5.5h8v8h-8zM2.5 10.5v-8h8",
  terminal: "M2.5 4l4 4-4 4M8.5 12.5h5",
  theme: `${RING}M8 2v12M10 2.5v11M12 3.5v9`,
  keyboard: "M1.5 4h13v8.5h-13zM4.5 7h.1M8 7h.1M11.5 7h.1M5 10h6",
  exit: "M6.5 2.5h-4v11h4M6.5 8H14M11 5l3 3-3 3",
  close: "M4 4l8 8M12 4l-8 8",
  plus: "M8 3v10M3 8h10",
  download: "M8 2v8M5 7l3 3 3-3M2.5 13.5h11",
  previous: "M10 3.5L5.5 8l4.5 4.5",
  next: "M6 3.5L10.5 8 6 12.5",
};

/** @typedef {keyof typeof PATHS} IconName */

/** @param {IconName} name */
export function icon(name) {
  const props = { class: "icon", viewBox: "0 0 16 16", "aria-hidden": true };
  return h("svg", props, h("path", { d: PATHS[name] }));
}

/**
 * @param {IconName} name
 * @param {string} label
 * @param {import("../lib/dom.js").Props} props
 */
export function iconButton(name, label, props) {
  const own = { type: "button", class: "icon-button", "aria-label": label, title: label };
  return h("button", { ...own, ...props }, icon(name));
}
