// The dialogs that write records: a typed one, a file, or a copy of one that was found.

import { field } from "../components/dialog.js";
import {
  checkbox,
  dependent,
  fieldRow,
  formDialog,
  numberInput,
  numberOf,
  pairsOf,
  select,
  textInput,
} from "../components/form.js";
import { toast } from "../components/toast.js";
import { post, request, url } from "../lib/api.js";
import { h, plain } from "../lib/dom.js";
import { bytes, countOf } from "../lib/format.js";
import { session } from "../lib/session.js";

/** The server's limit. */
const UPLOAD_BYTES_MAX = 16 * 2 ** 20;
const SOURCES = {
  record: "One record",
  lines: "A file with one value per line",
  whole: "A file as one value",
  jsonl: "An export in JSON lines",
};
const PLACEMENTS = {
  automatic: "Keep it if both topics have equally many",
  keep: "Keep it",
  ignore: "Ignore it, and hash the key as Java does",
};

/**
 * @param {string} topic
 * @param {() => void} onProduced
 */
export function produceDialog(topic, onProduced) {
  const source = select(SOURCES);
  const key = contentField("Key", 1, { auto: "Text; null if blank", text: "Text", hex: "Hex" });
  const value = contentField("Value", 6, {
    text: "Text",
    json: "JSON",
    hex: "Hex",
    null: "Null (tombstone)",
  });
  const headers = h("textarea", { rows: 2, spellcheck: "false", placeholder: "name=value" });
  const file = h("input", { type: "file", required: true });
  const upload = field("File", file, `At most ${bytes(UPLOAD_BYTES_MAX)}.`);
  const placement = placementFields();
  const [keys, values] = ["key", "value"].map((part) =>
    checkbox(`Encode JSON with the latest schema of the topic's ${part}s`),
  );
  const unchecked = checkbox("Ignore the topic's schemas");
  const fields = [
    fieldRow(field("Source", source), placement.partition),
    dependent(source, {
      record: [key.element, value.element, field("Headers", headers, "One per line.")],
      lines: upload,
      whole: upload,
      jsonl: [upload, ...placement.originals],
    }),
    session.hasSchemas && [keys.element, values.element, unchecked.element],
  ];
  formDialog({ title: `Produce to ${plain(topic)}`, verb: "Produce" }, fields, submit);

  function typedRecord() {
    const pairs = pairsOf(headers).map(([name, content]) => ({ key: name, value: content }));
    return new Blob([JSON.stringify({ ...key.read(), ...value.read(), headers: pairs })]);
  }

  async function submit() {
    const isTyped = source.value === "record";
    const body = isTyped ? typedRecord() : file.files?.[0];
    if (body && body.size > UPLOAD_BYTES_MAX) {
      throw new Error(`the file is larger than ${bytes(UPLOAD_BYTES_MAX)}; use klamm produce --format json for an export`);
    }
    const params = {
      topic,
      layout: isTyped ? "jsonl" : source.value,
      encodesKeys: keys.input.checked,
      encodesValues: values.input.checked,
      ignoresSchemas: unchecked.input.checked,
      ...placement.read(),
    };
    const response = await request(url("/api/records/produce", params), { method: "POST", body });
    report(await response.json());
    onProduced();
  }
}

/**
 * @param {{ topic: string, partition: string, offset: string }} place
 * @param {() => void} onProduced
 */
export function replayDialog(place, onProduced) {
  const topic = textInput({ required: true, value: place.topic });
  const placement = placementFields();
  const unchecked = checkbox("Ignore the topic's schemas");
  const fields = [
    h("p", null, "Writes a new record with the same key, value and headers, byte for byte."),
    fieldRow(field("Topic", topic), placement.partition),
    placement.originals,
    session.hasSchemas && unchecked.element,
  ];
  formDialog({ title: "Replay the record", verb: "Replay" }, fields, submit);

  async function submit() {
    const produced = await post(url("/api/record/replay", place), {
      topic: topic.value,
      ignoresSchemas: unchecked.input.checked,
      ...placement.read(),
    });
    report(produced);
    if (topic.value === place.topic) onProduced();
  }
}

/** @param {{ count: number, uncommittedCount: number, last: [number, string] }} produced */
function report({ count, uncommittedCount, last: [partition, offset] }) {
  toast(
    count === 1
      ? `Produced to partition ${partition} at offset ${offset}`
      : `Produced ${countOf(count, "record")}`,
    uncommittedCount > 0 && `; left out ${uncommittedCount} that were markers or not committed`,
  );
}

function placementFields() {
  const partition = numberInput(0, { placeholder: "By key" });
  const placement = select(PLACEMENTS);
  const timestamps = checkbox("Keep the original timestamp");
  return {
    partition: field("Partition", partition),
    originals: [field("Original partition", placement), timestamps.element],
    read: () => ({
      partition: numberOf(partition),
      placement: placement.value,
      keepsTimestamps: timestamps.input.checked,
    }),
  };
}

/**
 * @param {"Key" | "Value"} label
 * @param {number} rows
 * @param {Record<string, string>} notations
 */
function contentField(label, rows, notations) {
  const name = label.toLowerCase();
  const area = h("textarea", { rows, spellcheck: "false" });
  const notation = select(notations, { "aria-label": `Format of the ${name}` });
  notation.onchange = () => (area.disabled = notation.value === "null");
  const read = () => {
    if (notation.value === "hex") return { [`${name}Base64`]: base64OfHex(area.value) };
    // Only a check: the text is produced as it was typed.
    if (notation.value === "json") JSON.parse(area.value);
    const isNull = notation.value === "null" || (notation.value === "auto" && area.value === "");
    return { [name]: isNull ? null : area.value };
  };
  return { read, element: h("div", { class: "content-field" }, field(label, area), notation) };
}

/** @param {string} hex */
function base64OfHex(hex) {
  const digits = hex.replace(/\s/g, "");
  if (digits.length % 2 || /[^\da-f]/i.test(digits))
    throw new Error("write hex as pairs of digits, such as 00 ff 7a");
  return btoa(digits.replace(/../g, (pair) => String.fromCharCode(parseInt(pair, 16))));
}
