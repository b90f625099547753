// Records with schemas, and the pages of the schema registry.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { test } from "node:test";
import { BAD_TEXTS, checkAccessibility, open, rows, see, visit } from "./browser.js";
import { createTopic, eventually, fixture, klamm, produce, startConsole } from "./cluster.js";
import { begin, click, confirm, fill, postJson, preview } from "./forms.js";

const record = (...fields) => JSON.stringify({ type: "record", name: "Person", fields });
const AGE = { name: "age", type: "int" };
const CITY = { name: "city", type: ["null", "string"], default: null, doc: BAD_TEXTS[0] };

test("records are decoded, filtered and produced, and versions are compared", async (t) => {
  const words = ["schema-registry", "start", "--port", "0", "--bootstrap-server", fixture.bootstrap];
  const registry = spawn(fixture.klamm, words, { cwd: fixture.scratch });
  t.after(() => registry.kill("SIGKILL"));
  let log = "";
  registry.stdout.on("data", (chunk) => (log += chunk));
  const url = await eventually(() => /Server started.*(http:\S+)/.exec(log)[1]);
  const write = (schema, ...lines) => {
    const reader = ["--line-reader", "io.confluent.kafka.formatter.AvroMessageReader"];
    const properties = [`schema.registry.url=${url}`, `value.schema=${schema}`];
    return produce("people", lines, ...reader, ...properties.flatMap((it) => ["--property", it]));
  };
  await createTopic("people", 1);
  await write(record(AGE), '{"age":30}');
  await write(record(AGE, CITY), '{"age":41,"city":"Graz"}');
  await produce("people", ["\0plain text"]);

  const server = await startConsole("--schema-registry", url);
  const page = await open(t, server);
  const values = async (params) => {
    await visit(page, "/topic/records", { topic: "people", ...params });
    await page.locator(":not([aria-busy]) > .records").waitFor();
    return (await rows(page, "Records")).map((row) => row.Value);
  };
  const [text, ...decoded] = await values();
  assert.deepEqual(decoded, ['schema 2 {"age":41,"city":"Graz"}', 'schema 1 {"age":30}']);
  assert.match(text, /plain text|70 ?6c ?61/);

  await click(page, "Produce");
  await fill(page, { Value: '{"age":"old"}' });
  await page.getByLabel("schema of the topic's values").check();
  await checkAccessibility(page);
  await click(page.getByRole("dialog"), "Produce");
  await see(page, "at /age");
  await fill(page, { Value: '{"age":52}' });
  await click(page.getByRole("dialog"), "Produce");
  await see(page, "at offset 3");
  const where = JSON.stringify([{ part: "value", name: "age", operator: "gt", operand: "50" }]);
  assert.deepEqual(await values({ where }), ['schema 2 {"age":52,"city":null}']);

  await visit(page, "/schemas");
  await page.getByRole("link", { name: "people-value" }).click();
  await see(page, "with the changes from version 1");
  assert.match((await page.locator(".diff ins").allTextContents()).join(""), /"city"/);
  await checkAccessibility(page);

  const exported = await page.evaluate(async () =>
    (await fetch("/api/records/export?topic=people&format=csv")).text(),
  );
  assert.match(exported, /""city"":""Graz""/);

  await t.test("generated records are equal after each kind of copy", () => checkCopies(page, url));

  await createTopic("notes", 1);
  await produce("notes", ["plain"]);
  const replay = "/api/record/replay?topic=notes&partition=0&offset=0";
  assert.match((await postJson(page, replay, { topic: "people" })).error, /has no schema/);
  assert.match((await postJson(page, replay, { topic: "_schemas" })).error, /schema registry/);

  await visit(page, "/schemas");
  const spaced = { kind: "registerSchema", subject: "a ", format: "AVRO", schema: '"int"' };
  assert.match((await postJson(page, "/api/changes/preview", spaced)).error, /with a space/);
  await begin(page, "Register schema", { Subject: "a/b", Schema: '"int"' });
  await see(page.locator("dialog .diff ins"), '"int"');
  await confirm(page, server);
  await begin(page, "New version", { Schema: '"string"' });
  await see(page, "It is not BACKWARD compatible with version 1");
  assert.doesNotMatch(await page.getByRole("alert").textContent(), /errorType/);
  await click(page, "Cancel");
  await begin(page, "Set compatibility", { Compatibility: "NONE" });
  assert.deepEqual(await preview(page), ["Compatibility: BACKWARD → NONE"]);
  await confirm(page, server);
  await begin(page, "New version", { Schema: '"string"' });
  await see(page.locator("dialog .diff del"), '"int"');
  await confirm(page, server);
  await begin(page, "Delete subject");
  assert.equal((await preview(page)).length, 2);
  await confirm(page, server, "a/b");
  assert.deepEqual(await (await fetch(`${url}/subjects`)).json(), ["people-value"]);

  registry.kill("SIGKILL");
  await once(registry, "close");
  assert.equal((await values()).length, 4);
  await visit(page, "/schemas");
  await see(page, "schema registry is unavailable");
});

/** Copies records with random keys and values through the console's import and `klamm produce`. */
async function checkCopies(page, url) {
  const servers = ["-b", fixture.bootstrap, "--schema-registry", url, "--format", "json"];
  const topics = ["drawn", "drawn-imported", "drawn-produced", "drawn-piped"];
  for (const topic of topics) {
    await createTopic(topic, 3);
    const words = ["schemas", "register", `${topic}-value`, "-", "--type", "avro", "--url", url];
    await klamm(words, record(AGE, CITY));
  }
  const lines = Array.from({ length: 300 }, (_, index) => {
    const bytes = createHash("sha256").update(String(index)).digest();
    const city = [null, ...BAD_TEXTS][bytes[4] % 7];
    const value = index % 9 === 0 ? null : { age: bytes.readInt32BE(), city };
    const keyBase64 = bytes.subarray(0, index % 12).toString("base64");
    return JSON.stringify({ keyBase64, value, partition: bytes[5] % 3 });
  });
  await klamm(["produce", "drawn", ...servers, "--keep-partitions"], lines.join("\n"));
  const request = (...parts) => page.evaluate(async (it) => (await fetch(...it)).text(), parts);
  const upload = async (topic, body) => {
    const path = `/api/records/produce?topic=${topic}&layout=jsonl&keepsTimestamps=true`;
    assert.match(await request(path, { method: "POST", body }), /"count":300/);
  };
  const exported = await request("/api/records/export?topic=drawn&format=jsonl");
  await upload("drawn-imported", exported);
  await klamm(["produce", "drawn-produced", ...servers], exported);
  await upload("drawn-piped", await klamm(["consume", "drawn", "--all", ...servers]));
  const contents = [];
  for (const topic of topics) {
    const words = ["consume", topic, "--all", "--raw", "--format", "json", "-b", fixture.bootstrap];
    contents.push((await klamm(words)).replaceAll(`"${topic}"`, "").split("\n").sort());
    await klamm(["schemas", "delete", `${topic}-value`, "--url", url]);
  }
  contents.forEach((content) => assert.deepEqual(content, contents[0]));
}
