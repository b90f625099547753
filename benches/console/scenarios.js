// The scenarios of `cargo xtask bench console`. Times end when the page contains the result.
//
// The start and the first visit are medians of five, with an empty browser cache. A new leader and
// a new record are the slowest of five. Broker CPU is the increase over an idle cluster. The
// searches find no match in a million uncompressed JSON documents.

import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { open, see, visit } from "../../tests/compat/console/browser.js";
import {
  act,
  createTopic,
  fixture,
  klamm,
  produce,
  startConsole,
  tool,
} from "../../tests/compat/console/cluster.js";

const REPEAT_COUNT = 5;
const ORDER_BYTES = 1000;
const FOLLOWED_PER_SECOND = 50_000;
const FRAME = { polling: "raf" };
const TABS = [
  "/",
  "/map",
  "/topics",
  "/topic?topic=topic-0",
  "/groups",
  "/group?id=group-0",
  "/transactions",
  "/topic/records?topic=orders&start=live",
  "/topic/records?topic=orders&q=no-such-text",
];
/** No order meets these conditions. */
const SEARCHES = {
  text_s: { part: "any", operator: "contains", operand: "no-such-text" },
  regex_s: { part: "value", operator: "matches", operand: String.raw`\b\w+@example\.(org|net)\b` },
  json_s: { part: "value", name: "items[*].price", operator: "gt", operand: "100" },
};

test(fixture.scenario, async (t) => {
  const figures = await { large, records }[fixture.scenario](t);
  await writeFile(`${fixture.scratch}/figures.json`, JSON.stringify(figures));
});

async function large(t) {
  await act("fill", fixture.records / 100);
  return cluster(t, fixture.records / 100);
}

async function cluster(t, groupCount) {
  await tool("topics", "--create", "--topic", "watched", "--replica-assignment", "1:2:3");
  await createOrders(groupCount * 5);
  const seconds = fixture.seconds * (fixture.scenario === "large" ? 4 : 1);
  // From the start, so that it includes the first poll of all groups.
  const measuring = brokerCpuPercents(seconds);
  const server = await startConsole();
  const page = await open(t, server);
  await appearance(page, "tbody tr");
  const busy = await measuring;
  const figures = {
    ...(await firstVisits(t, server)),
    list_ms: await slowestListMs(page, groupCount),
    leader_ms: await leaderMs(page),
    resident_mib: await tabsMib(page, server),
  };
  await page.context().close();
  await server.kill();
  // Last, because the brokers may still be busy just after the topics were created.
  const idle = await brokerCpuPercents(fixture.seconds);
  return { ...figures, cpu_percent: Math.max(0, ...busy.map((it, index) => it - idle[index])) };
}

async function brokerCpuPercents(seconds) {
  const before = await act("broker_cpu_seconds");
  await setTimeout(seconds * 1000);
  const after = await act("broker_cpu_seconds");
  return after.map((it, index) => (100 * (it - before[index])) / seconds);
}

/** The median times to the first paint and to the overview's data, with an empty cache. */
async function firstVisits(t, server) {
  const [paints, overviews] = [[], []];
  for (let index = 0; index < REPEAT_COUNT; index++) {
    const page = await open(t, server);
    const shownMs = await appearance(page, "tbody tr");
    overviews.push(shownMs - (await page.evaluate(() => performance.timeOrigin)));
    const paint = () => performance.getEntriesByName("first-contentful-paint")[0]?.startTime;
    paints.push(await (await page.waitForFunction(paint)).jsonValue());
    await page.context().close();
  }
  return { paint_ms: median(paints), overview_ms: median(overviews) };
}

async function slowestListMs(page, groupCount) {
  const texts = { topics: "topic-0", groups: "group-", map: "topic-0", transactions: "", acls: "" };
  const times = [];
  for (const [name, text] of Object.entries(texts)) {
    const startMs = await page.evaluate((href) => {
      document.querySelector("h1").closest(".stack").remove();
      document.querySelector(`nav a[href="${href}"]`).click();
      return Date.now();
    }, `/${name}`);
    times.push((await appearance(page, "main:has(.card)", text)) - startMs);
  }
  const listed = await page.evaluate(async () => (await fetch("/api/groups")).json());
  assert.equal(listed.total, groupCount);
  return Math.max(...times);
}

/** The longest time from the start of a leader election until the map shows its result. */
async function leaderMs(page) {
  await visit(page, "/map", { filter: "watched" });
  const [plan, times] = [`${fixture.scratch}/plan.json`, []];
  for (let index = 1; index <= REPEAT_COUNT; index++) {
    const replicas = [0, 1, 2].map((place) => ((index + place) % 3) + 1);
    await writeFile(
      plan,
      JSON.stringify({ version: 1, partitions: [{ topic: "watched", partition: 0, replicas }] }),
    );
    await tool("reassign-partitions", "--execute", "--reassignment-json-file", plan);
    // Spreads the elections over the interval between two polls.
    await setTimeout(index * 130);
    const startMs = Date.now();
    const shown = appearance(page, `[data-node="${replicas[0]}"] [data-role="leader"]`);
    await tool(
      "leader-election",
      "--election-type",
      "preferred",
      "--topic",
      "watched",
      "--partition",
      0,
    );
    times.push((await shown) - startMs);
  }
  return Math.max(...times);
}

/** The peak of the console's resident memory, after nine more tabs were opened. */
async function tabsMib(page, server) {
  for (const path of TABS) {
    const tab = await page.context().newPage();
    await tab.goto(path);
    await appearance(tab, "main .card");
  }
  await setTimeout(fixture.seconds * 1000);
  const status = await readFile(`/proc/${server.pid}/status`, "utf8");
  return /VmHWM:\s+(\d+)/.exec(status)[1] / 1024;
}

async function records(t) {
  await createOrders(fixture.records);
  await createTopic("followed", 3);
  const page = await open(t, await startConsole());
  const figures = {};
  for (const [name, condition] of Object.entries(SEARCHES)) {
    const startMs = Date.now();
    await visit(page, "/topic/records", { topic: "orders", where: JSON.stringify([condition]) });
    figures[name] = ((await appearance(page, "main", "No matches")) - startMs) / 1000;
    await see(page, `searched ${fixture.records.toLocaleString("en")} records`);
  }
  const stop_ms = await stopMs(page);

  await visit(page, "/topic/records", { topic: "followed", start: "live" });
  await see(page, /^Live$/);
  const times = [];
  for (let index = 0; index < REPEAT_COUNT; index++) {
    const [sentMs, shown] = [Date.now(), appearance(page, "tbody", `probe-${index}`)];
    await produce("followed", [`probe-${index}`]);
    times.push((await shown) - sentMs);
  }
  return { ...figures, stop_ms, record_ms: Math.max(...times), ...(await typing(page)) };
}

/** Repeats the search, and stops it after 50 ms. */
async function stopMs(page) {
  const clickedMs = await page.evaluate(async () => {
    document.querySelector("form[role=search]").requestSubmit();
    const dueMs = Date.now() + 50;
    await new Promise((resolve) => window.setTimeout(resolve, 50));
    [...document.querySelectorAll("button")].find((it) => it.textContent === "Stop").click();
    return dueMs;
  });
  return (await appearance(page, "main", "Stopped at")) - clickedMs;
}

/** The longest time from a key press until the next frame, while records are followed. */
async function typing(page) {
  await page.getByRole("searchbox").focus();
  await page.evaluate(() => {
    window.delays = [];
    addEventListener("keydown", ({ timeStamp }) => {
      const record = () => window.delays.push(performance.now() - timeStamp);
      requestAnimationFrame(() => window.setTimeout(record));
    });
  });
  const [startMs, count] = [Date.now(), FOLLOWED_PER_SECOND * fixture.seconds];
  const loaded = load("followed", count, FOLLOWED_PER_SECOND, "--record-size", 100).then(Date.now);
  await see(page, /\d skipped/);
  await page.keyboard.type("x".repeat(fixture.seconds * 4), { delay: 170 });
  const per_s = (1000 * count) / ((await loaded) - startMs);
  return { key_ms: await page.evaluate(() => Math.max(...window.delays)), per_s };
}

/** Creates a topic of JSON documents. */
async function createOrders(count) {
  const orders = Array.from({ length: 1000 }, (_, id) => {
    const items = Array.from({ length: 12 }, (_, index) => ({
      sku: `sku-${(id + index) * 7919}`,
      name: "Grüner Tee",
      quantity: index + 1,
      price: ((id * index) % 10_000) / 100,
    }));
    const order = { id, items, customer: { email: `user${id}@example.com` }, note: "" };
    order.note = "x".repeat(ORDER_BYTES - Buffer.byteLength(JSON.stringify(order)));
    return JSON.stringify(order);
  });
  await writeFile(`${fixture.scratch}/orders.jsonl`, orders.join("\n"));
  await tool("topics", "--create", "--topic", "orders", "--replica-assignment", "1,2,3,1,2,3");
  await load("orders", count, -1, "--payload-file", "orders.jsonl");
}

function load(topic, count, perSecond, ...payload) {
  const workload = ["--num-records", count, "--throughput", perSecond, ...payload];
  return klamm([
    "producer-perf-test",
    "--bootstrap-server",
    fixture.bootstrap,
    "--topic",
    topic,
    ...workload,
  ]);
}

/** The time of the first frame that has the element, with the text in it. */
async function appearance(page, selector, text = "") {
  const look = ([element, part]) =>
    document.querySelector(element)?.textContent.includes(part) && Date.now();
  return (await page.waitForFunction(look, [selector, text], FRAME)).jsonValue();
}

function median(values) {
  return values.toSorted((a, b) => a - b)[values.length >> 1];
}
