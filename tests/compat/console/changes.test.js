// Changes: each shows before and after, takes effect as the tools report it, and is logged.

import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { test } from "node:test";
import { BAD_TEXTS, checkAccessibility, open, screenshot, see, shown, visit } from "./browser.js";
import {
  act,
  createTopic,
  eventually,
  fixture,
  klamm,
  produce,
  shell,
  startConsole,
  tool,
} from "./cluster.js";
import { begin, click, confirm, fill, postJson, preview } from "./forms.js";

const server = await startConsole("--connect", fixture.connectUrl);

test("a topic is created, grown, configured and deleted", async (t) => {
  const page = await open(t, server, "/topics");
  await begin(page, "Create topic", { Name: BAD_TEXTS[0] });
  await see(page.getByRole("alert"), /invalid|illegal/i);
  await fill(page, { Name: "invoices", Partitions: 2, Configuration: "retention.ms=86400000" });
  await click(page, "Review");
  assert.deepEqual(await preview(page), [
    "Topic: – → invoices",
    "Partitions: – → 2",
    "Replication factor: – → 3",
    "retention.ms: – → 864000001 d",
  ]);
  assert.equal(await exists("invoices"), false);
  await apply(page);
  await everywhere("invoices", /PartitionCount: 2.*retention.ms=86400000/);

  await begin(page, "Add partitions", { "Total number of partitions": 3 });
  assert.deepEqual(await preview(page), ["Partitions: 2 → 3"]);
  await apply(page, "invoices");
  await visit(page, "/topic/config", { topic: "invoices", filter: "retention" });
  await begin(page, "Edit retention.ms", { "retention.ms": "soon" });
  await see(page.getByRole("alert"), "not `soon`");
  await fill(page, { "retention.ms": 3_600_000 });
  await click(page, "Review");
  await see(page, "can delete existing records");
  await checkAccessibility(page);
  await screenshot(page, "change");
  await apply(page, "invoices");
  await everywhere("invoices", /PartitionCount: 3.*retention.ms=3600000/);
  await begin(page, "Reset retention.ms");
  await apply(page, "invoices");
  await everywhere("invoices", /^(?!.*retention.ms)/);

  await visit(page, "/topic", { topic: "invoices" });
  await begin(page, "Delete");
  await apply(page, "invoices");
  await eventually(async () => assert.equal(await exists("invoices"), false));
  assert.match(
    server.log(),
    /change (\d+) by .* from 127.*Partitions: 2 -> 3".*\n.*change \1 succeeded/,
  );
});

test("the server insists on the preview and the name, and protects the cluster", async (t) => {
  const [page] = await Promise.all([open(t, server, "/topics"), createTopic("guarded", 1)]);
  await everywhere("guarded", /guarded/);
  const plan = (change) => postJson(page, "/api/changes/preview", change);
  const change = { kind: "deleteTopic", topic: "guarded" };
  const { fingerprint } = await plan(change);
  const confirm = (confirmation) =>
    postJson(page, "/api/changes/apply", { change, fingerprint, confirmation });
  assert.match((await confirm("other")).error, /type guarded/);
  await tool("topics", "--delete", "--topic", "guarded");
  await createTopic("guarded", 1, "retention.ms=7777777");
  await everywhere("guarded", /7777777/);
  assert.match((await confirm("guarded")).error, /has changed since the preview/);

  const edit = (values) => ({ kind: "editConfig", resource: { broker: 1 }, values });
  assert.equal((await plan(edit({ "metric.reporters": "com.example.Reporter" }))).status, 403);
  assert.doesNotMatch(JSON.stringify(await plan(edit({ "plugin.password": "hush" }))), /hush/);
  await visit(page, "/node", { id: 1, filter: "log.cleaner.backoff.ms" });
  await begin(page, "Edit log.cleaner.backoff.ms", { "log.cleaner.backoff.ms": 16_000 });
  await apply(page);
  await begin(page, "Reset log.cleaner.backoff.ms");
  assert.match(String(await preview(page)), /16000.* → 15000/);
  await apply(page);
});

test("offsets are reset to those of the preview, for any group id", async (t) => {
  const group = BAD_TEXTS.join("");
  await createTopic("rewound", 1);
  await produce("rewound", [1, 2, 3, 4, 5]);
  const reset = (...words) =>
    tool("consumer-groups", "--reset-offsets", "--group", group, "--topic", "rewound", ...words);
  await reset("--to-offset", 2, "--execute");
  const page = await open(t, server, `/group?${new URLSearchParams({ id: group })}`);
  await begin(page, "Reset offsets", { "Reset to": "latest" });
  assert.deepEqual(await preview(page), ["rewound-0: 2 → 5"]);
  await produce("rewound", [6]);
  await apply(page, shown(group));
  assert.equal((await reset("--to-current", "--dry-run"))[0].offset, 5);
  assert.ok(!server.log().includes("\u001b[2J") && !server.log().includes("\u202e"));

  const plan = (change) => postJson(page, "/api/changes/preview", change);
  for (const [target, after] of [
    ["earliest", "0"],
    [{ shift: "-2" }, "3"],
    [{ offset: "9007199254740993" }, "6"],
    [{ timestamp: 1001 }, "0"],
  ]) {
    const { rows, command } = (await plan({ kind: "resetOffsets", group, target })).preview;
    assert.deepEqual(rows, [{ subject: "rewound-0", before: "5", after }]);
    assert.match(
      await shell(command.replace("--execute", "--dry-run")),
      new RegExp(`rewound +0 +${after}`),
    );
  }
  assert.match(
    (await plan({ kind: "deleteTopic", topic: "__consumer_offsets" })).error,
    /internal/,
  );
  await act("join", group, "rewound", "classic");
  assert.match(
    (await plan({ kind: "resetOffsets", group, target: "latest" })).error,
    /has members/,
  );
  await act("leave", group);
  await tool("consumer-groups", "--delete", "--group", group);
});

test("replicas move, leaders are elected, and a throttled move is cancelled", async (t) => {
  // With a minimum of 2, the last move would show "Below min ISR". Lowering it later would clear an
  // ELR, and once that topic is deleted, Kafka 4.4 fails to register the former member after a crash.
  const options = ["--replica-assignment", "1:2", "--config", "min.insync.replicas=1"];
  await tool("topics", "--create", "--topic", "moved", ...options);
  await everywhere("moved", /Replicas: 1,2/);
  const page = await open(t, server, "/topic?topic=moved");
  await begin(page, "Move partition 0", { Brokers: "3, 1" });
  assert.deepEqual(await preview(page), ["moved-0: 1, 2 → 3, 1"]);
  await apply(page);
  await everywhere("moved", /Leader: 1\tReplicas: 3,1\t/);
  await begin(page, "Elect leaders", {});
  assert.deepEqual(await preview(page), ["moved-0: broker 1 → broker 3"]);
  const command = await page.locator("dialog .command code").textContent();
  await apply(page);
  await everywhere("moved", /Leader: 3/);
  assert.match(await shell(command), /already elected/);
  await begin(page, "Elect leaders", {});
  await see(page.getByRole("dialog").getByRole("status"), "is the leader already");
  await page.keyboard.press("Escape");
  await begin(page, "Move replicas", { "Replication factor": 1 });
  await apply(page, "moved");
  await everywhere("moved", /Replicas: 3\t/);

  await produce("moved", Array(6000).fill("x".repeat(1000)));
  await begin(page, "Move partition 0", { Brokers: "2", Throttle: 0.001 });
  await apply(page);
  await everywhere("moved", /throttled.*Replicas: 2,3/s);
  if (fixture.isLong) await see(page, "Moving");
  await begin(page, "Move replicas", { Action: "cancelMoves" });
  assert.deepEqual(await preview(page), ["moved-0: moving to 2 → 3"]);
  await apply(page);
  await begin(page, "Move replicas", { Action: "clearThrottles" });
  await apply(page);
  await everywhere("moved", /^(?!.*throttled).*Replicas: 3\t/s);
  await tool("topics", "--delete", "--topic", "moved");
});

test("the balancer previews a plan on the map, and is paused and resumed", async (t) => {
  const assignment = Array(12).fill("1:2").join();
  await tool("topics", "--create", "--topic", "skewed", "--replica-assignment", assignment);
  await everywhere("skewed", /PartitionCount: 12/);
  const page = await open(t, server, "/map?filter=skewed");
  const topic = page.locator('[data-topic="skewed"]');
  const mark = (scope, node, name) =>
    scope.locator(`[data-node="${node}"]`).getByRole("img", { name });
  const response = page.waitForResponse("**/api/balancer/plan");
  await click(page, "Preview a plan");
  const plan = await (await response).json();
  const moves = plan.moves.filter((move) => move.topic === "skewed");
  await see(page, `The plan has ${plan.moveCount} moves`);
  await see(page, /cluster balance.*--execute/);
  const { replicas } = plan.brokers.find(({ id }) => id === 3);
  await see(page.locator('.totals [data-node="3"]'), replicas.join(" → "));

  const copies = moves.filter(({ to }) => to.includes(3));
  const { partition, to, purpose } = copies[0];
  const row = topic.locator(".partition").nth(partition);
  await mark(row, 3, "Would be copied here").waitFor();
  await mark(row, to.includes(1) ? 2 : 1, "Would leave").waitFor();
  await see(row, purpose);
  assert.equal(await mark(topic, 3, "Would be copied here").count(), copies.length);
  const election = moves.findLast(({ newLeader }) => newLeader !== null);
  const elected = topic.locator(".partition").nth(election.partition);
  await mark(elected, election.newLeader, "Would lead").waitFor();
  await mark(elected, 1, "Would stop leading").waitFor();
  await checkAccessibility(page);
  await click(page, "Partitions of skewed");
  const gains = mark(topic.locator(".planned"), 3, "Would be copied here").locator("..");
  assert.equal(await gains.innerText(), String(copies.length));

  // A partition that has changed loses its marks, and so does its folded topic.
  const file = `${fixture.scratch}/skewed.json`;
  const partitions = [{ topic: "skewed", partition, replicas: [1, 3] }];
  await writeFile(file, JSON.stringify({ version: 1, partitions }));
  await tool("reassign-partitions", "--execute", "--reassignment-json-file", file);
  await see(topic, "changed since the plan");
  await see(page, "Replicas or leaders have moved since this plan");
  assert.equal(await topic.locator(".mark").count(), 0);
  await visit(page, "/map", { topic: "skewed" });
  await see(row, "changed since the plan");
  assert.equal(await row.locator(".mark").count(), 0);
  assert.equal(await mark(topic, 3, "Would be copied here").count(), copies.length - 1);
  await click(page, "Close the preview");
  assert.equal(await page.locator(".mark, .reason, .totals").count(), 0);

  await visit(page, "/map");
  await page.getByRole("link", { name: "Balancer", exact: true }).click();
  for (const [label, change] of [
    ["Pause", "not paused → paused"],
    ["Resume", "paused → not paused"],
  ]) {
    await click(page, label);
    assert.deepEqual(await preview(page), [`Balancer: ${change}`]);
    await apply(page);
  }
  await see(page, "idle");
  await tool("topics", "--delete", "--topic", "skewed|_klamm_balancer");
});

test("a connector is paused, resumed and restarted", async (t) => {
  const [name, file] = ["<b data-injected> 50%?#", `${fixture.scratch}/controlled.txt`];
  await writeFile(file, "");
  await act("put_connector", name, {
    "connector.class": "FileStreamSource",
    file,
    topic: "controlled",
  });
  t.after(() => act("delete_connector", name));
  const page = await open(t, server, `/connector?${new URLSearchParams({ name })}`);
  for (const [label, before, after] of [
    ["Pause", "RUNNING", "PAUSED"],
    ["Resume", "PAUSED", "RUNNING"],
    ["Restart", "RUNNING", "RESTARTING"],
  ]) {
    await see(page.getByRole("table", { name: "Tasks" }), before);
    await begin(page, label);
    assert.equal((await preview(page))[1], `Task 0: ${before} → ${after}`);
    await apply(page);
  }
});

test("ACLs decide about records and changes, and a read-only console offers none", async (t) => {
  await createTopic("restricted", 1);
  await produce("restricted", ["confidential"]);
  const acl = ["--allow-principal", "User:bob", "--operation", "Describe", "--topic", "restricted"];
  await tool("acls", "--add", ...acl);
  t.after(() => tool("acls", "--remove", "--force", ...acl));
  await writeFile(
    `${fixture.scratch}/changes.properties`,
    "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN",
  );
  const secured = await startConsole(
    "--bootstrap-server",
    fixture.saslBootstrap,
    "--command-config",
    "changes.properties",
  );
  const page = await open(t, secured, "/topic/records?topic=restricted");
  await fill(page, { "User name": "bob", Password: "bob-secret" });
  await click(page, "Sign in");
  await see(page.getByRole("alert"), /authoriz/i);
  const produced = await postJson(page, "/api/records/produce?topic=restricted&layout=whole");
  assert.equal(produced.status, 403);
  await visit(page, "/topic", { topic: "restricted" });
  await begin(page, "Delete");
  await page.getByLabel("to confirm").fill("restricted");
  await click(page, "Apply");
  await see(page.getByRole("dialog").getByRole("alert"), /authoriz/i);
  assert.match(
    secured.log(),
    /change (\d+) by "bob".*Delete topic restricted.*\n.*change \1 failed/,
  );

  const reader = await open(t, await startConsole("--read-only"), "/topics");
  for (const path of ["/acls", "/quotas", "/topics", "/topic", "/topic/config", "/topic/records"]) {
    await visit(reader, path, { topic: "restricted" });
    assert.equal(
      await reader
        .getByRole("button", { name: /^(Create|Delete|Add|Move|Elect|Edit|Empty|Produce)/ })
        .count(),
      0,
    );
  }
  await see(reader, "confidential");
});

if (fixture.isLong) {
  test("an unclean election asks for the name, and a drain needs enough brokers", async (t) => {
    await tool("topics", "--create", "--topic", "unclean", "--replica-assignment", "3");
    await createTopic("wide", 1);
    await produce("unclean", Array(6000).fill("x".repeat(1000)));
    const page = await open(t, server, "/node?id=3");
    await begin(page, "Move replicas", {});
    await see(page.getByRole("alert"), "Too few other brokers");
    // The throttle keeps the new replica out of the ISR.
    await visit(page, "/topic", { topic: "unclean" });
    await begin(page, "Move partition 0", { Brokers: "3, 1", Throttle: 0.001 });
    await apply(page);
    await act("kill", 3);
    t.after(() => act("start", 3).then(() => tool("reassign-partitions", "--clear-throttles")));
    await everywhere("unclean", /Leader: none/, 2);
    await begin(page, "Elect leaders", { "Election type": "unclean" });
    assert.deepEqual(await preview(page), ["unclean-0: – → broker 1"]);
    await apply(page, "unclean");
    await see(page.getByRole("table", { name: "Partitions" }), "Broker 1");
    await tool("topics", "--delete", "--topic", "unclean");
  });
}

function apply(page, name) {
  return confirm(page, server, name);
}

async function exists(topic) {
  return JSON.stringify(await tool("topics", "--list")).includes(`"${topic}"`);
}

/** Waits until the description of a topic matches on every broker, or on the first ones. */
function everywhere(topic, pattern, brokerCount = 3) {
  const describe = (address) =>
    klamm(["topics", "--bootstrap-server", address, "--describe", "--topic", topic]);
  const check = (address) => eventually(async () => assert.match(await describe(address), pattern));
  return Promise.all(fixture.bootstrap.split(",", brokerCount).map(check));
}
