// The search form. The address holds its state, so every search has a URL.

import {
  button,
  checkbox,
  dependent,
  numberInput,
  numberOf,
  offsetInput,
  searchField,
  select,
  textInput,
  timeInput,
} from "../components/form.js";
import { icon, iconButton } from "../components/icon.js";
import { h } from "../lib/dom.js";
import { dateTime } from "../lib/format.js";

/** @import { Params } from "../lib/api.js" */
/** @typedef {Record<"part" | "name" | "operator" | "operand", string>} Condition */

const STARTS = {
  "": "Newest first",
  oldest: "Oldest first",
  offset: "From offset",
  time: "From time",
  live: "Follow live",
};
const DECODERS = {
  "": "automatic",
  text: "text",
  hex: "hex",
  short: "Short",
  integer: "Integer",
  long: "Long",
  float: "Float",
  double: "Double",
  uuid: "UUID",
  schema: "schema id and payload",
  timeWindow: "time window",
  sessionWindow: "session window",
  windowStore: "window store",
};
/** A path in a list of columns. A comma in a quoted name separates nothing. */
const COLUMN = /(?:\["[^"]*"\]|[^,])+/g;
const PARTS = { value: "Value", key: "Key", header: "Header", any: "Anywhere" };
const OPERATORS = {
  contains: "contains",
  notContains: "does not contain",
  matches: "matches regex",
  eq: "=",
  ne: "≠",
  lt: "<",
  le: "≤",
  gt: ">",
  ge: "≥",
  null: "is null",
  notNull: "is not null",
};

/**
 * @param {URLSearchParams} params
 * @param {(changes: Params) => void} submit
 */
export function queryForm(params, submit) {
  const bound = (/** @type {string} */ name, /** @type {string} */ label) => ({
    "aria-label": label,
    placeholder: label,
    value: params.get(name),
  });
  const localTime = (/** @type {string | number | null} */ ms) => ms && dateTime(ms).slice(0, 19);
  const search = searchField("Search keys, values and headers", params.get("q"));
  const start = select(STARTS, { "aria-label": "Start", value: params.get("start") });
  const offset = offsetInput({ ...bound("offset", "Offset"), class: "short" });
  const since = timeInput({
    "aria-label": "From",
    required: true,
    value: localTime(params.get("since") ?? Date.now() - 3_600_000),
  });
  const until = timeInput({ "aria-label": "Until", value: localTime(params.get("until")) });
  const partition = numberInput(0, {
    ...bound("partition", "Partition"),
    placeholder: "All partitions",
    class: "short",
  });
  const committed = checkbox("Committed only", { checked: params.has("committed") });
  const keyDecoder = decoderSelect("Key", params.get("keyDecoder"));
  const valueDecoder = decoderSelect("Value", params.get("valueDecoder"));
  const fields = textInput({
    ...bound("fields", "JSON fields as columns"),
    placeholder: "JSON fields as columns: customer.city, key:id",
  });
  const conditions = h("div", { class: "conditions" }, conditionsOf(params).map(conditionRow));
  const addCondition = () =>
    conditions.appendChild(conditionRow({})).querySelector("input")?.focus();
  const element = h(
    "form",
    { class: "query", role: "search" },
    h(
      "div",
      { class: "toolbar" },
      search.element,
      start,
      dependent(start, { offset, time: [since, "to", until] }),
      partition,
      committed.element,
      button([icon("plus"), "Condition"], addCondition),
      h("button", { class: "primary" }, "Search"),
    ),
    conditions,
    h("div", { class: "toolbar decoders" }, keyDecoder, valueDecoder, fields),
  );
  for (const control of [start, committed.input, keyDecoder, valueDecoder]) {
    control.addEventListener("change", () => element.checkValidity() && element.requestSubmit());
  }
  element.onsubmit = (event) => {
    event.preventDefault();
    const stated = [...conditions.querySelectorAll("fieldset")].map(conditionOf);
    submit({
      q: search.input.value,
      start: start.value,
      offset: offset.isConnected ? offset.value : null,
      since: since.isConnected ? numberOf(since) : null,
      until: until.isConnected ? numberOf(until) : null,
      partition: numberOf(partition),
      committed: committed.input.checked || null,
      where: stated.length > 0 ? JSON.stringify(stated) : null,
      keyDecoder: keyDecoder.value,
      valueDecoder: valueDecoder.value,
      fields: fields.value,
    });
  };
  return element;
}

/**
 * The parameters of the API for those of the address.
 * @param {URLSearchParams} params
 * @returns {Params}
 */
export function selectionOf(params) {
  const [start, operand, conditions] = [params.get("start"), params.get("q"), conditionsOf(params)];
  if (operand) conditions.push({ part: "any", operator: "contains", operand });
  const { fields, ...decoders } = viewOf(params);
  const columns = (fields?.match(COLUMN) ?? []).map((it) => it.trim()).filter(Boolean);
  return {
    ...decoders,
    columns: columns.length > 0 ? JSON.stringify(columns) : null,
    topic: params.get("topic") ?? "",
    partition: params.get("partition"),
    committed: params.has("committed"),
    filter: conditions.length > 0 ? JSON.stringify(conditions) : null,
    ...(start === "oldest" && { offset: 0 }),
    ...(start === "offset" && { offset: params.get("offset") }),
    ...(start === "time" && { since: params.get("since"), until: params.get("until") }),
  };
}

/**
 * The restrictions of a search in words. There are none if it covers the whole topic.
 * @param {Params} selection
 */
export function restrictionsOf({ partition, offset, since, until, committed, filter }) {
  /** @type {Partial<Condition>[]} */
  const conditions = JSON.parse(String(filter ?? "[]"));
  const word = (/** @type {Record<string, string>} */ words, key = "") => words[key] ?? key;
  return [
    partition && `Partition ${partition}`,
    offset && `From offset ${offset}`,
    since && `From ${dateTime(String(since))}`,
    until && `Before ${dateTime(String(until))}`,
    committed && "Committed only",
    ...conditions.map(({ part, name, operator, operand }) =>
      [word(PARTS, part), name, word(OPERATORS, operator), operand].filter(Boolean).join(" "),
    ),
  ]
    .filter(Boolean)
    .map(String);
}

/**
 * The parameters of the address that decide how records are shown.
 * @param {URLSearchParams} params
 */
export function viewOf(params) {
  return {
    keyDecoder: params.get("keyDecoder"),
    valueDecoder: params.get("valueDecoder"),
    fields: params.get("fields"),
  };
}

/**
 * @param {"Key" | "Value"} part
 * @param {string | null} value
 */
function decoderSelect(part, value) {
  const labels = Object.entries(DECODERS).map(([name, label]) => [name, `${part}s: ${label}`]);
  return select(Object.fromEntries(labels), { "aria-label": `${part} decoder`, value });
}

/**
 * A damaged address yields a condition that the server rejects, rather than a wider search.
 * @param {URLSearchParams} params
 * @returns {Partial<Condition>[]}
 */
function conditionsOf(params) {
  try {
    return JSON.parse(params.get("where") ?? "[]").map(Object);
  } catch {
    return [{}];
  }
}

/** @param {Partial<Condition>} condition */
function conditionRow(condition) {
  const props = (/** @type {keyof Condition} */ name, /** @type {string} */ label) => ({
    name,
    "aria-label": label,
    value: typeof condition[name] === "string" ? condition[name] : "",
  });
  const part = select(PARTS, props("part", "Part of the record"));
  const name = textInput(props("name", "JSON field or header name"));
  const operator = select(OPERATORS, props("operator", "Operator"));
  const operand = textInput({ ...props("operand", "Operand"), placeholder: "Text or number" });
  const adapt = () => {
    name.disabled = part.value === "any";
    name.placeholder =
      { any: "", header: "Name (optional)" }[part.value] ?? "JSON field (optional): items[0].sku";
    operand.disabled = ["null", "notNull"].includes(operator.value);
  };
  const remove = () => {
    const { form } = row;
    row.remove();
    form?.querySelector("input")?.focus();
    form?.requestSubmit();
  };
  const row = h(
    "fieldset",
    { class: "toolbar", "aria-label": "Condition", onchange: adapt },
    part,
    name,
    operator,
    operand,
  );
  row.append(iconButton("close", "Remove the condition", { onclick: remove }));
  adapt();
  return row;
}

/** @param {HTMLFieldSetElement} row */
function conditionOf(row) {
  const controls = [...row.querySelectorAll("select"), ...row.querySelectorAll("input")];
  return Object.fromEntries(controls.filter((it) => !it.disabled).map((it) => [it.name, it.value]));
}
