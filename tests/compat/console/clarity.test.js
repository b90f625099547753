// Pages show all that a reader needs, also on a phone, and forms accept what the pages print.

import assert from "node:assert/strict";
import { test } from "node:test";
import { open, rows, see, visit } from "./browser.js";
import { act, createTopic, eventually, produce, startConsole } from "./cluster.js";
import { begin, click, preview } from "./forms.js";

const server = await startConsole();
const numbers = (count) => Array.from({ length: count }, (_, index) => `n${index}`);

test("a paused live view leads to all its records, and an export states its scope", async (t) => {
  await createTopic("paused", 2);
  await produce("paused", ["earlier"]);
  const page = await open(t, server, "/topic/records?topic=paused&start=live");
  await see(page, /^Live$/);
  await click(page, "Pause");
  await produce("paused", numbers(80));
  await see(page, "80 new records");
  await click(page, "Export");
  await see(page, "Exports the whole topic");
  await see(page, "at most 81 records");
  await click(page, "Cancel");
  await click(page, "Show all since the start");
  await see(page, "1–50");
  await page.getByLabel("Next page").first().click();
  await see(page, "51–80");

  await visit(page, "/topic/records", { topic: "paused", q: "n7", partition: 1 });
  await click(page, "Export");
  const conditions = page.getByRole("list", { name: "Conditions" }).getByRole("listitem");
  assert.deepEqual(await conditions.allTextContents(), ["Partition 1", "Anywhere contains n7"]);
});

test("forms take durations with units", async (t) => {
  const page = await open(t, server, "/topics");
  await begin(page, "Create topic", { Name: "brief", Configuration: "retention.ms=2 d" });
  assert.match((await preview(page)).at(-1), /^retention.ms: – → 172800000/);
});

test("a group that was rewound by an hour is not growing", async (t) => {
  await createTopic("hourly", 1);
  await act("produce_at", "hourly", 0, [120, 30, 20].map((it) => Date.now() - it * 60_000));
  await act("commit", "rewinder", "hourly", [3]);
  const page = await open(t, server, "/group?id=rewinder");
  await see(page, "Caught up");
  await page.waitForTimeout(6000);
  await begin(page, "Reset offsets", { "Reset to": "An hour ago" });
  assert.deepEqual(await preview(page), ["hourly-0: 3 → 1"]);
  await page.keyboard.type("rewinder\n");
  await see(page, /^(Steady|Not consuming|Growing by.*)$/);
  assert.equal(await page.getByText("Growing by").count(), 0);
});

test("a phone shows the state on the map, a whole forecast, and a partition's member", async (t) => {
  await createTopic("narrow", 1);
  await produce("narrow", ["a"]);
  await act("join", "pocket", "narrow", "consumer");
  t.after(() => act("leave", "pocket"));
  const viewport = { width: 360, height: 740 };
  const page = await open(t, server, "/map?topic=narrow", { viewport });
  const { x, width } = await page.getByRole("columnheader", { name: "State" }).boundingBox();
  assert.ok(x + width <= 360, `the column ends at ${x + width} px`);
  await visit(page, "/group", { id: "pocket" });
  await see(page, "No commit in 1 partition");
  const overflows = (all) => all.filter((it) => it.scrollWidth > it.clientWidth).length;
  assert.equal(await page.locator(".stats > div").evaluateAll(overflows), 0);
  await eventually(async () => assert.equal((await rows(page, "Partitions")).length, 1));
  await page.locator("tbody summary").press("Enter");
  await page.locator("tbody details code").waitFor();
});
