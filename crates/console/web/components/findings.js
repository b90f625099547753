// The findings of the health check, each with its next step. Repeats of one check are folded.

import { h, text } from "../lib/dom.js";
import { countOf } from "../lib/format.js";
import { commandBox } from "./command.js";
import { icon } from "./icon.js";

/** @import { Child } from "../lib/dom.js" */

/**
 * @typedef {object} Finding
 * @property {"critical" | "warning" | "info"} severity
 * @property {string} check
 * @property {string} message
 * @property {string} nextStep
 * @property {string | null} command
 */

const NOT_CHECKED = "not-checked";

/**
 * The cluster is called healthy only if every check has run, on current data.
 * @param {{ findings: Finding[], isStale: boolean }} overview
 */
export function findingList({ findings, isStale }) {
  const byCheck = Map.groupBy(findings, ({ check }) => check);
  const items = [...byCheck].map(([check, alike]) =>
    check === NOT_CHECKED ? unchecked(alike) : problem(alike),
  );
  if (!isStale && !byCheck.has(NOT_CHECKED) && findings.every((it) => it.severity === "info")) {
    const checked = "Checked: controllers, brokers, replicas, disks and transactions.";
    items.unshift(
      item("ok", "healthy", h("strong", null, "The cluster is healthy."), h("p", null, checked)),
    );
  }
  return items.length > 0 && h("ul", { class: "card findings", "aria-label": "Findings" }, items);
}

/** @param {Finding[]} findings Those of one check. */
function problem([first, ...others]) {
  const command = (/** @type {Finding} */ it) => it.command && commandBox(it.command);
  const label = others.length > 0 ? `${others.length} more` : first.command && "Command";
  const rest = others.map((other) => h("div", null, description(other), command(other)));
  return item(
    first.severity,
    first.check,
    description(first),
    label && fold(label, command(first), rest),
  );
}

/** @param {Finding[]} findings */
function unchecked(findings) {
  const title = h("strong", null, `${countOf(findings.length, "check")} could not run.`);
  const advice = h("p", null, "You may lack a permission, or a broker may be slow to respond.");
  const reasons = findings.map(({ message }) => h("p", null, text(message)));
  return item("neutral", NOT_CHECKED, title, advice, fold("Reasons", h("div", null, reasons)));
}

/** @param {Finding} finding */
function description({ check, message, nextStep }) {
  const parts = nextStep
    .split("`")
    .map((it, index) => h(index % 2 ? "code" : "span", null, text(it)));
  const [headline] = message.split(/(?<=[.:]) /);
  const map =
    /-partitions$|reassign/.test(check) && h("a", { href: "/map" }, "Show the replica map");
  return [
    h("strong", null, text(headline)),
    text(message.slice(headline.length)),
    h("p", null, parts, " ", map),
  ];
}

/**
 * @param {import("./badge.js").Tone} tone
 * @param {string} key
 * @param {...Child} children
 */
function item(tone, key, ...children) {
  const symbol = h("span", { role: "img", "aria-label": tone }, icon(tone));
  return h("li", { class: tone, key }, symbol, h("div", null, children));
}

/**
 * @param {string} label
 * @param {...Child} children
 */
function fold(label, ...children) {
  return h("details", null, h("summary", null, label), children);
}
