// The parts that the overview and the view of a broker share.

import { url } from "../lib/api.js";
import { h, text } from "../lib/dom.js";
import { UNKNOWN, bytes } from "../lib/format.js";
import { badge } from "./badge.js";
import { meter } from "./chart.js";
import { card } from "./layout.js";
import { table } from "./table.js";

const STATES = /** @type {const} */ ({
  up: ["ok", "Up"],
  unreachable: ["critical", "Unreachable"],
  fenced: ["critical", "Fenced"],
  missing: ["critical", "Missing"],
});

/**
 * @typedef {object} Broker
 * @property {number} id
 * @property {string | null} address
 * @property {string | null} rack
 * @property {keyof typeof STATES} state
 * @property {number} leaderCount
 * @property {number} replicaCount
 * @property {number} outOfSyncCount
 * @property {Disk[] | null} disks
 */

/**
 * @typedef {object} Disk
 * @property {string} path
 * @property {boolean} isOffline
 * @property {number} logBytes
 * @property {number | null} totalBytes
 * @property {number | null} usableBytes
 */

/** @type {import("./table.js").TableSpec<{ id: number, disk: Disk | null }>} */
const DISKS = {
  label: "Disks",
  key: ({ id, disk }) => `${id} ${disk?.path}`,
  columns: [
    { label: "Broker", cell: ({ id }) => brokerLink(id) },
    {
      label: "Log directory",
      wrap: true,
      cell: ({ disk }) => (disk ? text(disk.path) : badge("neutral", "No data")),
    },
    { label: "Logs", numeric: true, cell: ({ disk }) => bytes(disk?.logBytes) },
    { label: "Free", numeric: true, cell: ({ disk }) => bytes(disk?.usableBytes) },
    { label: "Disk used", numeric: true, cell: ({ disk }) => (disk ? usage(disk) : UNKNOWN) },
  ],
};

/** @param {number} id */
export function brokerLink(id) {
  return h("a", { href: url("/node", { id }) }, `Broker ${id}`);
}

/** @param {Broker} broker */
export function brokerBadge(broker) {
  if (broker.state === "up" && !isHealthy(broker)) return badge("critical", "Disk failed");
  const [tone, label] = STATES[broker.state];
  return badge(tone, label);
}

/** @param {Broker} broker */
export function isHealthy({ state, disks }) {
  return state === "up" && !disks?.some((disk) => disk.isOffline);
}

/** @param {Broker[]} brokers */
export function brokersUp(brokers) {
  const value = brokers.filter((broker) => broker.state === "up").length;
  return { label: "Brokers up", value, note: `of ${brokers.length}` };
}

/** @param {Broker[]} brokers */
export function diskCard(brokers) {
  const rows = brokers.flatMap(({ id, disks }) => (disks ?? [null]).map((disk) => ({ id, disk })));
  return card({ title: "Disks" }, table(DISKS, rows));
}

/** @param {Disk} disk */
function usage({ isOffline, totalBytes, usableBytes }) {
  if (isOffline) return badge("critical", "Offline");
  if (!totalBytes || usableBytes === null) return UNKNOWN;
  const used = 1 - usableBytes / totalBytes;
  return meter(used, used > 0.9 ? "warning" : "neutral");
}
