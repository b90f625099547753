// The console behind a published port and behind nginx, with and without a path.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { connect, createServer } from "node:net";
import { resolve } from "node:path";
import { pipeline } from "node:stream";
import { test } from "node:test";
import { open, see } from "./browser.js";
import {
  act,
  createTopic,
  eventually,
  fixture,
  longTest,
  produce,
  startConsole,
} from "./cluster.js";
import { click, postJson } from "./forms.js";

await createTopic("proxied", 1);
await act("commit", "proxied", "proxied", [0]);

test("a published port and a path lead to every kind of request", async (t) => {
  const port = await act("free_ports", 1);
  const forward = (socket) => pipeline(socket, connect(port, "127.0.0.1"), socket, () => {});
  const forwarder = createServer(forward).listen(0, "127.0.0.1").unref();
  await once(forwarder, "listening");
  const published = forwarder.address().port;
  const url = `http://127.0.0.1:${published}/tools/kafka`;
  const page = await tour(t, await startConsole("--port", port, "--public-url", url));
  await checkExport(page);
  const [{ name, path }] = await page.context().cookies();
  assert.deepEqual([name, path], [`klamm-console-${published}`, "/tools/kafka/api"]);
});

longTest("the documented nginx configuration works, and the log names the client", async (t) => {
  const manual = await readFile(
    resolve(import.meta.dirname, "../../../docs/operate/console.md"),
  );
  const [, location] = /```nginx(.*?)```/s.exec(manual);
  const server = await behindNginx(t, "/kafka", location.replace("127.0.0.1:9080", "console"));
  await checkExport(await tour(t, server));
  assert.match(server.log(), /\(for 127.0.0.1\) signed in/);
});

longTest("with nginx's defaults, each message names the missing directive", async (t) => {
  const location = `
    location /kafka { proxy_pass http://console/; proxy_set_header Host $host; }
    location /bare/ { proxy_pass http://console/; }`;
  const page = await tour(t, await behindNginx(t, "/kafka", location));
  assert.match((await postJson(page, "/bare/api/session")).error, /proxy_set_header Host/);
  assert.match(page.faults.pop(), /bare/);
  await click(page, "Export");
  await click(page, "Download");
  await see(page, "proxy_http_version");
  await page.keyboard.press("Escape");
  await click(page, "Produce");
  await page.getByLabel("Source").selectOption("whole");
  const file = { name: "large", mimeType: "text/plain", buffer: Buffer.alloc(2 << 20) };
  await page.locator("[type=file]").setInputFiles(file);
  await click(page.getByRole("dialog"), "Produce");
  await see(page, "client_max_body_size");
});

/** Follows links and live records, none of which may leave the path. Ends at a list of records. */
async function tour(t, server) {
  const base = new URL(server.url).pathname;
  const page = await open(t, server, base, { ignoreHTTPSErrors: true });
  const checkPath = (url) => new URL(url).pathname.startsWith(base) || page.faults.push(url);
  page.on("request", (request) => checkPath(request.url()));
  await see(page, "Brokers up");
  for (const name of ["Groups", "proxied", "Members", "Topics", "proxied", "Records"]) {
    await page.getByRole("link", { name, exact: true }).first().click();
    await page.locator("h1, [aria-current]").getByText(name).first().waitFor();
    (await page.evaluate(() => [...document.links].map((link) => link.href))).forEach(checkPath);
  }
  const records = page.url();
  await page.goto(`${records}&start=live`);
  await see(page, /^Live$/);
  await produce("proxied", ["through the proxy"]);
  await see(page, "through the proxy");
  await page.goto(records);
  await see(page, "through the proxy");
  return page;
}

async function checkExport(page) {
  await click(page, "Export");
  const [download] = await Promise.all([page.waitForEvent("download"), click(page, "Download")]);
  assert.match(await readFile(await download.path(), "utf8"), /through the proxy/);
}

/** Starts a console as the upstream `console` of an nginx with TLS and compression. */
async function behindNginx(t, path, location) {
  const port = await act("free_ports", 2);
  const store = resolve(import.meta.dirname, "../../certificates/node.pem");
  const folders = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
  const config = `
    daemon off; master_process off; pid nginx-${port}.pid; events {}
    http {
      ${folders.map((name) => `${name}_temp_path nginx-${name};`).join(" ")}
      access_log off; gzip on; gzip_types *;
      upstream console { server 127.0.0.1:${port + 1}; }
      server {
        listen 127.0.0.1:${port} ssl; ssl_certificate ${store}; ssl_certificate_key ${store};
        ${location}
      }
    }`;
  await writeFile(`${fixture.scratch}/nginx.conf`, config);
  const words = ["-p", fixture.scratch, "-c", "nginx.conf", "-e", "nginx.log"];
  const nginx = spawn("nginx", words, { stdio: "inherit" });
  t.after(() => nginx.kill());
  await eventually(() => readFile(`${fixture.scratch}/nginx-${port}.pid`));
  return startConsole("--port", port + 1, "--public-url", `https://127.0.0.1:${port}${path}`);
}
