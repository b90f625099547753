// The replica map and its timeline, during a reassignment and a failover.

import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { test } from "node:test";
import { BAD_TEXTS, checkAccessibility, open, screenshot, see, visit } from "./browser.js";
import { act, eventually, fixture, produce, startConsole, tool } from "./cluster.js";

const NODES = [1, 2, 3];
const THROTTLED = ["--config", "leader.replication.throttled.replicas=*"];
/** More than a throttled replica gets with its first fetches. */
const BACKLOG = Array(40).fill("x".repeat(100_000));

const server = await startConsole();

function create(topic, assignment, ...options) {
  return tool(
    "topics",
    "--create",
    "--topic",
    topic,
    "--replica-assignment",
    assignment,
    ...options,
  );
}

/** Limits the rate at which node 1 serves replicas that are not in sync, or lifts the limit. */
function throttle(isOn) {
  const key = "leader.replication.throttled.rate";
  const change = isOn ? ["--add-config", `${key}=1000`] : ["--delete-config", key];
  return tool("configs", "--alter", "--entity-type", "brokers", "--entity-name", 1, ...change);
}

/** The role on each node, for each partition row of a topic. */
function roles(page, topic) {
  return page
    .locator(`[data-topic="${topic}"] .partition`)
    .evaluateAll((rows) =>
      rows.map((row) =>
        [...row.querySelectorAll("[data-node]")].map(
          (cell) => cell.querySelector(".replica")?.ariaLabel ?? "",
        ),
      ),
    );
}

function expectRoles(page, topic, expected) {
  return eventually(async () => assert.deepEqual(await roles(page, topic), expected));
}

/** Waits until the map of shop.orders equals `topics --describe`, with all live nodes in sync. */
function expectToolOutput(page, downNode) {
  return eventually(async () => {
    const [{ partitions }] = await tool("topics", "--describe", "--topic", "shop.orders");
    const expected = partitions.map(({ leader, isr }) => {
      assert.deepEqual(
        isr.toSorted(),
        NODES.filter((node) => node !== downNode),
      );
      return NODES.map((node) =>
        node === leader ? "Leader" : isr.includes(node) ? "In sync" : "Offline",
      );
    });
    assert.equal(expected.length, 6);
    assert.deepEqual(await roles(page, "shop.orders"), expected);
  });
}

test("the map follows a reassignment, and a node that is killed and returns", async (t) => {
  const page = await open(t, server, "/map?filter=shop.");
  const events = page.getByRole("log");
  await see(page, "No matches");
  await Promise.all([
    create("shop.orders", "1:2:3,2:3:1,3:1:2,1:3:2,2:1:3,3:2:1"),
    create("shop.payments", "2:1:3,3:2:1,1:3:2,2:3:1"),
    create("shop.returns", "1:2:3", ...THROTTLED),
    create("shop.stock", "1", ...THROTTLED, "--config", "min.insync.replicas=1"),
    throttle(true),
  ]);
  await produce("shop.stock", BACKLOG);
  await expectToolOutput(page);
  await see(events, /topics? created/);

  const plan = `${fixture.scratch}/map-plan.json`;
  const partitions = [{ topic: "shop.stock", partition: 0, replicas: [3] }];
  await writeFile(plan, JSON.stringify({ version: 1, partitions }));
  await tool("reassign-partitions", "--execute", "--reassignment-json-file", plan);
  await expectRoles(page, "shop.stock", [["Leader", "", "Moving"]]);
  await see(page, "leaving");

  await act("kill", 2);
  let restarted;
  try {
    await see(events, "broker 2 fenced");
    await see(events, /\d+ leaders moved/);
    await expectToolOutput(page, 2);
    assert.equal(
      await page.locator('[data-topic="shop.orders"] [data-node="2"] .leader-move').count(),
      2,
    );
    await produce("shop.returns", BACKLOG);
    await checkAccessibility(page);
    await screenshot(page, "map");
    restarted = act("start", 2);
    await expectRoles(page, "shop.returns", [["Leader", "Lagging", "In sync"]]);
  } finally {
    await throttle(false);
    await (restarted ?? act("start", 2));
  }
  await see(events, "broker 2 up");
  await expectToolOutput(page);
  await expectRoles(page, "shop.stock", [["", "", "Leader"]]);
  await page
    .getByRole("img", { name: /^Down from/ })
    .first()
    .waitFor();
  const shapes = await page
    .locator(".legend path")
    .evaluateAll((all) => all.map((it) => it.getAttribute("d")));
  assert.equal(new Set(shapes).size, 5);
});

test("a large map folds into topics, and unfolds by keyboard", async (t) => {
  await Promise.all([
    create("fold.calm", "1"),
    create("fold.wide", [...Array(101).fill(1), 3].join()),
  ]);
  t.after(() => tool("topics", "--delete", "--topic", "fold\\..*"));
  const page = await open(t, server, "/map?filter=fold.");
  await see(page.locator('[data-topic="fold.wide"] [data-node="1"]'), "101");
  assert.equal(await page.locator(".partition").count(), 0);
  await page.getByRole("button", { name: "Partitions of fold.wide" }).press("Enter");
  await see(page, "All 102 partitions");
  assert.match(page.url(), /open=fold.wide/);
  assert.equal(await page.locator(":focus").getAttribute("aria-expanded"), "true");

  if (fixture.isLong) {
    await act("kill", 3);
    try {
      // The troubled topic moves to the top, and so does its last partition.
      await see(page.locator("tbody").first().locator(".partition").first(), "101");
      await checkAccessibility(page);
    } finally {
      await act("start", 3);
    }
  }
  await page.getByRole("link", { name: "All 102 partitions" }).click();
  await page.getByRole("button", { name: "Next page" }).click();
  await expectRoles(page, "fold.wide", [
    ["Leader", "", ""],
    ["", "", "Leader"],
  ]);
  for (const topic of BAD_TEXTS) {
    await visit(page, "/map", { topic, open: topic });
    await see(page, "The topic does not exist");
  }
});
