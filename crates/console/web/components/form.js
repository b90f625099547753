// Form controls, and the submission of a form to the server.

import { h, patch } from "../lib/dom.js";
import { openDialog } from "./dialog.js";
import { icon } from "./icon.js";
import { failure } from "./layout.js";
import { toast } from "./toast.js";

/** @import { Child, Props } from "../lib/dom.js" */

/**
 * A form that shows the error of its submission, and is submitted only once at a time.
 * @param {() => unknown} submit
 * @param {Child} fields
 * @param {Child} buttons
 */
export function form(submit, fields, buttons) {
  const message = h("div");
  const element = h("form", { class: "stack" }, fields, message, h("footer", null, buttons));
  element.onsubmit = async (event) => {
    event.preventDefault();
    if (element.ariaBusy) return;
    element.ariaBusy = "true";
    patch(message);
    try {
      await submit();
    } catch (error) {
      // The dialog may have been closed while the request was running.
      if (!element.isConnected) toast(failure(error).textContent);
      patch(message, failure(error));
      message.scrollIntoView({ block: "nearest" });
    }
    element.ariaBusy = null;
  };
  return element;
}

/**
 * Opens a dialog with a form, and closes it when the submission has succeeded.
 * @param {{ title: string, verb: string }} labels
 * @param {Child} fields
 * @param {() => Promise<void>} submit
 */
export function formDialog({ title, verb }, fields, submit) {
  const close = () => dialog.close();
  const buttons = [button("Cancel", close), h("button", { class: "primary" }, verb)];
  const content = form(() => submit().then(close), fields, buttons);
  const dialog = openDialog(title, content);
}

/**
 * A button that does not submit its form.
 * @param {Child} label
 * @param {() => unknown} onclick
 * @param {Props} [props]
 */
export function button(label, onclick, props) {
  return h("button", { type: "button", onclick, ...props }, label);
}

/** @param {Props} [props] */
export function textInput(props) {
  return h("input", { autocomplete: "off", autocapitalize: "off", spellcheck: "false", ...props });
}

/**
 * @param {string} label
 * @param {string | null} value
 */
export function searchField(label, value) {
  const input = textInput({ type: "search", "aria-label": label, placeholder: label, value });
  return { input, element: h("div", { class: "filter" }, icon("search"), input) };
}

/**
 * A field for a 32-bit number.
 * @param {number} min
 * @param {Props} [props]
 */
export function numberInput(min, props) {
  return h("input", { type: "number", min, max: 2 ** 31 - 1, ...props });
}

/**
 * A field for an offset. It holds text, because a number would be rounded.
 * @param {Props} [props]
 */
export function offsetInput(props) {
  return textInput({ required: true, pattern: "\\d{1,19}", title: "A whole number", ...props });
}

/**
 * A field for a local time.
 * @param {Props} [props]
 */
export function timeInput(props) {
  return h("input", { type: "datetime-local", step: 1, min: "1970-01-02T00:00", ...props });
}

/**
 * The number in a field, or its time in milliseconds; null if it is empty.
 * @param {HTMLInputElement} input
 */
export function numberOf({ type, value }) {
  if (value === "") return null;
  return type === "datetime-local" ? new Date(value).getTime() : Number(value);
}

/**
 * @param {Record<string, string>} labels By value.
 * @param {Props} [props]
 */
export function select(labels, props) {
  const options = Object.entries(labels).map(([value, label]) => h("option", { value }, label));
  const element = h("select", props, options);
  element.selectedIndex = Math.max(element.selectedIndex, 0);
  return element;
}

/**
 * @param {string} label
 * @param {Props} [props]
 */
export function checkbox(label, props) {
  const input = h("input", { type: "checkbox", ...props });
  return { input, element: h("label", { class: "checkbox" }, input, label) };
}

/**
 * Shows the fields for the selected option. Other fields are detached, so they are not validated.
 * @param {HTMLSelectElement} choice
 * @param {Record<string, Child>} fields By value.
 */
export function dependent(choice, fields) {
  const element = h("div", { class: "dependent" });
  const show = () => element.replaceChildren(...h("div", null, fields[choice.value]).childNodes);
  choice.addEventListener("change", show);
  show();
  return element;
}

/** @param {...Child} fields */
export function fieldRow(...fields) {
  return h("div", { class: "field-row" }, fields);
}

/**
 * The `name=value` lines of a field.
 * @param {HTMLTextAreaElement} area
 */
export function pairsOf(area) {
  const lines = area.value.split("\n").filter((line) => line.trim());
  return lines.map((line) => {
    const at = line.indexOf("=");
    if (at < 0) throw new Error(`write "${line}" as name=value`);
    return [line.slice(0, at).trim(), line.slice(at + 1)];
  });
}

/**
 * A field for a list of partitions or brokers.
 * @param {Props} [props]
 */
export function idsInput(props) {
  return textInput({
    pattern: " *\\d{1,10}([, ]+\\d{1,10})* *",
    title: "Numbers, such as 1, 2, 3",
    ...props,
  });
}

/** @param {HTMLInputElement} input */
export function idsOf({ value }) {
  return (value.match(/\d+/g) ?? []).map(Number);
}
