// The behaviour that all views share: addresses, the keyboard, themes, live updates and tabs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { routes } from "../../../crates/console/web/routes.js";
import { BAD_TEXTS, checkAccessibility, open, rows, see, visit } from "./browser.js";
import { createTopic, fixture, longTest, startConsole, tool } from "./cluster.js";

const server = await startConsole("--connect", fixture.connectUrl);

test("the keyboard reaches a topic, and updates keep focus and selection", async (t) => {
  await createTopic("keys-b", 1);
  const page = await open(t, server);
  await page.keyboard.type("gt");
  await see(page, "keys-b");
  await page.keyboard.type("/KEYS-");
  await page.waitForFunction(() => document.querySelectorAll("tbody tr").length === 1);
  await page.keyboard.press("ArrowDown");
  await page.keyboard.press("j");
  await page.evaluate(() => getSelection().selectAllChildren(document.activeElement));
  await createTopic("keys-a", 1);
  await see(page, "keys-a");
  assert.equal(await page.evaluate(() => String(getSelection())), "keys-b");
  await page.keyboard.press("Enter");
  await see(page, "End offset");
  assert.equal(await page.title(), "keys-b · Klamm");
  await tool("topics", "--delete", "--topic", "keys-b");
  await see(page, "The topic does not exist");
  await page.goBack();
  assert.equal(await page.getByRole("searchbox").inputValue(), "KEYS-");
  await see(page, "keys-a");
  await checkAccessibility(page);
  await page.keyboard.press("?");
  await see(page.getByRole("dialog"), "Next row");
});

longTest("the order, the page and the theme survive a reload", async (t) => {
  const page = await open(t, server, "/node?id=2");
  const background = () => page.evaluate(() => getComputedStyle(document.body).backgroundColor);
  const light = await background();
  await page.getByRole("button", { name: "Switch between light and dark" }).click();
  await page.getByRole("button", { name: "Key", exact: true }).click();
  await page.getByRole("button", { name: "Next page" }).click();
  await see(page, /^101–/);
  const before = await rows(page, "Configuration");
  assert.deepEqual(
    before,
    before.toSorted((a, b) => (a.Key < b.Key ? -1 : 1)),
  );
  await page.reload();
  assert.deepEqual(await rows(page, "Configuration"), before);
  assert.notEqual(await background(), light);
  await visit(page, "/node", { id: 2, filter: "listener" });
  await checkAccessibility(page);
});

test("bad text in the address of any view stays text", async (t) => {
  const page = await open(t, server);
  for (const bad of fixture.isLong ? BAD_TEXTS : [BAD_TEXTS.join("")]) {
    for (const path of Object.keys(routes)) {
      await visit(page, path, { topic: bad, id: bad, name: bad, filter: bad, sort: bad });
      assert.doesNotMatch(await page.locator("main").textContent(), /(?!\n)[\p{Cc}\p{Cf}]/u, path);
    }
  }
});

longTest("ten tabs stay live, also after the one with the event stream is closed", async (t) => {
  const first = await open(t, server, "/topics");
  const others = [];
  while (others.length < 9) {
    others.push(await first.context().newPage());
    await others.at(-1).goto("/topics?filter=tabs");
    await see(others.at(-1), "No matches");
  }
  await first.close();
  await createTopic("tabs-1", 1);
  for (const page of others) await see(page, "tabs-1");
});

longTest("a stalled tab does not stop the others", async (t) => {
  const stalled = await open(t, server, "/topics");
  const other = await stalled.context().newPage();
  await other.goto("/topics?filter=stall-");
  await see(other, "No matches");
  const tools = await stalled.context().newCDPSession(stalled);
  await tools.send("Debugger.enable");
  await tools.send("Debugger.pause");
  await createTopic("stall-1", 1);
  await see(other, "stall-1");
  await tools.send("Debugger.disable");
  await see(stalled, "stall-1");
});
