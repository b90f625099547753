// Distant brokers and browsers: the number of round trips, and a link with little bandwidth.

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { open, see } from "./browser.js";
import { act, createTopic, eventually, longTest, startConsole, tool } from "./cluster.js";

const [FETCH, API_VERSIONS, LIST_REASSIGNMENTS] = [1, 18, 46];
const PARTITION_COUNT = 70;

await createTopic("distant", PARTITION_COUNT);
after(() => tool("topics", "--delete", "--topic", "distant"));

async function openDistant(t, bytesPerSecond) {
  const bootstrap = await act("shape_links", 0.02, bytesPerSecond);
  const server = await startConsole("--bootstrap-server", bootstrap);
  const page = await open(t, server);
  t.after(server.kill);
  return page;
}

function get(page, path) {
  return page.evaluate(async (address) => (await fetch(address)).text(), path);
}

async function requestCount(key, during) {
  const before = await act("link_request_count", key);
  await during();
  return (await act("link_request_count", key)) - before;
}

async function waitForPolls(count) {
  const polled = () => act("link_request_count", LIST_REASSIGNMENTS);
  const before = await polled();
  await eventually(async () => assert.ok((await polled()) >= before + count));
}

test("round trips", async (t) => {
  const page = await openDistant(t, 1e9);

  await t.test("small partitions share the fetches of an export", async () => {
    // The large records exceed what is fetched in advance.
    const values = Array.from({ length: PARTITION_COUNT }, (_, index) =>
      String(index).repeat(index % 30 === 9 ? 50_000 : 1),
    );
    const hex = values.map((value) => Buffer.from(value).toString("hex"));
    const records = hex.map((value, partition) => [{ partition }, null, value, []]);
    await act("produce_bytes", "distant", records);
    const count = await requestCount(FETCH, async () => {
      const lines = (await get(page, "/api/records/export?topic=distant&format=jsonl")).split("\n");
      const exported = lines.filter(Boolean).map((line) => JSON.parse(line).value);
      assert.deepEqual(exported, values);
    });
    assert.ok(count < PARTITION_COUNT / 2, `${count} fetches`);
  });

  await t.test("polls keep their connections", async () => {
    const connectionCount = () => requestCount(API_VERSIONS, () => waitForPolls(2));
    await eventually(async () => assert.equal(await connectionCount(), 0));
  });

  await t.test("scripts are compressed, and a second visit requests none", async () => {
    await see(page, "Quorum");
    await page.goto("/");
    const scripts = await page.evaluate(() => {
      const resources = performance.getEntriesByType("resource").map((it) => it.toJSON());
      return resources.filter(({ name }) => name.endsWith(".js"));
    });
    assert.ok(scripts.some((it) => it.encodedBodySize < it.decodedBodySize));
    assert.ok(scripts.every((it) => it.transferSize === 0));
  });
});

longTest("brokers are not reported as down while their metadata is in transit", async (t) => {
  await act("commit", "distant", "distant", [0]);
  t.after(() => tool("consumer-groups", "--delete", "--group", "distant"));
  const near = await open(t, await startConsole());
  const { partitionCount } = JSON.parse(await get(near, "/api/overview"));
  // At 42 bytes per partition, the metadata takes longer than the timeout for a silent broker.
  const page = await openDistant(t, partitionCount * 13);
  for (const path of ["overview", "groups", "group?id=distant"]) {
    const response = await get(page, `/api/${path}`);
    assert.deepEqual(JSON.parse(response).gaps, [], response);
  }
});
