// Keyboard shortcuts, and the dialog that lists them.

import { h } from "../lib/dom.js";
import { navigate } from "../lib/router.js";
import { sections } from "../routes.js";
import { openDialog } from "./dialog.js";

let isAfterG = false;

/** @param {KeyboardEvent} event */
export function handleShortcut(event) {
  const { key, target } = event;
  const isInFilter = target instanceof Element && target.matches("[type=search]");
  if (isInFilter && key === "ArrowDown" && !event.isComposing) {
    event.preventDefault();
    return moveInRows(1);
  }
  const isTyping = target instanceof Element && target.closest("input, textarea, select, dialog");
  if (isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
  const section = isAfterG && sections.find((it) => it.key === key);
  isAfterG = !section && key === "g";
  if (section) navigate(section.path);
  else if (key === "?") showShortcuts();
  else if (key === "/") focus(document.querySelector("main input[type=search]"));
  else if (key === "j" || key === "k") moveInRows(key === "j" ? 1 : -1);
  else return;
  event.preventDefault();
}

export function showShortcuts() {
  const shortcuts = [
    ...sections.map(({ label, key }) => [label, "g", key]),
    ["Filter or search", "/"],
    ["From the filter to the first row", "↓"],
    ["Next row", "j"],
    ["Previous row", "k"],
    ["Show these shortcuts", "?"],
  ];
  const rows = shortcuts.map(([label, ...keys]) => {
    const caps = keys.map((key) => h("kbd", null, key));
    return [h("dt", null, label), h("dd", null, caps)];
  });
  openDialog("Keyboard shortcuts", h("dl", { class: "shortcuts" }, rows));
}

/** @param {number} step */
function moveInRows(step) {
  const rows = [...document.querySelectorAll("main tbody tr:has(a, button)")];
  const current = rows.findIndex((row) => row.contains(document.activeElement));
  focus(rows[current + step]?.querySelector("a, button"));
}

/** @param {Element | null | undefined} element */
function focus(element) {
  if (element instanceof HTMLElement) element.focus();
}
