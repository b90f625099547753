// The button that resets the offsets of a group.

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
import { changeButton } from "./review.js";

const TARGETS = {
  earliest: "The earliest record",
  latest: "The end",
  timestamp: "A time",
  offset: "An offset",
  shift: "A distance from the current offset",
};

/** @param {string} group */
export function resetOffsetsButton(group) {
  return changeButton("Reset offsets", () => {
    const topic = textInput({ placeholder: "All topics of the group" });
    const partitions = idsInput({ placeholder: "All" });
    const kind = select(TARGETS);
    const time = timeInput({ required: true });
    const offset = offsetInput();
    const shift = offsetInput({ pattern: "[+\\-]?\\d{1,19}" });
    const details = dependent(kind, {
      timestamp: field("Time", time, "In your time zone."),
      offset: field("Offset", offset),
      shift: field("Distance", shift, "Negative to read records again."),
    });
    const target = () => {
      const value = { timestamp: numberOf(time), offset: offset.value, shift: shift.value }[
        kind.value
      ];
      return value === undefined ? kind.value : { [kind.value]: value };
    };
    return {
      fields: [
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
  });
}
