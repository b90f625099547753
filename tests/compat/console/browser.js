// Pages in Chromium. A test fails if one of its pages has an uncaught error, a policy violation,
// an injected element, or a request to another origin.

import assert from "node:assert/strict";
import { after } from "node:test";
import axe from "axe-core";
import { chromium } from "playwright-core";
import { TIMEOUT_MS, fixture } from "./cluster.js";

/** Text for ids and records, which must stay text and must have working URLs. */
export const BAD_TEXTS = [
  `"'><img data-injected src=x onerror=alert(1)>`,
  "javascript:alert(1)",
  "bell\u0007 escape\u001b[2J",
  "mark\u202eesrever",
  "../a/%2F%zz?b=c&d#e+f",
  "..",
];

const browser = await chromium.launch({
  executablePath: fixture.chromium,
  args: [
    "--disable-gpu",
    "--disable-quic",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
  ],
});
after(() => browser.close());

/** Opens a view with the console's token, in a new browser profile that ends with the test. */
export async function open(t, { url }, path = "/", options = {}) {
  const { origin, hash } = new URL(url);
  const viewport = { width: 1280, height: 800 };
  const context = await browser.newContext({ baseURL: origin, viewport, ...options });
  context.setDefaultTimeout(TIMEOUT_MS);
  const faults = [];
  context.on("weberror", (error) => faults.push(error.error().stack));
  context.on("request", (request) => {
    if (new URL(request.url()).origin !== origin) faults.push(`request to ${request.url()}`);
  });
  await context.exposeFunction("reportFault", (fault) => faults.push(fault));
  await context.addInitScript(watchForFaults);
  t.after(async () => {
    await context.close();
    assert.deepEqual(faults, []);
  });
  const page = await context.newPage();
  await page.goto(path + hash);
  await page.locator("h1").waitFor();
  return Object.assign(page, { faults });
}

/** Follows a link to `path`, and waits for the first data of its view. */
export async function visit(page, path, params = {}) {
  await page.evaluate(
    async (address) => {
      document.querySelector("h1").remove();
      (await import("/assets/lib/router.js")).navigate(address);
    },
    `${path}?${new URLSearchParams(params)}`,
  );
  await page.locator("main:has(h1):not(:has(.loading))").waitFor();
}

/** Waits until a text is visible. */
export function see(scope, text) {
  return scope.getByText(text).filter({ visible: true }).first().waitFor();
}

/** The rows of a table, as objects with the column headings as keys. */
export function rows(page, name) {
  return page.getByRole("table", { name, exact: true }).evaluate((table) => {
    const texts = (row) => [...row.cells].map((cell) => cell.textContent.trim());
    const [headings, ...body] = [...table.rows].map(texts);
    return body.map((cells) => Object.fromEntries(cells.map((it, index) => [headings[index], it])));
  });
}

/** A text as pages show it, with escapes for the invisible characters of `BAD_TEXTS`. */
export function shown(text) {
  const escape = (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return text.replace(/[\p{Cc}\p{Cf}]/gu, escape);
}

/** Checks the current view with axe, and that it fits 360 px. The long form checks dark too. */
export async function checkAccessibility(page) {
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(axe.source);
  for (const colorScheme of fixture.isLong ? ["dark", "light"] : ["light"]) {
    await page.emulateMedia({ colorScheme });
    const serious = await page.evaluate(async () => {
      const { violations } = await window.axe.run({ resultTypes: ["violations"], preload: false });
      const found = violations.filter(({ impact }) => ["serious", "critical"].includes(impact));
      return found.map(({ id, nodes }) => `${id}: ${nodes[0].html} ${nodes[0].failureSummary}`);
    });
    assert.deepEqual(serious, [], `${page.url()} in ${colorScheme}: ${serious}`);
  }
  const viewport = page.viewportSize();
  await page.setViewportSize({ width: 360, height: 740 });
  const width = await page
    .locator("html, main .table")
    .evaluateAll((all) => Math.max(...all.map((it) => it.scrollWidth)));
  assert.ok(width <= 360, `${page.url()} is ${width} px wide`);
  await page.setViewportSize(viewport);
}

/** Writes docs/images/console-NAME.png, if main.py was run with `screenshots`. */
export async function screenshot(page, name) {
  if (fixture.images) await page.screenshot({ path: `${fixture.images}/console-${name}.png` });
}

function watchForFaults() {
  addEventListener("securitypolicyviolation", (event) =>
    window.reportFault(`violation of ${event.effectiveDirective}`),
  );
  new MutationObserver(() => {
    const injected = document.querySelector("[data-injected], body script, [href^='javascript' i]");
    if (injected) window.reportFault(`injected ${injected.outerHTML}`);
  }).observe(document, { childList: true, subtree: true });
}
