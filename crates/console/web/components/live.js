// A part of a view that follows the cluster.

import { ApiError } from "../lib/api.js";
import { h, patch } from "../lib/dom.js";
import { onUpdate } from "../lib/updates.js";
import { failure, loading } from "./layout.js";

/**
 * Loads and renders now, after every update, and when the page's parameters change. One request
 * runs at a time. After a temporary error, the last data stays below the message.
 * @template T
 * @param {import("../lib/router.js").Page} page
 * @param {() => Promise<T>} load
 * @param {(data: T) => import("../lib/dom.js").Child} render
 * @param {EventTarget} [state] Further input of `render`. Its event `change` renders the last data.
 */
export function live(page, load, render, state) {
  const element = h("div", { class: "stack" }, loading());
  /** @type {T | undefined} */
  let data;
  /** @type {(() => HTMLElement) | undefined} */
  let message = loading;
  let isLoading = false;
  let isDue = false;

  async function reload() {
    isDue = true;
    if (isLoading) return;
    isLoading = true;
    while (isDue && !page.signal.aborted) {
      isDue = false;
      await loadOnce().catch(reportError);
    }
    isLoading = false;
  }

  async function loadOnce() {
    try {
      data = await load();
      message = undefined;
    } catch (error) {
      if (error instanceof ApiError && error.status >= 400 && error.status < 500) data = undefined;
      message = () => failure(error);
    }
    draw();
  }

  function draw() {
    if (!page.signal.aborted) patch(element, message?.(), data !== undefined && render(data));
  }

  state?.addEventListener("change", draw, { signal: page.signal });
  onUpdate((status) => status.isDisconnected || reload(), page.signal);
  reload();
  return element;
}
