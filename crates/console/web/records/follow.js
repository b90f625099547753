// The live view of a topic. The server samples a busy topic, so the work here is bounded.

import { badge } from "../components/badge.js";
import { commandBox } from "../components/command.js";
import { button } from "../components/form.js";
import { empty, failure } from "../components/layout.js";
import { stream } from "../lib/api.js";
import { h, patch } from "../lib/dom.js";
import { count, countOf, rate } from "../lib/format.js";
import { gapNotice, recordList } from "./list.js";
import { results } from "./results.js";

/** @import { Gaps, Row } from "./list.js" */
/** @typedef {Pick<Row, "partition" | "producerId" | "state"> & Record<"firstOffset" | "markerOffset", string>} Outcome */
/** @typedef {{ rows: Row[], outcomes: Outcome[], gaps: Gaps } & Record<"arrived" | "skipped" | "backlog", number>} Update */

const ROW_COUNT_MAX = 50;
/** The number of updates over which the rate is measured. */
const RATE_UPDATE_COUNT = 12;

/**
 * @param {import("../lib/api.js").Params} selection
 * @param {AbortSignal} signal
 */
export function follow(selection, signal) {
  const element = h("div", { class: "stack" });
  let feed = new Feed();
  let running = new AbortController();
  let isPaused = false;
  let command = "";
  /** @type {string | null} The offsets since the start, as the cursor of a search. */
  let cursor = null;
  let frame = 0;
  let isReplaced = false;
  /** @type {unknown} */
  let error;

  async function run() {
    const own = new AbortController();
    [feed, running, isPaused, error] = [new Feed(), own, false, undefined];
    const stopped = AbortSignal.any([signal, own.signal]);
    render();
    try {
      for await (const { event, data } of stream("/api/records/follow", selection, stopped)) {
        if (event === "command") command = data;
        else if (event === "cursor") cursor = data;
        else feed.receive(data);
        // A hidden tab draws nothing, and a tab that has stalled draws its backlog once.
        cancelAnimationFrame(frame);
        frame = requestAnimationFrame(render);
      }
    } catch (cause) {
      if (!stopped.aborted) error = cause;
    }
    own.abort();
    render();
  }

  /** @param {boolean} value */
  function setPaused(value) {
    isPaused = value;
    render();
  }

  /** Replaces the live view with pages of all records since its start. */
  function showAll() {
    isReplaced = true;
    running.abort();
    element.replaceChildren(results(selection, signal, cursor));
  }

  function render() {
    if (isReplaced) return;
    const isStopped = running.signal.aborted;
    if (!isPaused) feed.show();
    const state = isStopped
      ? "Stopped"
      : isPaused
        ? "Paused"
        : feed.samples.length > 0
          ? "Live"
          : "Connecting";
    const status = [
      badge(state === "Live" ? "ok" : "neutral", h("strong", null, state)),
      ` · ${countOf(feed.arrived, "new record")}`,
      !isStopped && feed.arrived > 0 && ` · ${rate(feed.rate())}/s`,
      feed.skipped > 0 && ` · ${count(feed.skipped)} skipped`,
      feed.backlog > 0 && ` · ${count(feed.backlog)} behind`,
    ];
    const controls = [
      feed.arrived > feed.shown.length + feed.waiting.length &&
        button("Show all since the start", showAll, { class: "small", key: "all" }),
      !isStopped &&
        button(isPaused ? "Resume" : "Pause", () => setPaused(!isPaused), {
          class: "small",
          key: "pause",
        }),
      button(isStopped ? "Restart" : "Stop", isStopped ? run : () => running.abort(), {
        class: "small",
      }),
    ];
    const waiting =
      !isStopped &&
      empty(
        `Waiting for ${selection.filter ? "matches" : "records"}`,
        "New records appear here as they are written.",
      );
    const list = recordList(selection, { status, controls, rows: feed.shown, empty: waiting });
    patch(
      element,
      error !== undefined && failure(error),
      !isStopped && gapNotice(feed.gaps),
      list,
      command && commandBox(command),
    );
  }

  // A row must not move away while it is being selected.
  for (const type of ["pointerdown", "focusin"]) {
    element.addEventListener(type, ({ target }) => {
      if (target instanceof Element && target.closest("tbody")) setPaused(true);
    });
  }
  run();
  return element;
}

/** The newest rows, and the totals since the start. */
class Feed {
  /** @type {Row[]} */
  shown = [];
  /** @type {Row[]} */
  waiting = [];
  /** @type {{ atMs: number, arrived: number }[]} */
  samples = [];
  /** @type {Gaps} */
  gaps = {};
  arrived = 0;
  skipped = 0;
  backlog = 0;

  /** @param {Update} update */
  receive({ rows, outcomes, gaps, arrived, skipped, backlog }) {
    this.waiting.unshift(...rows.reverse());
    this.skipped += skipped + this.waiting.splice(ROW_COUNT_MAX).length;
    this.arrived += arrived;
    Object.assign(this, { gaps, backlog });
    this.samples = [
      ...this.samples.slice(-RATE_UPDATE_COUNT),
      { atMs: performance.now(), arrived: this.arrived },
    ];
    for (const row of [...this.waiting, ...this.shown].filter((it) => it.state === "pending")) {
      row.state = outcomes.find((outcome) => covers(outcome, row))?.state ?? row.state;
    }
  }

  show() {
    this.shown = [...this.waiting.splice(0), ...this.shown].slice(0, ROW_COUNT_MAX);
  }

  rate() {
    const [first, last] = [this.samples[0], this.samples[this.samples.length - 1]];
    return (1000 * (last.arrived - first.arrived)) / Math.max(last.atMs - first.atMs, 1000);
  }
}

/**
 * @param {Outcome} outcome
 * @param {Row} row
 */
function covers({ partition, producerId, firstOffset, markerOffset }, row) {
  if (partition !== row.partition || producerId !== row.producerId) return false;
  return BigInt(firstOffset) <= BigInt(row.offset) && BigInt(row.offset) < BigInt(markerOffset);
}
