// The building blocks of a view: its header, cards, figures, and messages.

import { localPath } from "../lib/base.js";
import { h, text } from "../lib/dom.js";
import { sentence } from "../lib/format.js";
import { icon } from "./icon.js";

/** @import { Child } from "../lib/dom.js" */
/** @typedef {{ label: string, href: string }} Link */

/**
 * The title also becomes that of the browser tab.
 * @param {{ title: Child, subtitle?: Child, parent?: Link, actions?: Child, tabs?: Link[] }} parts
 */
export function pageHeader({ title, subtitle, parent, actions, tabs }) {
  const links = tabs?.map(({ label, href }) => {
    const isCurrent = href.split("?")[0] === localPath(location);
    return h("a", { href, "aria-current": isCurrent && "page" }, label);
  });
  return h(
    "header",
    { class: "page-header" },
    h(
      "div",
      { class: "page-title" },
      parent && h("a", { href: parent.href }, parent.label),
      h("h1", { tabindex: -1 }, title),
      subtitle && h("p", { class: "muted" }, subtitle),
    ),
    actions && h("div", { class: "actions" }, actions),
    links && h("nav", { class: "tabs", "aria-label": "Sections" }, links),
  );
}

/**
 * A table fills a card to its edges; other content goes into an element of class `card-body`.
 * @param {{ title?: string, aside?: Child }} head
 * @param {...Child} children
 */
export function card({ title, aside }, ...children) {
  const extra = aside && h("div", { class: "actions muted" }, aside);
  return h(
    "section",
    { class: "card", key: title },
    title && h("header", null, h("h2", null, title), extra),
    children,
  );
}

/**
 * A row of key figures.
 * @param {{ label: string, value: Child, note?: Child }[]} figures
 */
export function stats(figures) {
  const items = figures.map(({ label, value, note }) =>
    h("div", null, h("dt", null, label), h("dd", null, value, note && h("small", null, note))),
  );
  return h("dl", { class: "card stats" }, items);
}

/**
 * @param {import("./badge.js").Tone} tone
 * @param {...Child} children
 */
export function notice(tone, ...children) {
  const role = tone === "critical" ? "alert" : "status";
  return h(
    "div",
    { class: `notice ${tone}`, role, key: "notice" },
    icon(tone),
    h("div", null, children),
  );
}

/** @param {unknown} error */
export function failure(error) {
  return notice("critical", text(sentence(error instanceof Error ? error.message : String(error))));
}

/**
 * @param {string} title
 * @param {...Child} advice
 */
export function empty(title, ...advice) {
  return h("div", { class: "empty" }, h("strong", null, title), h("p", null, advice));
}

export function loading() {
  return h("div", { class: "empty loading", role: "status", key: "loading" }, "Loading…");
}
