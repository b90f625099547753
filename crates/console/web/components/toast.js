// A short confirmation that disappears by itself.

import { h } from "../lib/dom.js";

const VISIBLE_MS = 4000;

/** @param {...import("../lib/dom.js").Child} message */
export function toast(...message) {
  document.querySelector(".toast")?.remove();
  // A popover is shown above an open dialog.
  const element = h("div", { class: "toast", role: "status", popover: "manual" }, message);
  document.body.append(element);
  element.showPopover();
  setTimeout(() => element.remove(), VISIBLE_MS);
}
