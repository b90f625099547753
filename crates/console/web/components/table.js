// Tables. The server filters, sorts and pages a list; the address holds that state.

import { get } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { count } from "../lib/format.js";
import { commandBox } from "./command.js";
import { searchField } from "./form.js";
import { gaps } from "./gaps.js";
import { iconButton } from "./icon.js";
import { card, empty } from "./layout.js";
import { live } from "./live.js";

/** @import { Child } from "../lib/dom.js" */
/** @import { Page } from "../lib/router.js" */

/**
 * @template T
 * @typedef {object} Column
 * @property {string} label
 * @property {(row: T) => Child} cell
 * @property {string} [sort] The server's key, if the column is sortable.
 * @property {boolean} [numeric] Right-aligned, and sorted in descending order first.
 * @property {boolean} [wrap] For names and values, which may be long.
 * @property {string} [hint] An explanation of the column.
 */

/**
 * @template T
 * @typedef {object} TableSpec
 * @property {string} label
 * @property {Column<T>[]} columns
 * @property {(row: T) => string | number} key
 * @property {Child} [empty] Shown instead of a table without rows.
 * @property {boolean} [keepsColumns] By default, a phone shows each row as a labelled block.
 */

/**
 * @template T
 * @typedef {object} List A page of a list, as the server sends it.
 * @property {T[]} rows
 * @property {number} total
 * @property {number} offset
 * @property {number} limit
 * @property {import("./gaps.js").Gap[]} gaps
 * @property {string | null} command
 */

/**
 * @template T
 * @param {TableSpec<T>} spec
 * @param {T[]} rows
 * @param {Page} [page] Makes the columns sortable.
 */
export function table(spec, rows, page) {
  if (rows.length === 0 && spec.empty) return spec.empty;
  const { label, columns, key } = spec;
  const head = columns.map((column) => heading(column, page));
  const body = rows.map((row) => {
    const cells = columns.map((column) =>
      h("td", { class: classOf(column), "data-label": column.label }, column.cell(row)),
    );
    return h("tr", { key: key(row) }, cells);
  });
  // A wide table scrolls, which must work with the keyboard too.
  return h(
    "div",
    {
      class: spec.keepsColumns ? "table" : "table stacking",
      tabindex: 0,
      role: "group",
      "aria-label": label,
    },
    h(
      "table",
      { "aria-label": label },
      h("thead", null, h("tr", null, head)),
      h("tbody", null, body),
    ),
  );
}

/**
 * A paged table that follows the list at `path`.
 * @template T
 * @param {Page} page
 * @param {string} path
 * @param {TableSpec<T>} spec
 * @param {(list: any) => Child} none Explains a list without rows.
 */
export function liveTable(page, path, spec, none) {
  const partial = () => empty("Nothing found", "The list is incomplete; see the warning above.");
  const render = (/** @type {List<T>} */ list) =>
    pagedTable(page, { ...spec, empty: list.gaps.length > 0 ? partial() : none(list) }, list);
  return live(page, () => get(path, page.params, page.signal), render);
}

/**
 * A list with its gaps, its pager and its command. Load it with `page.params` as the query.
 * @template T
 * @param {Page} page
 * @param {TableSpec<T>} spec
 * @param {List<T>} list
 */
export function pagedTable(page, spec, list) {
  const content = table({ ...spec, empty: noMatches(page) || spec.empty }, list.rows, page);
  return [
    gaps(list.gaps),
    card({}, content, list.total > list.limit && pager(page, list)),
    list.command && commandBox(list.command),
  ];
}

/** @param {Page} page */
export function noMatches(page) {
  return page.params.has("filter") && empty("No matches", "Try a shorter filter.");
}

/**
 * The field for the parameter `filter`. The key `/` focuses it.
 * @param {Page} page
 * @param {string} label
 */
export function filterBox(page, label) {
  const { input, element } = searchField(label, page.params.get("filter"));
  input.oninput = () => page.setParams({ filter: input.value, offset: null });
  return element;
}

/**
 * @param {Page} page
 * @param {{ offset: number, limit: number, total: number }} list
 */
export function pager(page, { offset, limit, total }) {
  const end = Math.min(offset + limit, total);
  const goTo = (/** @type {number} */ start) => () =>
    page.setParams({ offset: start > 0 ? start : null });
  return h(
    "footer",
    { class: "pager" },
    h("span", null, `${count(offset + 1)}–${count(end)} of ${count(total)}`),
    iconButton("previous", "Previous page", {
      disabled: offset === 0,
      onclick: goTo(offset - limit),
    }),
    iconButton("next", "Next page", { disabled: end === total, onclick: goTo(end) }),
  );
}

/**
 * @param {Column<never>} column
 * @param {Page} [page]
 */
function heading(column, page) {
  const { label, sort, numeric, hint } = column;
  const props = { scope: "col", class: classOf(column), title: hint };
  if (!page || !sort) return h("th", props, label);
  const isSorted = page.params.get("sort") === sort;
  const isDescending = page.params.get("descending") === "true";
  const descending = (isSorted ? !isDescending : numeric) || null;
  const onclick = () => page.setParams({ sort, descending, offset: null });
  const order = isSorted && (isDescending ? "descending" : "ascending");
  return h("th", { ...props, "aria-sort": order }, h("button", { type: "button", onclick }, label));
}

/** @param {Column<never>} column */
function classOf({ numeric, wrap }) {
  return numeric ? "numeric" : wrap && "wrap";
}
