// Labels for states and kinds.

import { h } from "../lib/dom.js";
import { icon } from "./icon.js";

/** @import { Child } from "../lib/dom.js" */
/** @typedef {"ok" | "info" | "warning" | "critical" | "neutral"} Tone */

/**
 * A state, with an icon. Only problems have a background, so a healthy table stays calm.
 * @param {Tone} tone
 * @param {Child} label
 */
export function badge(tone, label) {
  return h("span", { class: `badge ${tone}` }, icon(tone), label);
}

/**
 * A kind, such as "internal".
 * @param {Child} label
 */
export function tag(label) {
  return h("span", { class: "tag" }, label);
}
