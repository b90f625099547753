// Tells views when to reload their data. Browsers allow six connections to a server, so one visible
// tab holds the event stream and passes its events to the others. Hidden tabs load nothing.

import { events } from "./api.js";
import { BASE } from "./base.js";

/**
 * @typedef {object} Status
 * @property {"critical" | "warning" | "info" | null} [severity] That of the worst finding.
 * @property {string | null} [error] The reason why the cluster is unreachable.
 * @property {number | null} [polledMs] The time at which the cluster last responded.
 * @property {boolean} [isDisconnected] Whether the console itself is unreachable.
 */

const RECONNECT_BACKOFF_MS = 1000;
/** The server sends an event every three seconds. After this long, the stream's tab has stalled. */
const SILENCE_MS = 10_000;
/** The consoles of several clusters may share an origin. */
const NAME = `updates${BASE}`;

const channel = new BroadcastChannel(NAME);
/** @type {Set<(status: Status) => void>} */
const listeners = new Set();
/** @type {Status} */
let latest = {};
let candidacy = new AbortController();
let isHolder = false;
let watchdog = 0;

/**
 * Calls `listener` whenever the cluster may have changed.
 * @param {(status: Status) => void} listener
 * @param {AbortSignal} [signal]
 */
export function onUpdate(listener, signal) {
  listeners.add(listener);
  signal?.addEventListener("abort", () => listeners.delete(listener));
}

/** Reloads the live parts of this tab now. */
export function refresh() {
  if (!document.hidden) for (const listener of [...listeners]) listener(latest);
}

export function startUpdates() {
  channel.onmessage = ({ data }) => {
    if (data !== "hello") receive(data);
    else if (isHolder) channel.postMessage(latest);
  };
  document.addEventListener("visibilitychange", () => compete({ steal: false }));
  compete({ steal: false });
}

/** @param {{ steal: boolean }} options Whether to take the stream from the tab that holds it. */
function compete({ steal }) {
  candidacy.abort();
  isHolder = false;
  if (document.hidden) return;
  candidacy = new AbortController();
  const { signal } = candidacy;
  resetWatchdog();
  channel.postMessage("hello");
  navigator.locks
    .request(NAME, steal ? { steal } : { signal }, () => relay(signal))
    .catch(() => signal.aborted || compete({ steal: false }));
}

/** @param {AbortSignal} signal */
async function relay(signal) {
  while (!signal.aborted) {
    isHolder = true;
    try {
      for await (const { data } of events("/api/events", signal)) publish(data);
    } catch {
      if (signal.aborted) return;
      publish({ isDisconnected: true });
    }
    await new Promise((resolve) => setTimeout(resolve, RECONNECT_BACKOFF_MS));
  }
}

/** @param {Status} status */
function publish(status) {
  channel.postMessage(status);
  receive(status);
}

/** @param {Status} status */
function receive(status) {
  latest = status;
  resetWatchdog();
  refresh();
}

function resetWatchdog() {
  clearTimeout(watchdog);
  watchdog = setTimeout(() => {
    if (isHolder) publish({ isDisconnected: true });
    compete({ steal: true });
  }, SILENCE_MS);
}
