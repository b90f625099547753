// Open transactions, and the records that they block.

import { badge } from "../components/badge.js";
import { empty, pageHeader } from "../components/layout.js";
import { filterBox, liveTable } from "../components/table.js";
import { offsetLink, topicLink } from "../components/topic.js";
import { h, text } from "../lib/dom.js";
import { UNKNOWN, count, duration } from "../lib/format.js";

/**
 * @typedef {object} Transaction An open transaction in one partition.
 * @property {string} topic
 * @property {number} partition
 * @property {string} producerId
 * @property {string} startOffset
 * @property {string | null} blockedCount
 * @property {boolean} isHanging
 * @property {string | null} transactionalId
 * @property {string | null} state
 * @property {number | null} startMs
 * @property {number | null} timeoutMs
 */

/** @type {import("../components/table.js").TableSpec<Transaction>} */
const TRANSACTIONS = {
  label: "Open transactions",
  key: (row) => `${row.producerId} ${row.topic} ${row.partition}`,
  columns: [
    {
      label: "Transactional id",
      sort: "id",
      wrap: true,
      cell: (row) => text(row.transactionalId ?? UNKNOWN),
    },
    { label: "Producer", cell: (row) => row.producerId },
    { label: "State", cell: stateBadge },
    { label: "Open for", sort: "start", hint: "The age and the timeout", cell: age },
    { label: "Topic", sort: "partition", wrap: true, cell: (row) => topicLink(row.topic) },
    { label: "Partition", numeric: true, cell: (row) => row.partition },
    { label: "From offset", numeric: true, cell: (row) => offsetLink(row, row.startOffset) },
    {
      label: "Blocked",
      sort: "blocked",
      numeric: true,
      hint: "Records of all producers since the start of the transaction",
      cell: (row) => count(row.blockedCount),
    },
  ],
};

/** @type {import("../lib/router.js").View} */
export default (page) => {
  const none = () =>
    empty("No open transactions", "A transaction is listed from its first record.");
  return [
    pageHeader({
      title: "Transactions",
      subtitle: "A read_committed consumer cannot read past the start of an open transaction.",
      actions: filterBox(page, "Filter by id or topic"),
    }),
    liveTable(page, "/api/transactions", TRANSACTIONS, none),
  ];
};

/** @param {Transaction} transaction */
function stateBadge({ isHanging, state }) {
  if (isHanging) {
    const link = { href: "/", title: "The overview has the command that aborts it" };
    return h("a", link, badge("critical", "Hanging"));
  }
  return state ? badge("info", text(state)) : badge("neutral", "Unknown");
}

/** @param {Transaction} transaction */
function age({ startMs, timeoutMs }) {
  if (startMs === null) return UNKNOWN;
  return [
    duration(Date.now() - startMs),
    h("span", { class: "note" }, `of ${duration(timeoutMs)}`),
  ];
}
