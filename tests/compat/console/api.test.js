// The brokers' rules behind figures and previews: partial ACLs, offline partitions, group types.

import assert from "node:assert/strict";
import { test } from "node:test";
import { allow, connectionOf, signIn, signInAs } from "./api.js";
import {
  act,
  createTopic,
  eventually,
  fixture,
  longTest,
  produce,
  shell,
  startConsole,
  tool,
} from "./cluster.js";

const HOUR_AGO_MS = Date.now() - 3_600_000;
/** More than a throttled replica gets with its first fetches. */
const BACKLOG = Array(60).fill("x".repeat(100_000));

const api = await signIn(await startConsole());

test("a configuration value names no file, and only dynamic keys are editable", async () => {
  const edit = (values) => api.plan({ kind: "editConfig", resource: { broker: 1 }, values });
  for (const values of [
    { "log.cleaner.threads": `\${file:${fixture.scratch}/absent.properties:key}` },
    { "max.connections.per.ip.overrides": "localhost:1000" },
    { "cordoned.log.dirs": fixture.scratch },
  ]) {
    assert.match((await edit(values)).error, /can name a host, a file or a class/);
  }
  for (const key of ["log.cleaner.threads", "num.partitions", "metric.reporters"]) {
    const { rows } = await api.request(`node/config?id=1&filter=${key}`);
    const { isEditable } = rows.find(({ name }) => name === key);
    assert.equal(isEditable, (await edit({ [key]: "2" })).status === 200, key);
  }
});

test("a transaction that the ACLs hide in part is listed, and is not called hanging", async (t) => {
  await create(t, "replayed", "1");
  await act("begin_transaction", "replayer", "replayed", ["a"], HOUR_AGO_MS);
  t.after(() => act("abort_transaction", "replayer"));
  await allow(t, "alice", "Read", "--topic", "replayed");
  const alice = await signInAs(t, "alice");
  assert.match(await hangingFinding(alice), /could not be checked.*all transactional ids/);

  await create(t, "unreadable", "1");
  await allow(t, "alice", "Describe", "--topic", "unreadable");
  await eventually(async () => {
    const { rows, gaps } = await alice.request("transactions");
    assert.match(gaps[0].message, /Read permission on topic unreadable/);
    assert.deepEqual(
      rows.map((it) => [it.topic, it.isHanging]),
      [["replayed", false]],
    );
  });
});

test("a transaction whose id a Deny ACL hides is not called hanging", async (t) => {
  await create(t, "payroll", "1");
  await act("begin_transaction", "hidden-1", "payroll", ["a"], HOUR_AGO_MS);
  t.after(() => act("abort_transaction", "hidden-1"));
  const deny = "--deny-principal User:bob --transactional-id hid --resource-pattern-type prefixed";
  await tool("acls", "--add", ...deny.split(" "));
  t.after(() => tool("acls", "--remove", "--force", ...deny.split(" ")));
  await allow(t, "bob", "Describe", "--cluster", "--transactional-id", "*");
  await allow(t, "bob", "Read", "--topic", "payroll");
  const bob = await signInAs(t, "bob");
  assert.match(await hangingFinding(bob), /could not be checked.*all transactional ids/);

  const connection = (await connectionOf("bob")).join(" ");
  const printed = await shell(`klamm transactions ${connection} find-hanging --topic payroll 2>&1`);
  assert.match(printed, /may be healthy.*all transactional ids/);
});

longTest("a transaction that ends during a check is not called hanging", async (t) => {
  await create(t, "reprocessed", "1,2,3");
  const run = (line) => act("run_during_transactions", line, "reprocessed", HOUR_AGO_MS);
  for (const output of await run("cluster health --bootstrap-server {} --output json")) {
    assert.ok(JSON.parse(output).findings.every((it) => it.check !== "hanging-transactions"));
  }
  const find = "transactions --bootstrap-server {} find-hanging --topic reprocessed";
  for (const output of await run(find)) assert.match(output, /^Topic.*\n$/);
});

test("the stack traces and the changes of connectors need Alter on the cluster", async (t) => {
  await createTopic("traced", 1);
  const [name, file] = ["traced", `${fixture.scratch}/missing/traced`];
  await act("put_connector", name, { "connector.class": "FileStreamSink", topics: name, file });
  t.after(() => act("delete_connector", name));
  const traceFor = async (session) => {
    const [task] = (await session.request(`connector?name=${name}`)).connector.tasks;
    assert.equal(task.state, "FAILED");
    return task.trace;
  };
  await allow(t, "alice", "Describe", "--cluster");
  const alice = await signInAs(t, "alice", "--connect", fixture.connectUrl);
  assert.equal(await eventually(() => traceFor(alice)), null);
  assert.equal((await alice.plan({ kind: "connector", name, action: "pause" })).status, 403);
  await allow(t, "alice", "Alter", "--cluster");
  await eventually(async () => assert.match(await traceFor(alice), /missing\/traced/));
  const limited = await signInAs(t, "alice", "--connect", fixture.connectUrl, "--no-records");
  assert.equal(await traceFor(limited), null);
});

test("the preview of a throttle names the running moves that it also slows", async (t) => {
  await create(t, "first-move", "1");
  await create(t, "second-move", "1");
  await startSlowMove(t, "first-move", [2]);
  const { preview } = await api.plan(slowMove("second-move", [3]));
  assert.deepEqual(preview.rows, [
    { subject: "second-move-0", before: "1", after: "3" },
    { subject: "Throttle", before: null, after: "1000 B/s" },
    { subject: "first-move-0", before: "moving", after: "moving, throttled" },
  ]);
  assert.match(preview.command, /--additional --throttle 1000$/);
  assert.match(String(preview.warnings), /replaces any earlier throttle/);
});

longTest("a partition is offline for a while", async (t) => {
  await create(t, "paged", "1,3");
  await create(t, "stranded", "3");
  const timestamps = Array.from({ length: 60 }, (_, index) => HOUR_AGO_MS + index);
  for (const partition of [0, 1]) await act("produce_at", "paged", partition, timestamps);
  const search = async (cursor) => {
    for await (const page of api.events("page", "records/search?topic=paged", { cursor })) {
      if (page.isComplete) return page;
    }
  };
  const pages = [await search()];
  const risky = [
    { kind: "cancelMoves", topic: "stranded" },
    { kind: "editConfig", resource: { topic: "stranded" }, values: { "min.insync.replicas": "1" } },
  ];
  const confirmations = () =>
    Promise.all(risky.map(async (change) => (await api.plan(change)).preview.confirmation));
  await startSlowMove(t, "stranded", [1]);
  assert.deepEqual(await confirmations(), [null, null]);

  const updates = api.events("update", "records/follow?topic=paged");
  await act("kill", 3);
  try {
    await t.test("changes that lead to an unclean election ask for the name", () =>
      eventually(async () => assert.deepEqual(await confirmations(), ["stranded", "stranded"])),
    );
    pages.push(await search(pages[0].cursor));
    assert.deepEqual(Object.keys(pages[1].gaps), ["1"]);
    assert.deepEqual(Object.keys((await updates.next()).value.gaps), ["1"]);
  } finally {
    await tool("topics", "--delete", "--topic", "stranded");
    await Promise.all([act("produce_at", "paged", 1, [Date.now()]), act("start", 3)]);
  }

  await t.test("later pages have its records, each once", async () => {
    pages.push(await search(pages[1].cursor));
    const places = pages.flatMap(({ rows }) => rows.map((it) => `${it.partition}:${it.offset}`));
    assert.deepEqual([places.length, new Set(places).size, pages[2].cursor], [120, 120, null]);
  });
  await t.test("the live view begins with the record that waited for it", async () => {
    const [row] = await eventually(async () => {
      const { rows } = (await updates.next()).value;
      assert.equal(rows.length, 1);
      return rows;
    });
    assert.deepEqual([row.partition, row.offset], [1, "60"]);
  });
  await updates.return();
});

test("a streams group has its state and members, which prevent a reset", async (t) => {
  const [group, topic] = ["streaming", "streamed"];
  await create(t, topic, "1,2");
  await act("commit", group, topic, [0, 0]);
  await eventually(async () => {
    await act("join_streams_group", group, topic);
    const members = await api.request(`group?id=${group}&tab=members`);
    assert.deepEqual([members.group.type, members.rows[0].partitionCount], ["Streams", 2]);
    assert.deepEqual(members.group.topology[0].nodes[0].details, [topic]);
    assert.equal((await api.request(`groups?filter=${group}`)).rows[0].memberCount, 1);
  });
  const reset = await api.plan({ kind: "resetOffsets", group, topic, target: "latest" });
  assert.match(reset.error, /has members/);
});

/** Creates a topic until the end of the test. */
function create(t, topic, assignment) {
  t.after(() => tool("topics", "--delete", "--if-exists", "--topic", topic));
  return tool("topics", "--create", "--topic", topic, "--replica-assignment", assignment);
}

function slowMove(topic, replicas) {
  const placement = { partition: { topic, partition: 0, replicas } };
  return { kind: "moveReplicas", placement, throttle: 1000 };
}

async function startSlowMove(t, topic, replicas) {
  await produce(topic, BACKLOG);
  t.after(() => tool("reassign-partitions", "--clear-throttles"));
  await api.apply(slowMove(topic, replicas));
}

function hangingFinding(session) {
  return eventually(async () => {
    const { findings } = await session.request("overview");
    return findings.find((it) => /hanging transaction/i.test(it.message)).message;
  });
}
