// Shows the view of the address, and follows links without loading a new page.

import { url } from "./api.js";
import { BASE, localPath } from "./base.js";
import { h } from "./dom.js";
import { onUpdate, refresh } from "./updates.js";

/**
 * @typedef {object} Page One visit of a view.
 * @property {URLSearchParams} params The query of the address; always current.
 * @property {AbortSignal} signal Aborted when the view is left.
 * @property {(changes: import("./api.js").Params) => void} setParams Changes the address in place,
 *   and reloads the live parts. A null or empty value removes its parameter.
 */
/** @typedef {(page: Page) => import("./dom.js").Child} View */
/** @typedef {{ section: string, load: () => Promise<{ default: View }> }} Route */

/** @param {string} address */
export function navigate(address) {
  const target = BASE + address;
  if (target !== location.pathname + location.search) history.pushState(null, "", target);
  dispatchEvent(new PopStateEvent("popstate"));
}

/**
 * @param {Record<string, Route>} routes
 * @param {HTMLElement} outlet
 * @param {(section: string) => void} markSection
 */
export function startRouter(routes, outlet, markSection) {
  let visit = new AbortController();

  /** @param {Event} [event] Absent for the first view. */
  async function show(event) {
    visit.abort();
    visit = new AbortController();
    const page = newPage(visit.signal);
    const route = routes[localPath(location)] ?? routes["*"];
    markSection(route.section);
    const module = await route.load().catch(() => null);
    if (page.signal.aborted) return;
    for (const dialog of document.querySelectorAll("dialog")) dialog.close();
    const content = module?.default(page) ?? reloadWhenConnected(page);
    outlet.replaceChildren(h("div", { class: "stack" }, content));
    const heading = outlet.querySelector("h1");
    document.title = heading ? `${heading.textContent} · Klamm` : "Klamm";
    if (event) {
      scrollTo(0, 0);
      heading?.focus({ preventScroll: true });
    }
  }

  addEventListener("popstate", show);
  addEventListener("click", followLink);
  show();
}

/**
 * @param {AbortSignal} signal
 * @returns {Page}
 */
function newPage(signal) {
  const params = new URLSearchParams(location.search);
  return {
    params,
    signal,
    setParams(changes) {
      if (signal.aborted) return;
      for (const [name, value] of Object.entries(changes)) {
        if (value == null || value === "") params.delete(name);
        else params.set(name, String(value));
      }
      history.replaceState(null, "", url(location.pathname, params));
      refresh();
    },
  };
}

/**
 * A browser never retries a module that has failed to load, so only a new page can show the view.
 * @param {Page} page
 */
function reloadWhenConnected({ signal }) {
  let wasDisconnected = false;
  onUpdate(({ isDisconnected = false }) => {
    if (wasDisconnected && !isDisconnected) location.reload();
    wasDisconnected = isDisconnected;
  }, signal);
  refresh();
  const reload = h("button", { onclick: () => location.reload() }, "Reload");
  return h("div", { class: "card empty" }, "This view could not be loaded.", reload);
}

/** @param {MouseEvent} event */
function followLink(event) {
  const link = event.target instanceof Element && event.target.closest("a");
  const hasModifier = event.ctrlKey || event.metaKey || event.shiftKey || event.altKey;
  if (!link || hasModifier || event.defaultPrevented || link.hasAttribute("download")) return;
  if (link.origin !== location.origin || localPath(link).startsWith("/api/")) return;
  event.preventDefault();
  navigate(localPath(link) + link.search);
}
