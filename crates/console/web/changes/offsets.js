// The buttons that reset the offsets of a group.

import { field } from "../components/dialog.js";
import {
  dependent,
  fieldRow,
  idsInput,
  idsOf,
  numberOf,
  offsetInput,
  select,
  textInput,
  timeInput,
} from "../components/form.js";
import { h } from "../lib/dom.js";
import { changeButton, changeColumns } from "./review.js";

/** @import { Partition } from "../views/group.js" */

const TARGETS = {
  earliest: "The earliest record",
  latest: "The end",
  hourAgo: "An hour ago",
  timestamp: "A time",
  offset: "An offset",
  shift: "A distance from the current offset",
};

/** @param {string} group */
export function resetOffsetsButton(group) {
  return changeButton("Reset offsets", () => reset(group));
}

/** @param {string} group */
export function skipColumns(group) {
  return changeColumns((/** @type {Partition} */ row) => {
    if (row.committedOffset === null) return null;
    const title = `Skip records of ${row.topic}-${row.partition}`;
    const props = { class: "small quiet", "aria-label": title };
    return changeButton("Skip", () => ({ title, ...reset(group, row) }), props);
  });
}

/**
 * @param {string} group
 * @param {Partition} [skipped] Fills in the form to skip one offset of this partition.
 */
function reset(group, skipped) {
  const topic = textInput({ placeholder: "All topics of the group", value: skipped?.topic });
  const partitions = idsInput({ placeholder: "All", value: skipped?.partition });
  const kind = select(TARGETS, { value: skipped && "shift" });
  const time = timeInput({ required: true });
  const offset = offsetInput();
  const shift = offsetInput({ pattern: "[+\\-]?\\d{1,19}", value: skipped && 1 });
  const details = dependent(kind, {
    timestamp: field("Time", time, "In your time zone."),
    offset: field("Offset", offset),
    shift: field("Distance", shift, "Negative to read records again."),
  });
  const target = () => {
    if (kind.value === "hourAgo") return { timestamp: Date.now() - 3_600_000 };
    const value = { timestamp: numberOf(time), offset: offset.value, shift: shift.value }[
      kind.value
    ];
    return value === undefined ? kind.value : { [kind.value]: value };
  };
  return {
    fields: [
      h("p", { class: "muted" }, "The consumers of the group must be stopped."),
      fieldRow(field("Reset to", kind), details),
      fieldRow(field("Topic", topic), field("Partitions", partitions)),
    ],
    request: () => ({
      kind: "resetOffsets",
      group,
      topic: topic.value || null,
      partitions: idsOf(partitions),
      target: target(),
    }),
  };
}
