// The causes of a group's rebalances, as Klamm's coordinator reports them.

import { h, plain, text } from "../lib/dom.js";
import { UNKNOWN, dateTime, duration } from "../lib/format.js";
import { badge } from "./badge.js";

/**
 * @typedef {object} Rebalance
 * @property {number} timeMs
 * @property {string} cause
 * @property {string | null} memberId
 * @property {string | null} clientId
 * @property {string | null} host
 * @property {string | null} reason
 * @property {number | null} durationMs
 * @property {number | null} epoch
 */

/** The causes that point to a fault, and their explanations. */
const FAULTS = new Map([
  ["SessionTimeout", "No heartbeat arrived: the process died, paused, or lost its network."],
  ["RebalanceTimeout", "The member did not poll within max.poll.interval.ms."],
  ["AssignmentFailed", "The coordinator could not write to __consumer_offsets."],
  ["GroupTooLarge", "The group has more members than group.max.size."],
]);

/** @type {import("./table.js").TableSpec<Rebalance>} */
export const REBALANCES = {
  label: "Rebalances",
  key: (row) => `${row.timeMs} ${row.memberId}`,
  columns: [
    { label: "Time", cell: (row) => h("time", null, dateTime(row.timeMs).slice(0, 19)) },
    {
      label: "Cause",
      cell: ({ cause }) => badge(FAULTS.has(cause) ? "warning" : "info", causeLabel(cause)),
    },
    { label: "Member", wrap: true, cell: member },
    {
      label: "Reason",
      wrap: true,
      hint: "The member's own explanation, if it sent one (KIP-800)",
      cell: ({ reason, cause }) =>
        reason ? text(reason) : h("span", { class: "muted" }, FAULTS.get(cause) ?? UNKNOWN),
    },
    {
      label: "Duration",
      numeric: true,
      hint: "The time until the group was stable or empty",
      cell: ({ durationMs }) =>
        durationMs === null ? badge("warning", "In progress") : duration(durationMs),
    },
    {
      label: "Epoch",
      numeric: true,
      hint: "The resulting generation or group epoch",
      cell: (row) => row.epoch ?? UNKNOWN,
    },
  ],
};

/**
 * "Member joined" for `MemberJoined`.
 * @param {string} cause
 */
export function causeLabel(cause) {
  return text(cause.replace(/\B[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`));
}

/** @param {Rebalance} entry */
function member({ memberId, clientId, host }) {
  if (memberId === null) return UNKNOWN;
  const name = h("span", { title: plain(memberId) }, text(clientId ?? memberId));
  return [name, host && h("span", { class: "note" }, text(host))];
}
