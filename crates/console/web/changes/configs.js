// The column of a configuration table that sets and removes overrides.

import { field } from "../components/dialog.js";
import { textInput } from "../components/form.js";
import { h, plain, text } from "../lib/dom.js";
import { withUnit } from "../lib/format.js";
import { changeButton, changeColumns } from "./review.js";

/** @import { Config } from "../components/config-table.js" */

/** @param {{ topic: string } | { broker: number }} resource */
export function configColumns(resource) {
  return changeColumns((/** @type {Config} */ { name, value, isSensitive, isEditable, source }) => {
    if (!isEditable) return null;
    const setTo = (/** @type {string | null} */ to) => ({
      kind: "editConfig",
      resource,
      values: { [name]: to },
    });
    const props = (/** @type {string} */ verb) => ({
      class: "small quiet",
      key: verb,
      "aria-label": `${verb} ${plain(name)}`,
    });
    const reset = () => ({ title: "Remove override", request: () => setTo(null) });
    const edit = () => {
      const input = textInput({ value, type: isSensitive && "password" });
      const readable = h("span", null, withUnit(name, input.value));
      input.oninput = () => (readable.textContent = withUnit(name, input.value));
      const fields = field(text(name), input, readable);
      return { title: "Edit configuration", fields, request: () => setTo(input.value) };
    };
    return [
      source in resource && changeButton("Reset", reset, props("Reset")),
      changeButton("Edit", edit, props("Edit")),
    ];
  });
}
