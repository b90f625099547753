// Modal dialogs and form fields. The browser traps the focus and closes a dialog on Escape.

import { h } from "../lib/dom.js";
import { iconButton } from "./icon.js";

/** @import { Child } from "../lib/dom.js" */

/**
 * Opens a dialog, which removes itself when it is closed. Buttons go into a `footer`.
 * @param {string} title
 * @param {...Child} children
 */
export function openDialog(title, ...children) {
  const dialog = h(
    "dialog",
    { "aria-label": title },
    h("h2", null, title),
    h("div", { class: "stack" }, children),
  );
  // Last, so that the first field gets the focus.
  dialog.append(iconButton("close", "Close", { onclick: () => dialog.close() }));
  dialog.addEventListener("close", () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

/**
 * @param {Child} label
 * @param {HTMLElement} control
 * @param {Child} [hint]
 */
export function field(label, control, hint) {
  return h(
    "div",
    { class: "field" },
    h("label", null, h("span", null, label), control),
    hint && h("small", null, hint),
  );
}
