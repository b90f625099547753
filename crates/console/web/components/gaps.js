// Warnings that name the brokers or partitions whose data is missing.

import { h, text } from "../lib/dom.js";
import { count, sentence } from "../lib/format.js";
import { notice } from "./layout.js";

/** @typedef {{ node: number, message: string }} Gap */

const NAMED_COUNT_MAX = 10;

/** @param {Gap[]} missing Of a broker's reasons, the last is shown. */
export function gaps(missing) {
  const reasons = new Map(missing.map((gap) => [gap.node, gap.message]));
  return missingNotice("broker", reasons, (named) => `No figures from ${named}.`);
}

/**
 * A warning with one line for each reason.
 * @param {string} noun
 * @param {Map<number | string, string>} reasons By id.
 * @param {(named: string) => string} headline
 */
export function missingNotice(noun, reasons, headline) {
  const lines = [...Map.groupBy(reasons, ([, reason]) => reason)].map(([reason, alike]) => {
    const ids = alike.slice(0, NAMED_COUNT_MAX).map(([id]) => id);
    const rest = alike.length > ids.length ? ` and ${count(alike.length - ids.length)} more` : "";
    const named = `${noun}${ids.length > 1 ? "s" : ""} ${ids.join(", ")}${rest}`;
    return h("p", null, h("strong", null, headline(named)), " ", text(sentence(reason)));
  });
  return lines.length > 0 && notice("warning", lines);
}
