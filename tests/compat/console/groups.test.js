// Groups: their tables, lag in time, and the causes of rebalances.

import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { test } from "node:test";
import { allow, connectionOf } from "./api.js";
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
import {
  act,
  createTopic,
  eventually,
  fixture,
  klamm,
  longTest,
  startConsole,
  tool,
} from "./cluster.js";

const HOUR_MS = 3_600_000;
const RECORD_COUNT = 900;
const isKlamm = fixture.server === "klamm";

// One record every ten seconds, for two and a half hours.
const timestamps = Array.from(
  { length: RECORD_COUNT },
  (_, index) => Date.now() - 2.5 * HOUR_MS + index * 10_000,
);
await createTopic("invoices", 3);
await Promise.all(
  [0, 1, 2].map((partition) => act("produce_at", "invoices", partition, timestamps)),
);
await act("commit", "accounting", "invoices", [360, 10, 500]);
const server = await startConsole();

/** Waits until some columns of a table have these values. */
function expectColumns(page, name, columns, expected) {
  return eventually(async () => {
    const found = (await rows(page, name)).map((row) => columns.map((column) => row[column]));
    assert.deepEqual(
      found,
      expected.map((row) => row.map(String)),
    );
  });
}

test("the tables equal the tool's output, and lag has an age", async (t) => {
  await act("join", "accounting", "invoices", "classic");
  t.after(() => act("leave", "accounting"));
  const describe = (...words) =>
    tool("consumer-groups", "--describe", "--group", "accounting", ...words);
  const page = await open(t, server, "/topic/groups?topic=invoices");
  await expectColumns(
    page,
    "Groups",
    ["Group", "State", "Members", "Lag"],
    [["accounting", "Stable", 1, "1,830"]],
  );
  await see(page, /^2 h \d+ min$/);
  await checkAccessibility(page);

  await page.getByRole("link", { name: "accounting" }).press("Enter");
  const offsets = (await describe()).map((it) => [
    it.partition,
    it.clientId + it.memberId,
    it.offset,
    it.logEndOffset,
    it.lag,
  ]);
  await expectColumns(
    page,
    "Partitions",
    ["Partition", "Client", "Committed offset", "End offset", "Lag"],
    offsets,
  );
  await eventually(async () => {
    const ages = (await rows(page, "Partitions")).map((row) => row["Oldest unread"]);
    assert.match(ages.join(), /^1 h 3\d min,2 h [23]\d min,1 h \d+ min$/);
  });
  await checkAccessibility(page);

  await page.getByRole("link", { name: "Members" }).click();
  const members = (await describe("--members")).map((it) => [
    it.memberId,
    it.host,
    it.assignment.length,
  ]);
  await expectColumns(page, "Members", ["Member id", "Host", "Partitions"], members);
});

test("markers and aborted records are not lag, and an open transaction is named", async (t) => {
  await createTopic("postings", 1);
  await act("begin_transaction", "postings", "postings", ["a", "b"]);
  await act("commit_transaction", "postings");
  await act("begin_transaction", "postings", "postings", ["c"]);
  await act("commit", "auditing", "postings", [2]);
  const page = await open(t, server, "/group?id=auditing");
  await expectColumns(page, "Partitions", ["Partition", "Lag"], [["0 Open transaction", 1]]);
  await act("abort_transaction", "postings");
  await expectColumns(page, "Partitions", ["End offset", "Lag", "Oldest unread"], [[5, 0, "none"]]);
  await visit(page, "/groups", { filter: "auditing" });
  await expectColumns(page, "Groups", ["Lag", "Forecast"], [[0, "Caught up"]]);
});

test("assigned partitions without a commit count as lag", async (t) => {
  // Commit first, or the chart could keep a sample in which three partitions have no commit.
  await act("commit", "collecting", "invoices", [RECORD_COUNT]);
  await act("join", "collecting", "invoices", "classic");
  t.after(() => act("leave", "collecting"));
  const page = await open(t, server, "/groups?filter=collecting");
  const total = ["≤ 1,800", "No commit in 2 partitions"];
  await expectColumns(page, "Groups", ["Lag", "Forecast"], [total]);
  await visit(page, "/group", { id: "collecting" });
  const uncommitted = [1, 2].map((index) => [`${index} No commit`, "≤ 900"]);
  await expectColumns(page, "Partitions", ["Partition", "Lag"], [[0, 0], ...uncommitted]);
  await eventually(async () => {
    const marks = await page.locator(".chart .scale span").allTextContents();
    assert.deepEqual(marks, ["4 h", "2 h", "0", "2,000", "1,000", "0"]);
  });
  await visit(page, "/group/members", { id: "collecting" });
  await expectColumns(page, "Members", ["Lag"], [["≤ 1,800"]]);
});

longTest("lag follows a recreated topic, deleted records and an offset past the end", async (t) => {
  const create = async (ageMs) => {
    await createTopic("reused", 1);
    await act("produce_at", "reused", 0, Array(10).fill(Date.now() - ageMs));
    await act("commit", "reusing", "reused", [0]);
  };
  await create(5.5 * HOUR_MS);
  const page = await open(t, server, "/group?id=reusing");
  await see(page.getByRole("table"), /^5 h/);
  await tool("topics", "--delete", "--topic", "reused");
  await create(1.5 * HOUR_MS);
  await see(page.getByRole("table"), /^1 h/);

  const partitions = [{ topic: "reused", partition: 0, offset: 4 }];
  await writeFile(`${fixture.scratch}/reused.json`, JSON.stringify({ version: 1, partitions }));
  await tool("delete-records", "--offset-json-file", "reused.json");
  const expectRow = (...row) => expectColumns(page, "Partitions", ["Partition", "Lag"], [row]);
  await expectRow("0 Offset below the log start", 6);
  await act("commit", "reusing", "reused", [99]);
  await expectRow("0 Offset beyond the log end", 0);
});

test("the page and the tool show why a group rebalanced", async (t) => {
  await act("join", "mailing", "invoices", "consumer");
  await act("leave", "mailing");
  const page = await open(t, server, "/group/rebalances?id=mailing");
  const history = await tool("consumer-groups", "--history", "--group", "mailing");
  if (!isKlamm) {
    assert.match(history[0].error, /no rebalance history/);
    return see(page, "No history");
  }
  assert.deepEqual(
    history.map((it) => it.cause),
    ["MemberJoined", "MemberLeft"],
  );
  const [joined, left] = history.map((it) => [it.clientId + it.host, it.epoch]);
  await expectColumns(
    page,
    "Rebalances",
    ["Cause", "Member", "Epoch"],
    [
      ["Member left", ...left],
      ["Member joined", ...joined],
    ],
  );
  await checkAccessibility(page);
});

test("group ids, client ids and reasons stay text, and have working URLs", async (t) => {
  await Promise.all(BAD_TEXTS.map((id) => act("join_with_text", id)));
  const page = await open(t, server, "/groups");
  for (const id of BAD_TEXTS) {
    await visit(page, "/groups", { filter: id });
    await page.locator("td a").getByText(shown(id), { exact: true }).click();
    await page.getByRole("link", { name: "Members" }).click();
    await expectColumns(page, "Members", ["Client"], [[shown(id).repeat(2)]]);
    assert.equal(await page.locator("h1").textContent(), shown(id));
    if (!isKlamm) continue;
    await visit(page, "/group/rebalances", { id });
    await expectColumns(page, "Rebalances", ["Reason", "Duration"], [[shown(id), "In progress"]]);
  }
  const printed = await klamm([
    "consumer-groups",
    "--bootstrap-server",
    fixture.bootstrap,
    "--history",
    "--all-groups",
  ]);
  assert.doesNotMatch(printed.replaceAll("\n", ""), /[\p{Cc}\p{Cf}]/u);
  await visit(page, "/group", { id: "no such group" });
  await see(page, "There is no consumer group with this id");
});

if (fixture.isLong) {
  test("a group that catches up gets a curve and a time of arrival", async (t) => {
    await act("join", "reporting", "invoices", "consumer");
    t.after(() => act("leave", "reporting"));
    const page = await open(t, server, "/group?id=reporting", {
      viewport: { width: 1280, height: 640 },
    });
    for (let offset = 0; offset < 500; offset += 60) {
      await act("commit", "reporting", "invoices", [offset, offset + 90, offset * 1.5]);
      await page
        .getByRole("cell", { name: String(offset + 90), exact: true })
        .first()
        .waitFor();
    }
    await see(page, /Zero in \d+/);
    await page.getByRole("img", { name: /Age of the oldest unread record: latest 1 h/ }).waitFor();
    await screenshot(page, "group");
    await act("commit", "reporting", "invoices", Array(3).fill(RECORD_COUNT));
    await see(page, "Caught up");
  });

  test("the ACLs decide which groups and ages a user sees", async (t) => {
    await allow(t, "bob", "Describe", "--topic", "invoices", "--group", "accounting");
    const bob = await startConsole(...(await connectionOf("bob")), "--shared-login");
    const page = await open(t, bob, "/groups");
    await expectColumns(
      page,
      "Groups",
      ["Group", "Oldest unread", "Lag"],
      [["accounting", "–", "1,830"]],
    );
    await visit(page, "/group", { id: "accounting" });
    await see(page, "Lag in time needs Read permission");
    await visit(page, "/group/rebalances", { id: "mailing" });
    await see(page, /authoriz/i);
  });
}
