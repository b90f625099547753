// The findings of the health check, each with its next step. The consequences of a broker that is
// down stand below it, and repeats of one check are folded.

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
 * @property {number | null} causedBy The index of another finding.
 */

const NOT_CHECKED = "not-checked";
const SEVERITIES = ["critical", "warning", "info"];

/**
 * The cluster is called healthy only if every check has run, on current data.
 * @param {{ findings: Finding[], isStale: boolean }} overview
 * @param {boolean} hasOtherProblem Whether the page shows a problem that is no finding.
 */
export function findingList({ findings, isStale }, hasOtherProblem) {
  const causes = findings.flatMap((finding, index) => {
    const consequences = findings.filter((it) => it.causedBy === index);
    const isCritical = consequences.some((it) => it.severity === "critical");
    const severity = isCritical ? "critical" : finding.severity;
    return finding.causedBy === null ? [{ ...finding, severity, consequences }] : [];
  });
  causes.sort((a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity));
  const byKey = Map.groupBy(causes, (it) => (it.consequences.length > 0 ? it.message : it.check));
  const items = [...byKey].map(([key, alike]) =>
    key === NOT_CHECKED ? unchecked(alike) : problem(alike, alike[0].consequences),
  );
  const isComplete = !isStale && !byKey.has(NOT_CHECKED);
  if (isComplete && !hasOtherProblem && findings.every((it) => it.severity === "info")) {
    const checked = "Checked: controllers, brokers, replicas, disks and transactions.";
    items.unshift(
      item("ok", "healthy", h("strong", null, "The cluster is healthy."), h("p", null, checked)),
    );
  }
  return items.length > 0 && h("ul", { class: "card findings", "aria-label": "Findings" }, items);
}

/**
 * @param {Finding[]} findings Those of one check.
 * @param {Finding[]} consequences
 * @returns {Child}
 */
function problem([first, ...others], consequences) {
  const command = (/** @type {Finding} */ it) => it.command && commandBox(it.command);
  const label = others.length > 0 ? `${others.length} more` : first.command && "Command";
  const rest = others.map((other) => h("div", null, description(other), command(other)));
  const below = consequences.map((it) => problem([it], []));
  return item(
    first.severity,
    first.check,
    description(first),
    label && fold(label, command(first), rest),
    below.length > 0 && h("ul", { "aria-label": "Consequences" }, below),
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
