"""secured.yaml: every service works with the generated credentials, and rejects a client without them."""

import base64
import json
import re
import ssl
import urllib.error
import urllib.request

from compose_files import CLUSTER, FOLDER, Client, consume, expect_clean_exits, produce, start, wait_until_healthy
from containers import Engine
from containers.compose import Project
from containers.container import SECONDS_MAX
from waiting import expect

SECRETS = "/etc/kafka/secrets"
TOPICS = ["kafka-topics", "--bootstrap-server", "kafka-1:9092", "--topic", "orders", "--command-config"]
STRINGS = {"value.converter": "org.apache.kafka.connect.storage.StringConverter"}
CONNECTORS = {
    "source": {"connector.class": "FileStreamSource", "file": "/tmp/in", "topic": "orders"},
    "sink": {"connector.class": "FileStreamSink", "file": "/tmp/out", "topics": "orders"},
}


class Site:
    """An HTTPS client with cookies, which verifies the certificate of a published port."""

    def __init__(self, project: Project, port: int) -> None:
        trust = ssl.create_default_context(cadata=secret(project, "console", "web-ca.crt"))
        handlers = [urllib.request.HTTPSHandler(context=trust), urllib.request.HTTPCookieProcessor()]
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), *handlers)
        self.url = f"https://localhost:{port}"
        self.headers = {"Content-Type": "application/json"}

    def request(self, path: str, body: object = None) -> tuple[int, str]:
        request = urllib.request.Request(self.url + path, json.dumps(body).encode() if body else None, self.headers)
        try:
            with self.opener.open(request, timeout=SECONDS_MAX) as response:
                return response.status, response.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()


def check(engine: Engine) -> Project:
    project = start(engine, FOLDER / "secured.yaml")
    project["kafka-1"].exec(*TOPICS, f"{SECRETS}/admin.properties", "--create")
    produce(admin_client(project), "from outside")
    deletion = project["connect"].try_exec(*TOPICS, f"{SECRETS}/connect.properties", "--delete")
    expect(deletion, "TopicAuthorizationException" in deletion.stdout + deletion.stderr, True)
    check_node_listeners(project)
    check_connect(project)
    check_console(project)
    return project


def check_second_start(engine: Engine) -> None:
    project = check(engine)
    client, certificate = admin_client(project), secret(project, "kafka-1", "node.pem")
    expect_clean_exits(project.down())
    wait_until_healthy(project.up())
    expect("the certificate is renewed", secret(project, "kafka-1", "node.pem") != certificate, True)
    expect("records, with the first credentials", consume(client, "orders", 2), ["from outside", "from a file"])
    check_console(project)


def check_node_listeners(project: Project) -> None:
    """The listeners for nodes reject the certificate of Connect."""
    properties = f"security.protocol=SSL\nssl.truststore.location={SECRETS}/ca.crt\nssl.keystore.location={SECRETS}/web.pem\n"
    project["connect"].exec("tee", "/tmp/tls", input=properties)
    for server in ("--bootstrap-server=kafka-1:9094", "--bootstrap-controller=kafka-1:9093"):
        result = project["connect"].try_exec("kafka-features", server, "--command-config", "/tmp/tls", "describe")
        expect(result, result.returncode != 0 and "certificate" in (result.stdout + result.stderr).lower(), True)


def check_connect(project: Project) -> None:
    worker, api = project["connect"], Site(project, 8083)
    expect("Connect without a password", api.request("/connectors")[0], 401)
    api.headers["Authorization"] = "Basic " + base64.b64encode(secret(project, "console", "connect-user").encode()).decode()
    worker.exec("tee", "/tmp/in", input="from a file\n")
    for name, config in CONNECTORS.items():
        status, text = api.request("/connectors", {"name": name, "config": config | STRINGS})
        expect(text, status, 201)
    worker.wait_until("copies the records", lambda: worker.try_exec("cat", "/tmp/out").stdout == "from outside\nfrom a file\n")


def check_console(project: Project) -> None:
    console = Site(project, 9080)
    console.headers["Origin"] = console.url
    status, _ = project["console"].wait_until("responds", lambda: console.request("/api/topics"))
    expect("the console without a session", status, 401)
    credentials = {"user": "admin", "password": admin_client(project)["sasl.password"]}
    status, text = console.request("/api/session", {"token": secret(project, "console", "token"), "credentials": credentials})
    expect(text, status, 200)
    project["console"].wait_until("lists the topic", lambda: '"orders"' in console.request("/api/topics")[1])
    project["console"].wait_until("lists the connector", lambda: '"sink"' in console.request("/api/connectors")[1])


def admin_client(project: Project) -> Client:
    return CLUSTER | {
        "security.protocol": "SASL_SSL",
        "ssl.ca.pem": secret(project, "kafka-1", "ca.crt"),
        "sasl.mechanism": "SCRAM-SHA-512",
        "sasl.username": "admin",
        "sasl.password": re.search('password="(.*)"', secret(project, "kafka-1", "admin.properties"))[1],
    }


def secret(project: Project, service: str, name: str) -> str:
    return project[service].exec("cat", f"{SECRETS}/{name}").strip()
