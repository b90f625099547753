// The driver for kafkajs: with_kafkajs.js CA. README.md describes its input and output.

const { randomUUID } = require("node:crypto");
const { readFileSync } = require("node:fs");
const { Kafka, logLevel } = require("kafkajs");

const TIMEOUT_MS = 60_000;
const topic = "logins";

async function exchange(protocol, address, mechanism, username, password) {
  const kafka = new Kafka({
    brokers: [address],
    ssl: protocol === "SASL_SSL" && { ca: readFileSync(process.argv[2]) },
    sasl: { mechanism, username, password },
    connectionTimeout: TIMEOUT_MS,
    authenticationTimeout: TIMEOUT_MS,
    logLevel: logLevel.NOTHING,
  });
  const value = randomUUID();
  const producer = kafka.producer();
  const consumer = kafka.consumer({ groupId: value, maxWaitTimeInMs: 50 });
  try {
    await producer.connect();
    await producer.send({ topic, messages: [{ value }] });
    await consumer.connect();
    await consumer.subscribe({ topic, fromBeginning: true });
    return await new Promise((resolve, reject) => {
      setTimeout(resolve, TIMEOUT_MS, "the record was not consumed").unref();
      const eachMessage = async ({ message }) => {
        if (message.value.toString() === value) resolve("ok");
      };
      consumer.run({ autoCommit: false, eachMessage }).catch(reject);
    });
  } catch (error) {
    return `${error.name}: ${error.message}`;
  } finally {
    await producer.disconnect();
    await consumer.disconnect();
  }
}

async function main() {
  for (const line of readFileSync(0, "utf8").trim().split("\n")) {
    console.log(await exchange(...line.split(" ")));
  }
}

main();
