// A text with its added and removed lines.

import { h, text } from "../lib/dom.js";

/** @type {Record<string, "ins" | "del" | undefined>} */
const ELEMENTS = { "+": "ins", "-": "del" };

/** @param {[string, string][]} lines Each after its sign. */
export function diff(lines) {
  const rows = lines.map(([sign, line]) =>
    h(ELEMENTS[sign] ?? "span", null, `${sign} `, text(line), "\n"),
  );
  return h("pre", { class: "diff" }, rows);
}
