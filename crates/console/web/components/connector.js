// The parts that the views of connectors share.

import { get, url } from "../lib/api.js";
import { h, text, withCommas } from "../lib/dom.js";
import { sentence } from "../lib/format.js";
import { badge } from "./badge.js";
import { notice } from "./layout.js";
import { live } from "./live.js";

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

/**
 * The state of a connector. It runs only as far as its tasks do.
 * @param {Connector} connector
 */
export function connectorBadge({ status, tasks }) {
  const failedCount = tasks.filter((it) => it.state === "FAILED").length;
  if (failedCount === 0 || status.state === "FAILED") return stateBadge(status);
  return badge("critical", failedCount === tasks.length ? "Tasks failed" : "Partly failed");
}

/** @param {Connector} connector */
export function taskSummary({ status, tasks }) {
  const inState = (/** @type {string} */ state) => tasks.filter((it) => it.state === state).length;
  const [failed, running] = [inState("FAILED"), inState("RUNNING")];
  if (failed > 0) return badge("critical", `${failed} of ${tasks.length} failed`);
  const isIdle = status.state !== "RUNNING" || tasks.length === 0;
  const tone = isIdle ? "neutral" : running < tasks.length ? "warning" : "ok";
  return badge(tone, `${running} of ${tasks.length} running`);
}

/** @param {Connector} connector */
export function connectorLink({ name }) {
  return h("a", { href: url("/connector", { name }) }, text(name));
}

/** @param {Connector} connector */
export function hasFailed({ status, tasks }) {
  return [status, ...tasks].some((it) => it.state === "FAILED");
}

/**
 * A notice of failed connectors, which the health check of the cluster does not cover.
 * @param {import("../lib/router.js").Page} page
 * @param {(hasProblem: boolean) => void} report Called with the result of every check.
 */
export function failedConnectors(page, report) {
  const load = () => get("/api/connectors", {}, page.signal).catch((error) => ({ error }));
  const element = live(page, load, (response) => {
    const problem = failureNotice(response);
    report(problem !== false);
    return problem;
  });
  // Usually there is nothing to report, so "Loading…" would only shift the page.
  element.replaceChildren();
  return element;
}

/** @param {{ rows?: Connector[], error?: import("../lib/api.js").ApiError }} response */
function failureNotice({ rows = [], error }) {
  if (error && error.status >= 500) {
    const title = h("strong", null, "The connectors could not be checked. ");
    return notice("warning", title, text(sentence(error.message)));
  }
  const links = withCommas(rows.filter(hasFailed).map(connectorLink));
  const title = h("strong", null, "Failed connectors: ");
  return links.length > 0 && notice("critical", h("p", null, title, links));
}
