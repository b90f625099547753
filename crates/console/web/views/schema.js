// A version of a subject, with its changes from another version.

import { subjectButtons } from "../changes/schemas.js";
import { commandBox } from "../components/command.js";
import { diff } from "../components/diff.js";
import { card, pageHeader, stats } from "../components/layout.js";
import { live } from "../components/live.js";
import { get, url } from "../lib/api.js";
import { h, patch, text } from "../lib/dom.js";
import { UNKNOWN } from "../lib/format.js";

/**
 * @typedef {object} Version
 * @property {number[]} versions All of the subject.
 * @property {number} version
 * @property {number | null} base The version that it is compared with.
 * @property {number} id
 * @property {string} format
 * @property {string | null} compatibility
 * @property {{ name: string, subject: string, version: number }[]} references
 * @property {[string, string][]} lines Each after its sign.
 * @property {string} command
 */

/** @type {import("../lib/router.js").View} */
export default (page) => {
  const subject = page.params.get("subject") ?? "";
  const load = () => get("/api/schema", page.params, page.signal);
  const actions = h("div", { class: "actions" });
  return [
    pageHeader({ title: text(subject), parent: { label: "Schemas", href: "/schemas" }, actions }),
    live(page, load, (/** @type {Version} */ shown) => {
      patch(actions, subjectButtons(subject, shown));
      return render(subject, shown);
    }),
  ];
};

/**
 * @param {string} subject
 * @param {Version} shown
 */
function render(subject, { versions, version, base, id, format, compatibility, ...rest }) {
  const others = versions.filter((number) => number !== version);
  const references = rest.references.map(({ name, ...target }) => link(text(name), target));
  const body = h(
    "div",
    { class: "card-body stack" },
    others.length > 0 && [
      h("p", null, "Show version ", others.map((it) => link(it, { subject, version: it }))),
      h("p", null, "Compare with ", others.map((it) => link(it, { subject, version, base: it }))),
    ],
    references.length > 0 && h("p", null, "References: ", references),
    diff(rest.lines),
  );
  return [
    stats([
      { label: "Version", value: version },
      { label: "Id", value: id },
      { label: "Format", value: format },
      { label: "Compatibility", value: text(compatibility ?? UNKNOWN) },
    ]),
    card({ title: "Schema", aside: base !== null && `with the changes from version ${base}` }, body),
    commandBox(rest.command),
  ];
}

/**
 * @param {import("../lib/dom.js").Child} label
 * @param {import("../lib/api.js").Params} params
 */
function link(label, params) {
  return [h("a", { href: url("/schema", params) }, label), " "];
}
