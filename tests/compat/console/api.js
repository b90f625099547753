// The JSON API without a browser.

import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { fixture, startConsole, tool } from "./cluster.js";

/** Signs in to a console. Requests return the fields of their response, and its status. */
export async function signIn({ url, origin }, user) {
  const headers = { origin, "content-type": "application/json" };
  const send = (path, body) =>
    fetch(`${origin}/api/${path}`, {
      method: body ? "POST" : "GET",
      headers,
      body: JSON.stringify(body),
    });
  const credentials = user && { user, password: `${user}-secret` };
  const session = await send("session", { token: url.split("#token=")[1], credentials });
  assert.equal(session.status, 200);
  headers.cookie = session.headers.get("set-cookie").split(";")[0];

  const request = async (path, body) => {
    const response = await send(path, body);
    return { status: response.status, ...(await response.json()) };
  };
  const plan = (change) => request("changes/preview", change);
  return {
    request,
    plan,
    async apply(change) {
      const { fingerprint, preview, error } = await plan(change);
      assert.ifError(error);
      const { confirmation } = preview;
      assert.ifError((await request("changes/apply", { change, fingerprint, confirmation })).error);
    },
    /** Yields the data of the server-sent events with this name. */
    async *events(name, path, body) {
      let text = "";
      for await (const chunk of (await send(path, body)).body.pipeThrough(new TextDecoderStream())) {
        const events = (text + chunk).split("\n\n");
        text = events.pop();
        for (const event of events) {
          const [, kind, data] = /^event: (\w+)\ndata: (.*)/s.exec(event) ?? [];
          assert.notEqual(kind, "failure", data);
          if (kind === name) yield JSON.parse(data);
        }
      }
    },
  };
}

/** Starts a console on the SASL listener, and signs in to it. */
export async function signInAs(t, user, ...options) {
  const file = `${fixture.scratch}/sign-in.properties`;
  await writeFile(file, "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN");
  const connection = ["--bootstrap-server", fixture.saslBootstrap, "--command-config", file];
  const server = await startConsole(...connection, ...options);
  t.after(server.kill);
  return signIn(server, user);
}

/** The options with which a tool logs in as this user. */
export async function connectionOf(user) {
  const file = `${user}-login.properties`;
  const login = "org.apache.kafka.common.security.plain.PlainLoginModule required";
  const properties = [
    "security.protocol=SASL_PLAINTEXT",
    "sasl.mechanism=PLAIN",
    `sasl.jaas.config=${login} username="${user}" password="${user}-secret";`,
  ];
  await writeFile(`${fixture.scratch}/${file}`, properties.join("\n"));
  return ["--bootstrap-server", fixture.saslBootstrap, "--command-config", file];
}

/** Adds an ACL until the end of the test. */
export function allow(t, user, operation, ...resources) {
  const acl = ["--allow-principal", `User:${user}`, "--operation", operation, ...resources];
  t.after(() => tool("acls", "--remove", "--force", ...acl));
  return tool("acls", "--add", ...acl);
}
