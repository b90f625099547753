// The parts that the views of connectors share.

import { text } from "../lib/dom.js";
import { badge } from "./badge.js";

/** @typedef {{ id: number, state: string, worker: string | null, trace: string | null }} Status */

/**
 * @typedef {object} Connector
 * @property {string} name
 * @property {string} kind
 * @property {string | null} class
 * @property {string | null} topics
 * @property {Status} status
 * @property {Status[]} tasks
 */

/** @type {Record<string, import("./badge.js").Tone>} */
const TONES = { RUNNING: "ok", FAILED: "critical", UNASSIGNED: "warning", RESTARTING: "info" };

/** @param {Status} status */
export function stateBadge({ state }) {
  return badge(TONES[state] ?? "neutral", text(state.charAt(0) + state.slice(1).toLowerCase()));
}

/** @param {Connector} connector */
export function taskSummary({ tasks }) {
  const inState = (/** @type {string} */ state) => tasks.filter((it) => it.state === state).length;
  return inState("FAILED") > 0
    ? badge("critical", `${inState("FAILED")} of ${tasks.length} failed`)
    : `${inState("RUNNING")} of ${tasks.length} running`;
}
