// The configuration of a topic or a broker.

import { get } from "../lib/api.js";
import { h, text } from "../lib/dom.js";
import { withUnit } from "../lib/format.js";
import { tag } from "./badge.js";
import { live } from "./live.js";
import { filterBox, pagedTable } from "./table.js";

/** @import { Column, TableSpec } from "./table.js" */

/**
 * @typedef {object} Config
 * @property {string} name
 * @property {string | null} value
 * @property {boolean} isSensitive
 * @property {boolean} isEditable
 * @property {keyof typeof SOURCES | "default"} source
 * @property {string | null} inherited
 */

const SOURCES = {
  topic: "Topic override",
  broker: "Broker override",
  cluster: "Cluster default",
  file: "Broker file",
};

/**
 * @param {import("../lib/router.js").Page} page
 * @param {string} path
 * @param {Column<Config>[]} [moreColumns]
 */
export function configTable(page, path, moreColumns = []) {
  /** @type {TableSpec<Config>} */
  const spec = {
    label: "Configuration",
    key: (row) => row.name,
    columns: [
      { label: "Key", sort: "name", wrap: true, cell: (row) => h("code", null, text(row.name)) },
      { label: "Value", wrap: true, cell: valueCell },
      { label: "Source", sort: "source", wrap: true, cell: sourceCell },
      ...moreColumns,
    ],
  };
  const load = () => get(path, page.params, page.signal);
  return [filterBox(page, "Filter keys"), live(page, load, (list) => pagedTable(page, spec, list))];
}

/** @param {Config} config */
function valueCell({ name, value, isSensitive }) {
  if (!value)
    return h(
      "em",
      { class: "muted" },
      isSensitive ? "hidden" : value === null ? "not set" : "empty",
    );
  const readable = withUnit(name, value);
  return [h("code", null, text(value)), readable && h("span", { class: "note" }, readable)];
}

/** @param {Config} config */
function sourceCell({ name, value, source, inherited }) {
  if (source === "default") return h("span", { class: "muted" }, "Default");
  const replaced = inherited && inherited !== value && (withUnit(name, inherited) ?? inherited);
  return [
    tag(SOURCES[source]),
    replaced && h("span", { class: "note" }, "instead of ", text(replaced)),
  ];
}
