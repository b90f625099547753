// Pages of records, with the progress of their search and its Stop button.

import { commandBox } from "../components/command.js";
import { button } from "../components/form.js";
import { iconButton } from "../components/icon.js";
import { empty, failure } from "../components/layout.js";
import { stream } from "../lib/api.js";
import { h, patch } from "../lib/dom.js";
import { bytes, count, countOf, duration } from "../lib/format.js";
import { gapNotice, recordList } from "./list.js";

/**
 * @typedef {object} Report
 * @property {import("./list.js").Row[]} rows
 * @property {{ records: number, bytes: number, fraction: number }} progress
 * @property {import("./list.js").Gaps} gaps
 * @property {string | null} cursor
 * @property {boolean} isComplete
 */

/** @type {Report} */
const NOTHING = {
  rows: [],
  progress: { records: 0, bytes: 0, fraction: 0 },
  gaps: {},
  cursor: null,
  isComplete: false,
};

/**
 * @param {import("../lib/api.js").Params} selection
 * @param {AbortSignal} signal
 * @param {string | null} [firstCursor] Restricts the search to some offsets.
 */
export function results(selection, signal, firstCursor = null) {
  const element = h("div", { class: "stack" });
  /** @type {(Report & { elapsedMs: number })[]} Kept, so that going back repeats no search. */
  const pages = [];
  let index = 0;
  let command = "";
  /** @type {AbortController | null} */
  let running = null;

  /** @param {number} wanted */
  async function show(wanted) {
    index = wanted;
    if (element.getBoundingClientRect().top < 0) element.scrollIntoView();
    if (pages[index]?.isComplete) return render();
    const previous = pages[index - 1] ?? { ...NOTHING, cursor: firstCursor };
    const startMs = Date.now();
    running = new AbortController();
    const stopped = AbortSignal.any([signal, running.signal]);
    pages[index] = { ...NOTHING, elapsedMs: 0 };
    render();
    let error;
    try {
      const events = stream("/api/records/search", selection, stopped, { cursor: previous.cursor });
      for await (const { event, data } of events) {
        if (event === "command") command = data;
        if (event !== "page") continue;
        // A cursor omits a partition that was unavailable, so later pages lack it too.
        const gaps = { ...previous.gaps, ...data.gaps };
        pages[index] = { ...pages[index], ...data, gaps, elapsedMs: Date.now() - startMs };
        if (!data.isComplete) render();
      }
    } catch (cause) {
      if (!stopped.aborted) error = cause;
    }
    running = null;
    render(error);
  }

  /** @param {unknown} [error] */
  function render(error) {
    const { rows, progress, gaps, cursor, isComplete, elapsedMs } = pages[index];
    const before = pages.slice(0, index).reduce((sum, page) => sum + page.rows.length, 0);
    const found =
      cursor || before
        ? `${count(before + 1)}–${count(before + rows.length)}`
        : countOf(rows.length, "record");
    const percent = `${Math.floor(progress.fraction * 100)} %`;
    const state = running
      ? `Reading… ${percent}`
      : !isComplete
        ? `Stopped at ${percent}`
        : rows.length > 0
          ? found
          : "Finished";
    const effort = ` · searched ${countOf(progress.records, "record")} (${bytes(progress.bytes)}) in ${duration(elapsedMs)}`;
    const pager = () => [
      iconButton("previous", "Previous page", {
        key: "previous",
        disabled: index === 0,
        onclick: () => running || show(index - 1),
      }),
      iconButton("next", "Next page", {
        key: "next",
        disabled: !running && !cursor,
        onclick: () => running || show(index + 1),
      }),
    ];
    const control = running
      ? button("Stop", () => running?.abort(), { class: "small" })
      : !isComplete && button("Restart", () => show(index), { class: "small" });
    const parts = {
      status: [h("strong", null, state), selection.filter != null && effort],
      controls: [control, pager()],
      rows,
      empty: isComplete && nothingFound(selection, before > 0 || Object.keys(gaps).length > 0),
      fraction: running ? progress.fraction : undefined,
    };
    const footer = cursor && h("footer", { class: "pager" }, h("span", null, found), pager());
    element.ariaBusy = running && "true";
    patch(
      element,
      error !== undefined && failure(error),
      gapNotice(gaps),
      recordList(selection, parts, footer),
      command && commandBox(command),
    );
  }

  show(0);
  return element;
}

/**
 * @param {import("../lib/api.js").Params} selection
 * @param {boolean} isPartial Whether earlier pages or unavailable partitions may have records.
 */
function nothingFound({ filter }, isPartial) {
  if (isPartial) return empty("No further records were found");
  return filter
    ? empty("No matches", "No record in this range meets all conditions.")
    : empty("No records", "Nothing was written in this range, or retention has deleted it.");
}
