// Stops each service behind the pages of a local cluster. A page must say what it cannot know.

import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { after, test } from "node:test";
import { open, rows, see, visit } from "./browser.js";
import { act, eventually, fixture, klamm, printedUrl } from "./cluster.js";
import { begin, click, fill, preview } from "./forms.js";

// Hides the shared cluster from the commands that look for local nodes.
process.env.KLAMM_SCOPE += "-outages";

const run = (line, input) => klamm(line.split(" "), input);
const DIRECTORY = "--data outages";
const port = (await act("free_ports", 8)) + 3;
const parts = `--tiered-storage --schema-registry-port ${port + 4} --connect-port 0 --console-port 0`;
const started = await run(`cluster start --nodes 3 --port ${port} ${DIRECTORY} ${parts}`);
after(() => run(`cluster stop ${DIRECTORY}`));
const server = { url: printedUrl(started) };

async function pidOf(isWanted) {
  const status = await run(`cluster status ${DIRECTORY} --output json`);
  return status.trim().split("\n").map(JSON.parse).find(isWanted).pid;
}

async function kill(part) {
  process.kill(await pidOf((it) => part.test(it.part ?? "")), "SIGKILL");
}

test("a tiered topic shows its size in the tier, also before its deletion", async (t) => {
  await run("topics create old -p 1 remote.storage.enable=true local.retention.ms=1s segment.ms=1s");
  await run("produce old", "a\nb\n");
  await run("consume old --all --group archiver");
  const page = await open(t, server, "/topic?topic=old");
  await eventually(async () => {
    await run("produce old", "c\n");
    assert.match(await page.locator(".stats").textContent(), /Size in the tier\s*[1-9]/);
  });
  await begin(page, "Delete");
  await preview(page);
  await see(page, /The topic has \d+ records, with .* and [1-9].* in the tier/);
  await see(page, "It is read by 1 group: archiver.");
});

test("a stopped registry is an error", async (t) => {
  const schema = { type: "record", name: "R", fields: [{ name: "n", type: "int" }] };
  await writeFile(`${fixture.scratch}/n.avsc`, JSON.stringify(schema));
  await run(`schemas register numbers-value n.avsc --url http://127.0.0.1:${port + 4}`);
  await run("topics create numbers");
  await run("produce numbers", '{"n":4711}\n');
  const page = await open(t, server, "/schemas");
  await see(page, "numbers-value");
  await kill(/registry/);
  await visit(page, "/topic/records", { topic: "numbers", q: "4711" });
  await see(page, /registry is unavailable/);
  await click(page, "Export");
  await click(page, "Download");
  await see(page.getByRole("dialog"), /registry is unavailable/);
  await click(page, "Cancel");
  await click(page, "Produce");
  await fill(page, { Value: "plain" });
  await click(page.getByRole("dialog"), "Produce");
  await see(page.getByRole("dialog"), /registry is unavailable/);
  await page.goto("/schemas");
  await see(page, /registry is unavailable/);
});

test("a failed task and a dead worker are not healthy", async (t) => {
  const config = { "connector.class": "FileStreamSink", topics: "old", file: "/no/such/file" };
  await writeFile(`${fixture.scratch}/sink.json`, JSON.stringify({ name: "sink", config }));
  await run("connectors apply sink.json").catch(() => "It reports the failed task.");
  const page = await open(t, server, "/connectors");
  await see(page, "Tasks failed");
  await kill(/connect/i);
  await page.goto("/");
  await see(page, "The connectors could not be checked");
  await see(page, "Brokers up");
  assert.equal(await page.getByText(/^(The cluster is healthy|Healthy)/).count(), 0);
  await page.goto("/connectors");
  await page.getByRole("alert").waitFor();
  assert.equal(await page.getByText("No Connect cluster").count(), 0);
});

test("a poll that a slow broker delays does not report a broker that has returned", async (t) => {
  const page = await open(t, server, "/map");
  const events = () =>
    page.evaluate(async () => (await (await fetch("/api/map")).json()).cluster.timeline.events);
  const phrasesSince = async (ms) =>
    (await events()).flatMap(({ timeMs, phrases }) => (timeMs > ms ? phrases : [])).join();
  // A poll must begin while broker 3 is down, which takes a few attempts.
  for (const downMs of [1000, 1500, 2000]) {
    const slow = await pidOf((it) => it.nodeId === 2);
    process.kill(await pidOf((it) => it.nodeId === 3), "SIGKILL");
    process.kill(slow, "SIGSTOP");
    await page.waitForTimeout(downMs);
    await run(`cluster start 3 ${DIRECTORY}`);
    const returnedMs = Date.now();
    await page.waitForTimeout(5000);
    process.kill(slow, "SIGCONT");
    assert.doesNotMatch(await phrasesSince(returnedMs + 700), /broker 3 unreachable/);
    await see(page.locator(".stats"), "Brokers up3of 3");
  }
});

test("without a quorum, every list says that it may be incomplete", async (t) => {
  const page = await open(t, server, "/groups");
  await eventually(async () => assert.equal((await rows(page, "Groups")).length > 0, true));
  for (const node of [2, 3]) await run(`cluster kill ${node} ${DIRECTORY}`);
  await see(page, /groups may be missing/);
  for (const path of ["/", "/map", "/topics", "/transactions"]) {
    await visit(page, path);
    await see(page, /no active controller|No figures from/i);
  }
});
