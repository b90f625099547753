// The export dialog. The browser streams the file to disk, and marks an interrupted one as failed.

import { field } from "../components/dialog.js";
import { dependent, formDialog, select } from "../components/form.js";
import { request, url } from "../lib/api.js";
import { h } from "../lib/dom.js";

/** @param {import("../lib/api.js").Params} selection */
export function exportDialog(selection) {
  const format = select({ jsonl: "JSON lines", csv: "CSV" });
  const advice = dependent(format, {
    jsonl: "Keeps every byte, and can be produced again.",
    csv: "For spreadsheets. A cell that would be a formula gets a leading apostrophe.",
  });
  const fields = [
    h(
      "p",
      null,
      "Exports all records of the current search, not only this page, partition by partition.",
    ),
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
