// Access control as a browser sees it. The unit tests of the crate try more headers on every route.

import assert from "node:assert/strict";
import { once } from "node:events";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createHttpsServer, get } from "node:https";
import { resolve } from "node:path";
import { test } from "node:test";
import { signIn as signInToApi } from "./api.js";
import { checkAccessibility, open, rows, see, visit } from "./browser.js";
import {
  act,
  createTopic,
  eventually,
  fixture,
  longTest,
  produce,
  startConsole,
  tool,
} from "./cluster.js";

const server = await startConsole("--read-only", "--no-records");

function file(name, ...lines) {
  writeFileSync(resolve(fixture.scratch, name), lines.join("\n"));
  return name;
}

const source = (name) => resolve(import.meta.dirname, "../../certificates", name);
const install = (name, store) => copyFileSync(source(name), resolve(fixture.scratch, store));

/** The file has the credentials of bob. */
function saslOptions(mechanism = "PLAIN") {
  const module = "org.apache.kafka.common.security.plain.PlainLoginModule required";
  const login = `sasl.jaas.config=${module} username="bob" password="bob-secret";`;
  const config = file(
    "sasl.properties",
    "security.protocol=SASL_PLAINTEXT",
    `sasl.mechanism=${mechanism}`,
    login,
  );
  return ["--bootstrap-server", fixture.saslBootstrap, "--command-config", config];
}

async function signIn(page, user, password) {
  await page.getByLabel("User name").fill(user);
  await page.getByLabel("Password").fill(password);
  await page.keyboard.press("Enter");
}

test("the token is exchanged for a cookie that scripts cannot read", async (t) => {
  const page = await open(t, { url: `${server.origin}/#token=wrong` }, "/acls");
  await see(page, "The access token is not valid");
  await checkAccessibility(page);
  await page.getByLabel("Access token").fill(server.url);
  await page.keyboard.press("Enter");
  await see(page, "Read-only");
  assert.equal(page.url(), `${server.origin}/acls`);
  const [{ httpOnly, sameSite, value }] = await page.context().cookies();
  assert.deepEqual([httpOnly, sameSite, server.log().includes(value)], [true, "Strict", false]);
  await page.getByRole("button", { name: "Sign out" }).click();
  await see(page, "Access token");
});

test("every route checks the session, the origin and the options", async (t) => {
  const { request } = await open(t, server);
  for (const route of await (await request.get("/api/routes")).json()) {
    const { method, path } = route;
    const [own, foreign] = [server.origin, "http://other.example"].map((origin) => ({
      method,
      headers: { origin },
    }));
    assert.equal((await request.fetch(path, foreign)).status(), 403, path);
    if (route.class === "signIn") continue;
    assert.equal((await fetch(server.origin + path, own)).status, 401, path);
    if (route.class === "view") continue;
    assert.match(await (await request.fetch(path, own)).text(), /--read-only|--no-records/, path);
  }
});

test("GET changes nothing", async (t) => {
  await createTopic("untouched", 1);
  await produce("untouched", ["only"]);
  const writable = await startConsole("--connect", fixture.connectUrl);
  const { request } = await open(t, writable);
  const state = () =>
    Promise.all([
      tool("get-offsets", "--topic", "untouched.*"),
      tool("groups", "--list").then((groups) => JSON.stringify(groups).includes("untouched")),
    ]);
  const before = await state();
  assert.equal(before[0].length, 1);
  const routes = await (await request.get("/api/routes")).json();
  const readable = routes.filter(({ method }) => method === "GET").map(({ path }) => path);
  for (const { path } of routes.filter(({ path }) => !readable.includes(path))) {
    assert.equal((await request.get(path)).status(), 405, path);
  }
  // The brokers create a missing topic if a request allows it.
  const record = { partition: 0, offset: 0, part: "value", format: "csv" };
  const endless = ["/api/events", "/api/records/follow"];
  for (const name of ["untouched", "untouched-missing"]) {
    const params = { topic: name, group: name, subject: name, name, id: 1, ...record };
    for (const path of readable.filter((path) => !endless.includes(path))) {
      const response = await request.get(path, { params });
      assert.ok([200, 404].includes(response.status()), `${path}: ${await response.text()}`);
    }
  }
  const api = await signInToApi(writable);
  const read = async (events, count) => {
    for (let index = 0; index < count; index++) assert.equal((await events.next()).done, false);
    await events.return();
  };
  const follow = (topic) => api.events("update", `records/follow?topic=${topic}`);
  await read(api.events("status", "events?topic=untouched-missing"), 1);
  // The second update comes after a fetch.
  await read(follow("untouched"), 2);
  await assert.rejects(read(follow("untouched-missing"), 1), { actual: "failure" });
  assert.deepEqual(await state(), before);
});

test("the policy rejects markup, and a page on another port cannot use the cookie", async (t) => {
  const page = await open(t, server);
  await assert.rejects(
    page.evaluate(() => (document.body.innerHTML = "<b>")),
    /TrustedHTML/,
  );
  await eventually(() => assert.match(page.faults.pop(), /trusted-types/));

  const other = createServer((_, response) => response.end("other")).listen(0, "127.0.0.1");
  t.after(() => other.close());
  await once(other, "listening");
  await page.goto(`http://127.0.0.1:${other.address().port}/`);
  assert.match(page.faults.pop(), /request to/);
  const signOut = (url) => fetch(url, { method: "POST", credentials: "include" });
  await assert.rejects(page.evaluate(signOut, `${server.origin}/api/session/end`));
  assert.ok((await page.request.get("/api/routes")).ok());
});

test("with SASL, people sign in and see what their own ACLs allow", async (t) => {
  for (const user of ["alice", "bob"]) {
    await createTopic(`of-${user}`, 1);
    await tool("acls", "--add", "--allow-principal", `User:${user}`, "--topic", `of-${user}`);
  }
  await tool("acls", "--add", "--allow-principal", "User:bob", "--cluster", "--group", "of-bob");
  const secured = await startConsole(...saslOptions(), "--connect", fixture.connectUrl);
  const pages = {};
  for (const user of ["bob", "alice"]) {
    const page = (pages[user] = await open(t, secured, "/topics"));
    await signIn(page, "bob", 'wrong-secret" x="\\');
    await see(page, "Authentication failed");
    await signIn(page, user, `${user}-secret`);
    assert.deepEqual(
      (await rows(page, "Topics")).map((row) => row.Topic),
      [`of-${user}`],
    );
  }
  const { alice, bob } = pages;
  for (const path of ["acls", "connectors", "node/config?id=1", "topic/config?topic=of-bob"]) {
    assert.equal((await alice.request.get(`/api/${path}`)).status(), 403, path);
    assert.equal((await bob.request.get(`/api/${path}`)).status(), 200, path);
  }
  await produce("of-bob", ["private"]);
  await tool(
    "consumer-groups",
    "--group",
    "of-bob",
    "--topic",
    "of-bob",
    "--reset-offsets",
    "--to-earliest",
    "--execute",
  );
  for (const [path, content] of [
    ["map", /of-bob/],
    ["groups", /of-bob/],
    ["record?topic=of-bob&partition=0&offset=0", /"value":/],
  ]) {
    const read = async (page) => (await page.request.get(`/api/${path}`)).text();
    await eventually(async () => assert.match(await read(bob), content));
    assert.doesNotMatch(await read(alice), content);
  }
  await visit(alice, "/");
  await see(alice, "could not run");
  for (const path of ["session", "overview", "node/config?id=1&filter=sasl"]) {
    assert.doesNotMatch(await (await bob.request.get(`/api/${path}`)).text(), /-secret/, path);
  }
  assert.match(secured.log(), /signed in as "alice"/);
  assert.doesNotMatch(secured.log(), /-secret/);
});

longTest("the session of a deleted user ends, and that of another user stays", async (t) => {
  const mechanism = "SCRAM-SHA-512";
  const alter = (user, ...change) =>
    tool("configs", "--alter", "--entity-type", "users", "--entity-name", user, ...change);
  const config = file(
    "scram.properties",
    "security.protocol=SASL_PLAINTEXT",
    `sasl.mechanism=${mechanism}`,
  );
  const options = ["--bootstrap-server", fixture.saslBootstrap, "--command-config", config];
  const secured = await startConsole(...options);
  t.after(secured.kill);
  const statusOf = {};
  for (const user of ["staying", "leaving"]) {
    await alter(user, "--add-config", `${mechanism}=[password=${user}-secret]`);
    const { request } = await eventually(() => signInToApi(secured, user));
    statusOf[user] = async () => (await request("topics")).status;
    await eventually(async () => assert.equal(await statusOf[user](), 200));
  }
  await alter("leaving", "--delete-config", mechanism);
  // Sessions are checked once a minute.
  await eventually(async () => assert.equal(await statusOf.leaving(), 401), 90_000);
  assert.equal(await statusOf.staying(), 200);
  await alter("staying", "--delete-config", mechanism);
});

test("the login of the file is shared only on request", async (t) => {
  await assert.rejects(startConsole(...saslOptions("GSSAPI")), /--shared-login/);
  await see(await open(t, await startConsole(...saslOptions(), "--shared-login")), "Brokers up");
});

test("other addresses need TLS or a proxy", async (t) => {
  await assert.rejects(startConsole("--host", "0.0.0.0"), /--tls-config.*--public-url/);
  const store = source("node.pem");
  const tls = file("tls.properties", "ssl.keystore.type=PEM", `ssl.keystore.location=${store}`);
  const page = await open(t, await startConsole("--tls-config", tls), "/", {
    ignoreHTTPSErrors: true,
  });
  await see(page, "Brokers up");
  assert.ok((await page.context().cookies())[0].secure);

  const [port, token, origin] = [
    await act("free_ports", 1),
    "t".repeat(22),
    "https://console.example",
  ];
  await assert.rejects(startConsole("--token-file", file("token", "short")), /at least 22/);
  const proxied = await startConsole(
    "--port",
    port,
    "--public-url",
    origin,
    "--token-file",
    file("token", token),
  );
  assert.equal(proxied.url, `${origin}/`);
  const response = await fetch(`http://127.0.0.1:${port}/api/session`, {
    method: "POST",
    headers: { origin, "content-type": "application/json" },
    body: JSON.stringify({ token }),
  });
  assert.match(response.headers.get("set-cookie"), /; Secure/);
});

test("client certificates are required on request, and renewed stores apply at once", async () => {
  install("node.pem", "console.pem");
  install("ca.crt", "console.crt");
  const stores = ["ssl.keystore.location=console.pem", "ssl.truststore.location=console.crt"];
  const config = file("mutual.properties", ...stores, "ssl.client.auth=required");
  const { origin } = await startConsole("--tls-config", config);
  const isServed = async (client, servername = "localhost") => {
    const key = client && readFileSync(source(`${client}.pem`));
    const ca = readFileSync(source("ca.crt"));
    const request = get(origin, { key, cert: key, ca, servername, agent: false });
    const [response] = await once(request, "response").catch(() => []);
    return response?.resume().statusCode === 200;
  };
  for (const client of ["alice", undefined, "foreign", "expired"]) {
    assert.equal(await isServed(client), client === "alice", client);
  }
  assert.ok(!(await isServed("alice", "renewed")));
  install("node-renewed.pem", "console.pem");
  assert.ok(await isServed("alice", "renewed"));
  install("other-ca.crt", "console.crt");
  assert.deepEqual([await isServed("alice"), await isServed("foreign")], [false, true]);
});

test("renewed stores apply to the next connection to a broker or Connect", async (t) => {
  const [key, ca] = ["node.pem", "ca.crt"].map((name) => readFileSync(source(name)));
  const peer = createHttpsServer({ key, cert: key, ca, requestCert: true }).listen(0, "127.0.0.1");
  t.after(() => peer.close());
  await once(peer, "listening");
  let presented;
  peer.on("secureConnection", (socket) => {
    presented = socket.getPeerCertificate().subject.CN;
    socket.destroy();
  });
  peer.on("tlsClientError", () => (presented = "nothing"));
  const address = `127.0.0.1:${peer.address().port}`;
  const stores = ["ssl.keystore.location=own.pem", "ssl.truststore.location=own.crt"];
  const ofBroker = file("to-broker.properties", "security.protocol=SSL", ...stores);
  const ofConnect = file("to-connect.properties", ...stores);
  for (const options of [
    ["--bootstrap-server", address, "--command-config", ofBroker],
    ["--connect", `https://${address}`, "--connect-config", ofConnect],
  ]) {
    install("alice.pem", "own.pem");
    install("ca.crt", "own.crt");
    const client = await startConsole(...options);
    const { request } = await signInToApi(client);
    for (const [name, store, expected] of [
      ["alice.pem", "own.pem", "alice"],
      ["node.pem", "own.pem", "node"],
      ["other-ca.crt", "own.crt", "nothing"],
    ]) {
      install(name, store);
      await eventually(() => {
        request(options[0] === "--connect" ? "connectors" : "overview").catch(() => {});
        assert.equal(presented, expected, options[0]);
      });
    }
    await client.kill();
  }
});
