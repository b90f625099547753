// The frame around every view: navigation, the cluster's health, and the state of the connection.

import { post } from "../lib/api.js";
import { h, patch, text } from "../lib/dom.js";
import { sentence, time } from "../lib/format.js";
import { session } from "../lib/session.js";
import { onUpdate } from "../lib/updates.js";
import { sections } from "../routes.js";
import { badge, tag } from "./badge.js";
import { icon, iconButton } from "./icon.js";
import { notice } from "./layout.js";
import { handleShortcut, showShortcuts } from "./shortcuts.js";
import { toast } from "./toast.js";

/** @import { Status } from "../lib/updates.js" */

export function shell() {
  const links = sections.map((it) => h("a", { href: it.path }, icon(it.icon), it.label));
  const health = h("div", { class: "health", role: "status" }, healthBadge({}));
  const banner = h("div", { class: "banner" });
  const outlet = h("div");
  const main = h("main", { tabindex: -1 }, banner, outlet);
  const sidebar = h(
    "header",
    { class: "sidebar" },
    h("button", { class: "skip", onclick: () => main.focus() }, "Skip to content"),
    brand(),
    h("nav", { "aria-label": "Main" }, links),
    health,
    account(),
  );
  onUpdate((status) => {
    patch(health, h("a", { href: "/" }, healthBadge(status)));
    patch(banner, outage(status));
  });
  addEventListener("keydown", handleShortcut);

  /** @param {string} section */
  function markSection(section) {
    for (const link of links) {
      link.ariaCurrent = link.pathname === section ? "page" : null;
      if (link.ariaCurrent) link.parentElement?.scrollTo(link.offsetLeft - innerWidth / 3, 0);
    }
  }

  return { element: h("div", { class: "shell" }, sidebar, main), outlet, markSection };
}

export function brand() {
  return h("span", { class: "brand" }, h("img", { src: "/assets/logo.svg", alt: "" }), "Klamm");
}

function account() {
  const [first, ...others] = session.bootstrapServers.split(",");
  return [
    h(
      "div",
      { class: "account" },
      h("p", { title: session.bootstrapServers }, first, others.length > 0 && ` +${others.length}`),
      session.user && h("p", null, "Signed in as ", text(session.user)),
      !session.canChange && tag("Read-only"),
      !session.canReadRecords && tag("No records"),
    ),
    h(
      "div",
      { class: "tools" },
      iconButton("theme", "Switch between light and dark", { onclick: switchTheme }),
      iconButton("keyboard", "Keyboard shortcuts", { onclick: showShortcuts }),
      iconButton("exit", "Sign out", { onclick: signOut }),
    ),
  ];
}

/** @param {Status} status */
function healthBadge({ isDisconnected, error, severity }) {
  if (isDisconnected) return badge("neutral", "Disconnected");
  if (error) return badge("critical", "Unreachable");
  if (!severity) return badge("neutral", "Connecting");
  if (severity === "info") return badge("ok", "Brokers healthy");
  return badge(severity, severity === "warning" ? "Warnings" : "Critical");
}

/**
 * Marks a view as stale. If the cluster has never responded, the view itself has the error.
 * @param {Status} status
 */
function outage({ isDisconnected, error, polledMs }) {
  if (isDisconnected) {
    const title = h("strong", null, "The console does not respond. ");
    return notice("warning", title, "This page is out of date. It reconnects automatically.");
  }
  if (!error || !polledMs) return null;
  const title = h("strong", null, "The cluster is unreachable. ");
  return notice(
    "critical",
    title,
    `This is its state at ${time(polledMs)}. `,
    text(sentence(error)),
  );
}

/** Switching back to the system's theme follows the system again. */
function switchTheme() {
  const { dataset } = document.documentElement;
  const opposite = matchMedia("(prefers-color-scheme: dark)").matches ? "light" : "dark";
  dataset.theme = dataset.theme === opposite ? "" : opposite;
  localStorage.setItem("theme", dataset.theme);
}

function signOut() {
  post("/api/session/end").then(
    () => location.reload(),
    (error) => toast(sentence(error.message)),
  );
}
