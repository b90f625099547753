// KafkaJS's registry client evolves a schema in each format: node client.js URL

import assert from "node:assert/strict";
import process from "node:process";

import { SchemaRegistry } from "@kafkajs/confluent-schema-registry";

// The second type of each format reads the first, and the third does not.
const FORMATS = [
  ["AVRO", '{"type":"record","name":"R","namespace":"n","fields":[{"name":"a","type":"TYPE"}]}', "int long string"],
  ["JSON", '{"type":"object","properties":{"a":{"type":"TYPE"}}}', "integer number string"],
  ["PROTOBUF", 'syntax = "proto3"; package n; message R { TYPE a = 1; }', "int32 uint32 string"],
];

// A new one has nothing in its cache.
const client = () => new SchemaRegistry({ host: process.argv[2], retry: { retries: 0 } });

for (const [type, text, types] of FORMATS) {
  const subject = `js-${type}`;
  const [old, next, bad] = types.split(" ").map((it) => ({ type, schema: text.replace("TYPE", it) }));
  const { id } = await client().register(old, { subject });
  const record = await client().encode(id, { a: 5 });
  const latest = await client().register(next, { subject });
  assert.equal(await client().getLatestSchemaId(subject), latest.id);
  assert.equal(await client().getRegistryIdBySchema(subject, old), id);
  assert.equal((await client().decode(record)).a, 5);
  await assert.rejects(client().register(bad, { subject }), { status: 409 });
}
