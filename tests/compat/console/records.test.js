// Browsing, searching, following, exporting and producing records.

import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { test } from "node:test";
import {
  BAD_TEXTS,
  checkAccessibility,
  open,
  rows,
  screenshot,
  see,
  shown,
  visit,
} from "./browser.js";
import { act, createTopic, eventually, fixture, produce, startConsole, tool } from "./cluster.js";
import { click, fill, postJson } from "./forms.js";

const START_MS = Math.floor(Date.now() / 60_000 - 30) * 60_000;
const EXACT = String.raw`{"z":9007199254740993,"10":1.50,"2":[],"z":"\u0041\" :"}`;
const BINARY = Buffer.from([0xff, 0x00, 0x3c, 0xc3]);
const DEEP = "[".repeat(10_000) + "]".repeat(10_000);
const LARGE = "é€".repeat(2_000_000);
const FORMULAS = ["=1+1", "+1", "-1", "@A1"];

const orders = Array.from({ length: 120 }, (_, index) => ({
  partition: index % 3,
  timestamp: START_MS + index * 1237,
  key: `order-${1000 + index}`,
  value: JSON.stringify({
    status: ["paid", "shipped", "paid", "refunded"][index % 4],
    total: ((index * 37) % 120) + 0.5,
    customer: {
      id: 4000 + ((index * 53) % 97),
      city: ["Graz", "Lyon", "Porto", "Turku", "Ghent"][index % 5],
    },
    items: [
      { sku: `A-${index % 7}`, count: 1 },
      { sku: `B-${index % 11}`, count: 2 },
    ],
  }),
  headers: [
    ["source", index % 10 ? "web" : "kiosk"],
    ["trace-id", (index * 2654435761).toString(16)],
  ],
}));
const odd = [
  ...BAD_TEXTS.map((text) => ({ key: text, value: text, headers: [[text, text]] })),
  {
    key: "tombstone",
    value: null,
    headers: [
      ["null", null],
      ["empty", ""],
    ],
  },
  { key: "", value: "" },
  { key: BINARY, value: BINARY, headers: [["binary", BINARY]] },
  ...[EXACT, DEEP, JSON.stringify({ [BAD_TEXTS[0]]: BAD_TEXTS }), ...FORMULAS].map((value) => ({
    value,
  })),
];

const [server] = await Promise.all([
  startConsole(),
  createTopic("checkouts", 3).then(() => write("checkouts", orders)),
  createTopic("odd", 1).then(() => write("odd", odd)),
]);

test("pages list the records of console-consumer, newest first or from a start", async (t) => {
  const groups = await tool("consumer-groups", "--list");
  const page = await open(t, server, "/topic/records?topic=checkouts");
  const listed = await results(page);
  while (await page.getByLabel("Next page").first().isEnabled()) {
    await page.getByLabel("Next page").first().click();
    listed.push(...(await results(page)));
  }
  await page.getByLabel("Start").selectOption("offset");
  await fill(page, { Offset: 38, Partition: 1 });
  await click(page, "Search");
  await page.reload();
  assert.deepEqual(await keys(page), ["order-1115", "order-1118"]);
  await browse(page, "checkouts", {
    start: "time",
    since: orders[7].timestamp,
    until: orders[10].timestamp,
  });
  assert.deepEqual(await keys(page), ["order-1007", "order-1008", "order-1009"]);
  await browse(page, "checkouts", { start: "offset", offset: "9223372036854775807" });
  await see(page, "No records");
  await browse(page, "absent");
  await see(page, "Topic absent does not exist");
  assert.equal(
    (await postJson(page, "/api/records/produce?topic=absent&layout=whole")).status,
    404,
  );
  assert.doesNotMatch(JSON.stringify(await tool("topics", "--list")), /"absent"/);
  const ids = (list) => list.map(({ group }) => group);
  assert.deepEqual(
    ids(await tool("consumer-groups", "--list")).filter((id) => !ids(groups).includes(id)),
    [],
  );

  const consumed = (await Promise.all([0, 1, 2].map((it) => consume("checkouts", 40, it)))).flat();
  assert.deepEqual(
    listed.map((row) => [Number(row.Partition), Number(row.Offset), row.Key, row.Value]),
    consumed
      .sort((a, b) => b.timestamp - a.timestamp)
      .map((it) => [it.partition, it.offset, it.key, it.value]),
  );
});

test("a search finds text, fields, headers and patterns, and works with the keyboard", async (t) => {
  const page = await open(t, server, "/topic/records?topic=checkouts");
  const check = async (isMatch) => {
    const matches = orders.filter((order) => isMatch(JSON.parse(order.value), order));
    assert.deepEqual(await keys(page), matches.map(({ key }) => key).reverse());
  };
  await page.keyboard.type("/REFUNDED\n");
  await check(({ status }) => status === "refunded");
  await click(page, "Condition");
  await fill(page, { "JSON field or header name": "total", Operator: "gt", Operand: 9 });
  await page.keyboard.press("Enter");
  await check(({ status, total }) => status === "refunded" && total > 9);
  await see(page, "searched 120 records");
  await checkAccessibility(page);
  await page.locator("h1").focus();
  await page.keyboard.type("j\njjk");
  await see(page.getByRole("dialog"), "order-1115");
  await checkAccessibility(page);
  await screenshot(page, "records");
  await page.reload();
  await see(page.getByRole("dialog"), "order-1115");

  const search = (part, name, operator, operand) =>
    browse(page, "checkouts", { where: JSON.stringify([{ part, name, operator, operand }]) });
  await search("header", "source", "eq", "kiosk");
  await check((_, { headers }) => headers[0][1] === "kiosk");
  await search("value", "items[*].sku", "matches", "^B-1\\d$");
  await check(({ items }) => items[1].sku === "B-10");
  await search("key", "", "matches", "(");
  await see(page, "Invalid regular expression");
});

test("a slow search shows its progress and its matches so far, and stops", async (t) => {
  await writeFile(`${fixture.scratch}/slow.properties`, "client.id=slow-console");
  await tool(
    "configs",
    "--alter",
    "--client",
    "slow-console",
    "--add-config",
    "consumer_byte_rate=30000",
  );
  await createTopic("haystack", 1);
  await produce("haystack", [...Array(8000).fill("hay ".repeat(250)), "needle"]);
  const slow = await startConsole("--command-config", "slow.properties");
  const page = await open(t, slow, "/topic/records?topic=haystack&q=needle");
  await see(page, /Reading… \d+ % · searched [1-9]/);
  await Promise.all([page.waitForEvent("requestfailed"), click(page, "Stop")]);
  await see(page, /Stopped at \d+ %/);
  assert.deepEqual(await values(page), ["needle"]);

  await t.test("an interrupted export is a failed download", async () => {
    const interrupted = await exportAs(page, "jsonl");
    // The console notices the deletion only after its throttle time.
    await (fixture.isLong ? tool("topics", "--delete", "--topic", "haystack") : slow.kill());
    assert.ok(await interrupted.failure());
  });
  await slow.kill();
});

test("aborted and pending records and markers are labelled, also live", async (t) => {
  await createTopic("ledger", 1);
  const page = await open(t, server, "/topic/records?topic=ledger&start=live");
  await see(page, /^Live$/);
  for (const end of ["abort", "commit"]) {
    await act("begin_transaction", "ledger", "ledger", [end]);
    await see(page, `Pending${end}`);
    await act(`${end}_transaction`, "ledger");
  }
  await act("begin_transaction", "ledger", "ledger", ["open"]);
  t.after(() => act("abort_transaction", "ledger"));
  const expected = /^Pendingopen,Commit marker.*,commit,Abort marker.*,Abortedabort$/;
  await eventually(async () => assert.match(String(await values(page)), expected));
  await browse(page, "ledger");
  assert.match(String(await values(page)), expected);
  await page.getByLabel("Committed only").check();
  assert.deepEqual(await values(page), ["commit"]);
  await write("ledger", [{ value: "after the last stable offset" }]);
  assert.equal(JSON.parse(await content(exportAs(page, "jsonl"))).value, "commit");
});

test("a range of times finds records whose timestamps are out of order", async (t) => {
  await createTopic("unordered", 1);
  await write(
    "unordered",
    [900, 2, 0, 1].map((it) => ({ timestamp: START_MS + it, value: `${it}` })),
  );
  const range = `start=time&since=${START_MS + 1}&until=${START_MS + 3}`;
  const page = await open(t, server, `/topic/records?topic=unordered&${range}`);
  assert.deepEqual(await values(page), ["2", "1"]);
});

test("the live view counts what it skips, finds new partitions and reports a deletion", async (t) => {
  await createTopic("burst", 1);
  const page = await open(t, server, "/topic/records?topic=burst&start=live");
  await see(page, /^Live$/);
  await click(page, "Pause");
  await produce(
    "burst",
    Array.from({ length: 5000 }, (_, index) => index),
  );
  await see(page, "5,000 new records");
  await click(page, "Resume");
  const sample = await values(page);
  assert.equal(sample[0], "4999");
  await see(page, `${(5000 - sample.length).toLocaleString("en")} skipped`);
  await tool("topics", "--alter", "--topic", "burst", "--partitions", 2);
  await eventually(() =>
    write(
      "burst",
      BAD_TEXTS.map((value) => ({ partition: 1, value })),
    ),
  );
  for (const text of BAD_TEXTS) await see(page, shown(text));
  await tool("topics", "--delete", "--topic", "burst");
  await see(page, "Topic burst was deleted while it was read");
});

test("record content stays text, and JSON keeps its numbers and its order", async (t) => {
  const page = await open(t, server, "/topic/records?topic=odd&start=oldest");
  const expected = [...BAD_TEXTS.map(shown), "Tombstone", "empty", "binary ff 00 3c c3"];
  expected.push(EXACT.replace("\\u0041", "A"));
  assert.deepEqual((await values(page)).slice(0, expected.length), expected);
  const panel = page.getByRole("dialog");
  const details = async (value) => {
    await browse(page, "odd", { record: `0:${odd.findIndex((it) => it.value === value)}` });
    await see(panel, "Download record");
    return panel.locator("pre, .record-headers > *").allTextContents();
  };
  for (const text of BAD_TEXTS) {
    assert.deepEqual(await details(text), Array(4).fill(shown(text)));
    await browse(page, text, { q: text, where: text, record: text });
    await see(page, `${shown(text)} does not exist`);
  }
  assert.deepEqual(await details(null), ["tombstone", "null", "null", "empty", "empty"]);
  assert.match((await details(BINARY))[1], /^0000 {2}ff 00 3c c3 +\.\.<\.$/);
  assert.match((await details(odd.at(-5).value))[0], /mark\\u202eesrever/);
  const indented = '{\n  "z": 9007199254740993,\n  "10": 1.50,\n  "2": [],\n  "z": "A\\" :"\n}';
  assert.deepEqual(await details(EXACT), [indented]);
  await click(panel, "Text");
  await see(panel, EXACT);
  await details(DEEP);
  await see(panel, "truncated below 32 levels");
  assert.equal(await content(download(page, panel.getByText("Download all"))), DEEP);
});

test("a value of 10 MB is produced from a file, truncated, and downloaded whole", async (t) => {
  await createTopic("large", 1, "max.message.bytes=11000000");
  const page = await open(t, server, "/topic/records?topic=large");
  await upload(page, "whole", LARGE);
  await click(page, "Offset 0 of partition 0");
  await see(page, "The value is truncated after 64.0 KiB");
  assert.ok(LARGE.startsWith(await page.locator("pre").textContent()));
  assert.ok((await content(download(page, page.getByText("Download all")))) === LARGE);
  await click(page, "Replay");
  await fill(page, { Topic: "odd" });
  await page.keyboard.press("Enter");
  await see(page.getByRole("alert"), /large/);
  await tool("topics", "--delete", "--topic", "large");
});

test("exported, replayed and typed records keep their bytes, and CSV has no formula", async (t) => {
  await createTopic("copy", 1);
  const page = await open(t, server, "/topic/records?topic=odd");
  const csv = await content(exportAs(page, "csv"));
  for (const formula of FORMULAS) assert.ok(csv.includes(`,,"'${formula}",`), formula);
  const exported = await content(exportAs(page, "jsonl"));
  await browse(page, "copy");
  await upload(page, "jsonl", `${exported}{"key":"typo"}`);
  await see(page, `Read line ${odd.length + 1}:`);
  await page.keyboard.press("Escape");
  await upload(page, "jsonl", exported);
  await see(page, `Produced ${odd.length} records`);

  const binary = odd.findIndex(({ value }) => value === BINARY);
  await browse(page, "copy", { record: `0:${binary}` });
  await click(page, "Replay");
  await page.keyboard.press("Enter");
  await see(page, `at offset ${odd.length}`);
  await browse(page, "copy");
  await click(page, "Produce");
  await fill(page, { "Format of the key": "hex", Key: "ff 00", Value: EXACT, Headers: "a=b=c" });
  await checkAccessibility(page);
  await click(page.getByRole("dialog"), "Produce");
  await see(page, `at offset ${odd.length + 1}`);

  const bytesOf = (records) =>
    records.map(({ key, keyBase64, value, valueBase64, headers }) => ({
      key,
      keyBase64,
      value,
      valueBase64,
      headers,
    }));
  const original = await consume("odd", odd.length);
  const typed = { keyBase64: "/wA=", value: EXACT, headers: [{ key: "a", value: "b=c" }] };
  assert.deepEqual(
    bytesOf(await consume("copy", odd.length + 2)),
    bytesOf([...original, original[binary], typed]),
  );
  assert.match(server.log(), /Replay offset \d+ of copy-0 to copy/);
  assert.doesNotMatch(server.log(), /9007199254740993/);
});

test("JSON with a schema id is found and shown, and a replay can keep its place", async (t) => {
  await createTopic("framed", 3);
  const value = Buffer.from('\0\0\x01\x86\xa1{"city":"K\\u00f6ln"}', "latin1");
  // Java's partitioner puts this key in partition 1.
  await write("framed", [{ partition: 2, timestamp: START_MS, key: "a", value }]);
  const page = await open(t, server, "/topic/records?topic=framed&q=köln");
  assert.deepEqual(await values(page), ['schema 100001 {"city":"Köln"}']);
  await click(page, "Offset 0 of partition 2");
  await see(page.locator("pre.json"), '"city"');
  await click(page, "Replay");
  await page.getByLabel("Keep the original timestamp").check();
  await page.keyboard.press("Enter");
  await see(page, "partition 2 at offset 1");
  const [original, copy] = await consume("framed", 2, 2);
  assert.deepEqual(copy, { ...original, offset: 1 });
});

test("binary records are decoded, by a guess or by choice, and keep their bytes", async (t) => {
  await createTopic("encoded", 1);
  const long = (number) => Buffer.from(number.toString(16).padStart(16, "0"), "hex");
  const trace = `Failed\n${"\tat shop.Billing.charge(Billing.java:42)\n".repeat(99)}Caused by: x`;
  const key = Buffer.concat([Buffer.from("ann"), long(1_700_000_000_123n)]);
  await write("encoded", [
    { key, value: long(65n), headers: [["trace", trace]] },
    { value: long(2n ** 63n - 1n) },
    { value: Buffer.from("\0\0\0\x12\x67\x08paid\xf2", "latin1") },
  ]);
  const page = await open(t, server, "/topic/records?topic=encoded&start=oldest");
  assert.equal((await keys(page))[0], "window? ann @ 2023-11-14T22:13:20.123Z");
  const guessed = ["Long? 65", "binary 7f ff ff ff ff ff ff ff", "schema 4711? \\x08paid\\xf2"];
  assert.deepEqual(await values(page), guessed);
  await fill(page, { "Value decoder": "long" });
  await page.reload();
  const [small, large, other] = await values(page);
  assert.deepEqual([small, large], ["Long 65", "Long 9223372036854775807"]);
  assert.match(other, /^no Long binary 00 00 00 12 67/);
  await click(page, "Offset 0 of partition 0");
  const value = page.getByRole("region", { name: "Value", exact: true });
  await see(value, /^65$/);
  await click(value, "Hex");
  await see(value, "00 00 00 00 00 00 00 41");
  assert.equal(await page.locator(".record-headers dd").textContent(), trace);
});

test("JSON fields become columns, with exact numbers and escapes as text", async (t) => {
  await createTopic("columnar", 1);
  const start = String.raw`{"a,b":"\u0418\ud83d\ude00 \\u0041 \u0022 \ud83d"`;
  const value = `${start},"padding":"${"x".repeat(2000)}","id":9007199254740993}`;
  await write("columnar", [{ key: '{"id":1.50}', value }]);
  const page = await open(t, server, "/topic/records?topic=columnar");
  await fill(page, { "JSON fields as columns": 'id, key:id, ["x,y"]' });
  await click(page, "Search");
  const [row] = await results(page);
  assert.deepEqual([row.id, row["key:id"], row['["x,y"]']], ["9007199254740993", "1.50", ""]);
  assert.ok(row.Value.startsWith(String.raw`{"a,b":"И😀 \\u0041 \" \ud83d"`), row.Value);
  await checkAccessibility(page);
});

if (fixture.isLong) {
  test("the live view survives a failover, and an offline partition leaves a gap", async (t) => {
    await tool("topics", "--create", "--topic", "fragile", "--replica-assignment", "1,3");
    await tool("topics", "--create", "--topic", "sturdy", "--replica-assignment", "3:1:2");
    await write(
      "fragile",
      [0, 1].map((partition) => ({ partition, value: `in ${partition}` })),
    );
    const page = await open(t, server, "/topic/records?topic=sturdy&start=live");
    await see(page, /^Live$/);
    await write("sturdy", [{ value: "before" }]);
    await act("kill", 3);
    t.after(() => act("start", 3));
    await write("sturdy", [{ value: "after" }]);
    await eventually(async () => assert.deepEqual(await values(page), ["after", "before"]));
    await browse(page, "fragile");
    await see(page, "Records of partition 1 are missing");
    assert.deepEqual(await values(page), ["in 0"]);
    await click(page, "Export");
    await click(page, "Download");
    await see(page.getByRole("alert"), "Read partition 1");
    await tool("topics", "--delete", "--topic", "fragile");
  });

  test("a stalled tab catches up and says what it skipped; a lost console is reported", async (t) => {
    const [own] = await Promise.all([startConsole(), createTopic("stalled", 1)]);
    const page = await open(t, own, "/topic/records?topic=stalled&start=live");
    await see(page, /^Live$/);
    const debug = await page.context().newCDPSession(page);
    await debug.send("Debugger.enable");
    await debug.send("Debugger.pause");
    await produce(
      "stalled",
      Array.from({ length: 200_000 }, (_, index) => index),
    );
    await debug.send("Debugger.disable");
    await see(page, /200,000 new records.* skipped/);
    await checkAccessibility(page);
    await own.kill();
    await see(page, "The connection was lost");
  });
}

/** Writes records with librdkafka. */
function write(topic, records) {
  const hex = (bytes) => (bytes == null ? null : Buffer.from(bytes).toString("hex"));
  const encoded = records.map(({ key, value, headers = [], ...place }) => [
    place,
    hex(key),
    hex(value),
    headers.map(([name, it]) => [name, hex(it)]),
  ]);
  return act("produce_bytes", topic, encoded);
}

function consume(topic, count, partition = 0) {
  const options = ["--partition", partition, "--from-beginning", "--max-messages", count];
  return tool(
    "console-consumer",
    "--topic",
    topic,
    ...options,
    "--command-property",
    "enable.auto.commit=false",
  );
}

function browse(page, topic, params) {
  return visit(page, "/topic/records", { topic, ...params });
}

async function results(page) {
  await page.locator(":not([aria-busy]) > .records").waitFor();
  return rows(page, "Records");
}

async function keys(page) {
  return (await results(page)).map((row) => row.Key);
}

async function values(page) {
  return (await results(page)).map((row) => row.Value);
}

async function upload(page, layout, text) {
  await click(page, "Produce");
  await fill(page, { Source: layout });
  await page
    .locator("[type=file]")
    .setInputFiles({ name: "records", mimeType: "text/plain", buffer: Buffer.from(text) });
  await click(page.getByRole("dialog"), "Produce");
}

async function exportAs(page, format) {
  await click(page, "Export");
  await fill(page, { Format: format });
  return download(page, page.getByRole("button", { name: "Download" }));
}

async function download(page, control) {
  return (await Promise.all([page.waitForEvent("download"), control.click()]))[0];
}

async function content(downloading) {
  return readFile(await (await downloading).path(), "utf8");
}
