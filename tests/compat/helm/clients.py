"""Connect, the schema registry and the console, without security and with all of it."""

import base64
import json
import ssl
from contextlib import closing
from http.client import HTTPConnection, HTTPSConnection

from containers.pod import Pod
from release import REQUEST_SECONDS, SINGLE_NODE, Release
from security import AWKWARD, USERS, issue_certificate
from waiting import expect, until

TOKEN = "a-token-of-sufficient-length"
REST_PASSWORD = f" rest{AWKWARD}"
AUTHORIZATION = "Basic " + base64.b64encode(f"admin:{REST_PASSWORD}".encode()).decode()
# A connector's own producer must log in too.
CONNECTOR = {"name": "lines", "config": {"connector.class": "FileStreamSource", "file": "/etc/passwd", "topic": "lines"}}


class Site:
    """The HTTP port of a pod, as `kubectl port-forward` shows it."""

    def __init__(self, pod: Pod, authority: str | None) -> None:
        self.address = (pod.host.address, pod.port("http"))
        self.trust = ssl.create_default_context(cadata=authority) if authority else None
        if self.trust:
            self.trust.check_hostname = False
        host = f"localhost:{self.address[1]}"
        self.headers = {"Host": host, "Origin": f"http{'s' if authority else ''}://{host}", "Content-Type": "application/json"}

    def request(self, path: str, body: object = None) -> tuple[int, str]:
        connection = HTTPSConnection(*self.address, context=self.trust) if self.trust else HTTPConnection(*self.address)
        connection.timeout = REQUEST_SECONDS
        with closing(connection):
            connection.request("POST" if body else "GET", path, json.dumps(body) if body else None, self.headers)
            response = connection.getresponse()
            if cookie := response.getheader("Set-Cookie"):
                self.headers["Cookie"] = cookie.partition(";")[0]
            return response.status, response.read().decode()


def without_security(release: Release) -> None:
    release.upgrade(SINGLE_NODE | {"connect": {"enabled": True}, "console": {"enabled": True}})
    status, text = Site(release.pods["kafka-klamm-connect-0"], None).request("/connectors", CONNECTOR)
    expect(text, (status, "klamm.file.allowed.paths" in text), (400, True))
    pod = release.pods["kafka-klamm-console-0"]
    pod.container.wait_for_log("with the token is in")
    token = pod.container.exec("sh", "-c", "cat /tmp/klamm-console-*.url").strip().partition("#token=")[2]
    console = Site(pod, None)
    expect("the sign-in", console.request("/api/session", {"token": token})[0], 200)
    until("the console lists Connect's topics", lambda: "connect-configs" in console.request("/api/topics")[1])


def secured(release: Release) -> None:
    authority = issue_certificate(release)["ca.crt"]
    for name in ("connect", "registry", "console"):
        domain = "test.svc.cluster.local"
        issue_certificate(release, client=(name, f"DNS:kafka-klamm-{name}.{domain},DNS:*.kafka-klamm-{name}-headless.{domain}"))
    release.set_secret("users", USERS | {name: name + AWKWARD for name in ("connect", "registry")})
    release.set_secret("web", {"password": REST_PASSWORD, "token": TOKEN})
    release.set_secret("reader", {"password": "read"})
    connect = {"replicas": 2, "tlsSecret": "connect", "passwordSecret": "web", "config": {"klamm.file.allowed.paths": "/etc"}}
    release.upgrade(SINGLE_NODE | {
        "tls": {"existingSecret": "tls", "clientAuth": "required"},
        "sasl": {"existingSecret": "users"},
        "connect": {"enabled": True} | connect,
        "registry": {"enabled": True, "replicas": 2, "tlsSecret": "registry", "passwordSecret": "web", "readerPasswordSecret": "reader"},
        "console": {"enabled": True, "tlsSecret": "console", "tokenSecret": "web"},
    })
    # One of the workers forwards its request to the other.
    for ordinal, expected in enumerate((201, 409)):
        worker = Site(release.pods[f"kafka-klamm-connect-{ordinal}"], authority)
        expect("Connect without a password", worker.request("/connectors")[0], 401)
        worker.headers["Authorization"] = AUTHORIZATION
        until(f"status {expected}", lambda site=worker, it=expected: site.request("/connectors", CONNECTOR)[0] == it)
    for ordinal, schema in enumerate(('"int"', '"long"')):
        registry = Site(release.pods[f"kafka-klamm-registry-{ordinal}"], authority)
        expect("the registry without a password", registry.request("/subjects")[0], 401)
        registry.headers["Authorization"] = AUTHORIZATION
        status, text = registry.request("/subjects/counts/versions", {"schema": schema})
        expect(text, (status, json.loads(text).get("id")), (200, ordinal + 1))
        registry.headers["Authorization"] = "Basic " + base64.b64encode(b"reader:read").decode()
        expect("a reader's look-up", registry.request("/subjects/counts", {"schema": schema})[0], 200)
        expect("a reader's change", registry.request("/subjects/other/versions", {"schema": schema})[0], 403)
    console = Site(release.pods["kafka-klamm-console-0"], authority)
    expect("a sign-in without a user", console.request("/api/session", {"token": TOKEN})[0], 401)
    status, text = console.request("/api/session", {"token": TOKEN, "credentials": {"user": "admin", "password": AWKWARD}})
    expect(text, status, 200)
    for path in ("/api/connectors", "/api/topics"):
        until(f"{path} lists the connector or its topic", lambda path=path: '"lines"' in console.request(path)[1])
    until("the console lists the subject", lambda: '"counts"' in console.request("/api/schemas")[1])
    for pod in release.pods.values():
        expect(f"a password in the log of {pod.name}", "$(d)" in pod.container.logs(), False)
