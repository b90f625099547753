// The scenarios of `cargo xtask bench console`. Times end when the page contains the result.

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
const TAB_COUNT = 10;
const FOLLOWED_PER_SECOND = 50_000;
const FRAME = { polling: "raf" };

test(fixture.scenario, async (t) => {
  const figures = await { small, large, records }[fixture.scenario](t);
  await writeFile(`${fixture.scratch}/figures.json`, JSON.stringify(figures));
});

async function small(t) {
  await act("fill", 100);
  const starts = [];
  for (let index = 0; index < REPEAT_COUNT; index++) {
    const startMs = Date.now();
    const server = await startConsole();
    await fetch(server.origin);
    starts.push(Date.now() - startMs);
    await server.kill();
  }
  return { start_ms: median(starts), ...(await cluster(t, 100)) };
}

async function large(t) {
  await act("fill", fixture.records / 100);
  return cluster(t, fixture.records / 100);
}

async function cluster(t, groupCount) {
  await tool("topics", "--create", "--topic", "watched", "--replica-assignment", "1:2:3");
  const idlePercent = await brokerCpuPercent();
  const server = await startConsole();
  const page = await open(t, server);
  const paint = await page.waitForFunction(
    () => performance.getEntriesByName("first-contentful-paint")[0]?.startTime,
  );
  const paint_ms = await paint.jsonValue();
  await page.locator("tbody tr").first().waitFor();
  const cpu_percent = Math.max(0, (await brokerCpuPercent()) - idlePercent);
  const lists = [];
  for (const path of ["/topics", "/groups", "/map", "/transactions"])
    lists.push(await listMs(page, path));
  const listed = await page.evaluate(async () => (await fetch("/api/groups")).json());
  assert.equal(listed.total, groupCount);
  const leader_ms = await leaderMs(page);
  return {
    paint_ms,
    cpu_percent,
    list_ms: Math.max(...lists),
    leader_ms,
    resident_mib: await tabsMib(page, server),
  };
}

async function brokerCpuPercent() {
  // Long enough to include the slowest poller of the console.
  const seconds = fixture.seconds * (fixture.scenario === "large" ? 8 : 2);
  const before = await act("cpu_seconds_per_broker");
  await setTimeout(seconds * 1000);
  return (100 * ((await act("cpu_seconds_per_broker")) - before)) / seconds;
}

async function listMs(page, path) {
  const startMs = Date.now();
  await page.evaluate((href) => {
    document.querySelector("h1").closest(".stack").remove();
    document.querySelector(`nav a[href="${href}"]`).click();
  }, path);
  return (await appearance(page, "main .card")) - startMs;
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

async function tabsMib(page, server) {
  const paths = ["/", "/map", "/topics", "/groups", "/group?id=group-0"];
  for (let index = 1; index < TAB_COUNT; index++) {
    const tab = await page.context().newPage();
    await tab.goto(paths[index % paths.length]);
    await appearance(tab, "tbody tr");
  }
  await setTimeout(fixture.seconds * 2000);
  const status = await readFile(`/proc/${server.pid}/status`, "utf8");
  return /VmRSS:\s+(\d+)/.exec(status)[1] / 1024;
}

async function records(t) {
  await tool("topics", "--create", "--topic", "searched", "--replica-assignment", "1,2,3,1,2,3");
  await createTopic("followed", 3);
  await load("searched", fixture.records, 1000, -1);
  const page = await open(t, await startConsole());
  await visit(page, "/topic/records", { topic: "searched" });
  await page.getByRole("searchbox").fill("no-such-text");
  const startMs = Date.now();
  await page.keyboard.press("Enter");
  const search_s = ((await appearance(page, "main", "No matches")) - startMs) / 1000;
  await see(page, `searched ${fixture.records.toLocaleString("en")} records`);
  const stop_ms = await stopMs(page);

  await visit(page, "/topic/records", { topic: "followed", start: "live" });
  await see(page, /^Live$/);
  const times = [];
  for (let index = 0; index < REPEAT_COUNT; index++) {
    const [sentMs, shown] = [Date.now(), appearance(page, "tbody", `probe-${index}`)];
    await produce("followed", [`probe-${index}`]);
    times.push((await shown) - sentMs);
  }
  return { search_s, stop_ms, record_ms: Math.max(...times), ...(await typing(page)) };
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
  const loaded = load("followed", count, 100, FOLLOWED_PER_SECOND).then(Date.now);
  await see(page, /\d skipped/);
  await page.keyboard.type("x".repeat(fixture.seconds * 4), { delay: 170 });
  const per_s = (1000 * count) / ((await loaded) - startMs);
  return { key_ms: await page.evaluate(() => Math.max(...window.delays)), per_s };
}

function load(topic, count, size, perSecond) {
  const workload = ["--num-records", count, "--record-size", size, "--throughput", perSecond];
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
