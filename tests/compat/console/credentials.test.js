// The files that give a console access: OAuth, Connect with TLS, and those of other programs.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import * as http from "node:http";
import * as https from "node:https";
import { resolve } from "node:path";
import { test } from "node:test";
import { open, see } from "./browser.js";
import { act, fixture, klamm, startConsole, startProcess } from "./cluster.js";

const TESTS = resolve(import.meta.dirname, "../..");
const OAUTH = "org.apache.kafka.common.security.oauthbearer.OAuthBearer";
const TRUST = { "ssl.truststore.location": `${TESTS}/certificates/ca.crt` };

test("a node with only OAuth starts its console, and people sign in as themselves", async (t) => {
  const accepted = ["alice:alice-secret", "shared:shared-secret"].map((it) => `Basic ${btoa(it)}`);
  const provider = http.createServer(({ headers }, response) => {
    const token = readFileSync(`${TESTS}/oauth/alice.jwt`, "utf8");
    if (accepted.includes(headers.authorization)) {
      response.end(JSON.stringify({ access_token: token }));
    } else response.writeHead(401).end('{"error":"invalid_client"}');
  });
  const tokenUrl = `http://${await listen(provider)}/token`;
  const [keys, tokenFile] = ["jwks.json", "alice.jwt"].map((it) => `file:${TESTS}/oauth/${it}`);
  const allowed = [tokenUrl, keys, tokenFile];
  process.env.KAFKA_OPTS = `-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=${allowed}`;
  const login = `${OAUTH}LoginModule required clientId="shared" clientSecret="shared-secret";`;
  const client = (url) =>
    properties("oauth", {
      ...TRUST,
      "security.protocol": "SASL_SSL",
      "sasl.mechanism": "OAUTHBEARER",
      "sasl.jaas.config": login,
      "sasl.oauthbearer.token.endpoint.url": url,
    });
  await assert.rejects(startConsole("--command-config", client(tokenFile)), /--shared-login/);

  const port = await act("free_ports", 3);
  const names = ["CONTROLLER", "SSL", "SASL_SSL"];
  const config = properties("oauth-node", {
    ...TRUST,
    "process.roles": "broker,controller",
    "node.id": 1,
    "log.dirs": "oauth-node",
    listeners: names.map((name, index) => `${name}://127.0.0.1:${port + index}`),
    "listener.security.protocol.map": "CONTROLLER:SSL,SSL:SSL,SASL_SSL:SASL_SSL",
    "controller.listener.names": "CONTROLLER",
    "controller.quorum.voters": `1@127.0.0.1:${port}`,
    "inter.broker.listener.name": "SSL",
    "ssl.keystore.location": `${TESTS}/certificates/node.pem`,
    "sasl.enabled.mechanisms": "OAUTHBEARER",
    "listener.name.sasl_ssl.oauthbearer.sasl.server.callback.handler.class": `${OAUTH}ValidatorCallbackHandler`,
    "sasl.oauthbearer.jwks.endpoint.url": keys,
    "sasl.oauthbearer.expected.issuer": "https://issuer.example",
    "sasl.oauthbearer.expected.audience": "kafka",
  });
  await klamm(["storage", "format", "-c", config, "-t", "MkU3OEVBNTcwNTJENDM2Qg"]);
  process.env.KLAMM_CONSOLE_CONFIG = client(tokenUrl);
  const node = await startProcess("server", "start", config, "--console-port", 0);
  const page = await open(t, node);
  for (const [id, secret, outcome] of [
    ["shared", "wrong-secret", "invalid_client"],
    ["shared", " ", "must not be blank"],
    ["alice", "alice-secret", "Brokers up"],
  ]) {
    await page.getByLabel("Client id").fill(id);
    await page.getByLabel("Client secret").fill(secret);
    await page.keyboard.press("Enter");
    await see(page, outcome);
  }
  assert.doesNotMatch(node.log(), /-secret/);
  await node.kill();
});

test("Connect is reached with a client certificate, a password and a path", async (t) => {
  const [key, ca] = ["node.pem", "ca.crt"].map((it) => readFileSync(`${TESTS}/certificates/${it}`));
  const gateway = https.createServer({ key, cert: key, ca, requestCert: true });
  gateway.on("request", async ({ url, headers }, response) => {
    if (headers.authorization !== `Basic ${btoa("a:b")}` || !url.startsWith("/rest/connectors")) {
      response.writeHead(401).end();
    } else response.end(await (await fetch(url.replace("/rest", fixture.connectUrl))).text());
  });
  process.env.KLAMM_CONNECT_USER = "a:b";
  const connect = ["--connect", `https://${await listen(gateway)}/rest/`];
  const list = async (...options) => {
    const { request } = await open(t, await startConsole(...connect, ...options));
    return (await request.get("/api/connectors")).json();
  };
  assert.match((await list()).error, /trust store/);
  const stores = { ...TRUST, "ssl.keystore.location": `${TESTS}/certificates/alice.pem` };
  assert.equal((await list("--connect-config", properties("connect", stores))).error, undefined);
});

test("files from librdkafka, Amazon MSK and PowerShell work or name their problem", async () => {
  const start = (values) =>
    startConsole(
      "--command-config",
      properties("foreign", { "security.protocol": "SASL_SSL", ...values }),
    );
  await assert.rejects(start({ "sasl.mechanisms": "PLAIN" }), /librdkafka's, so use sasl.mech/);
  await assert.rejects(start({ "sasl.mechanism": "AWS_MSK_IAM" }), /AWS_MSK_IAM is not supported/);
  writeFileSync(`${fixture.scratch}/wide.token`, `\ufeff${"t".repeat(22)}\r\n`, "utf16le");
  await startConsole("--token-file", "wide.token");
});

function properties(name, values) {
  const lines = Object.entries(values).map((pair) => pair.join("="));
  writeFileSync(`${fixture.scratch}/${name}.properties`, lines.join("\n"));
  return `${name}.properties`;
}

/** Opens a free port, and returns its address. */
async function listen(server) {
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  return `127.0.0.1:${server.address().port}`;
}
