// The export dialog. The browser streams the file to disk, and marks an interrupted one as failed.

import { field } from "../components/dialog.js";
import { dependent, formDialog, select } from "../components/form.js";
import { failure } from "../components/layout.js";
import { get, request, url } from "../lib/api.js";
import { h, patch, text } from "../lib/dom.js";
import { bytes, countOf } from "../lib/format.js";
import { restrictionsOf } from "./query.js";

/** @param {import("../lib/api.js").Params} selection */
export function exportDialog(selection) {
  const format = select({ jsonl: "JSON lines", csv: "CSV" });
  const advice = dependent(format, {
    jsonl: "Keeps every byte, and can be produced again.",
    csv: "For spreadsheets. A cell that would be a formula gets a leading apostrophe.",
  });
  const restrictions = restrictionsOf(selection).map((it) => h("li", null, text(it)));
  const scope =
    restrictions.length > 0
      ? "Exports all records that meet these conditions, not only those on the screen:"
      : "Exports the whole topic, not only the records on the screen.";
  const size = h("div", { role: "status" }, "Counting the records…");
  sizeOf(selection).then(
    (sentence) => patch(size, sentence),
    (error) => patch(size, failure(error)),
  );
  const fields = [
    h("p", null, scope),
    restrictions.length > 0 && h("ul", { "aria-label": "Conditions" }, restrictions),
    size,
    field("Format", format, advice),
  ];
  formDialog({ title: "Export records", verb: "Download" }, fields, download);

  async function download() {
    const href = url("/api/records/export", { ...selection, format: format.value });
    // A download that is rejected would not show the server's reason.
    await (await request(href, {})).body?.cancel();
    h("a", { href, download: "" }).click();
  }
}

/**
 * States how much an export reads. The size assumes that all records of the topic are equally large.
 * @param {import("../lib/api.js").Params} selection
 */
async function sizeOf(selection) {
  const [offsetCount, { topic }] = await Promise.all([
    get("/api/records/count", selection),
    get("/api/topic", { topic: selection.topic }),
  ]);
  const topicBytes = Math.max(topic.sizeBytes ?? 0, topic.remoteBytes ?? 0);
  const share = Math.min(Number(offsetCount) / Number(topic.recordCount), 1);
  const stored = topicBytes * share > 0 ? `, about ${bytes(topicBytes * share)} as stored` : "";
  return `The file has at most ${countOf(offsetCount, "record")}${stored}.`;
}
