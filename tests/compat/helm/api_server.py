"""Installs and upgrades the chart in a real kube-apiserver, which validates the objects. No pod runs."""

import json
import re
import secrets
import ssl
import subprocess
from collections.abc import Iterator
from contextlib import closing, contextmanager
from http.client import HTTPSConnection
from pathlib import Path

from ruamel.yaml import YAML

from containers import tool
from containers.machine import run
from containers.pod import Object
from process import Process
from release import CHART, expect_failure, render
from rendering import ALL_VALUES, find
from waiting import NotYet, expect, until

# The scenario has its own network namespace, so these ports are free.
ETCD = "http://127.0.0.1:2379"
ADDRESS = "127.0.0.1:6443"
RESTRICTED = {"pod-security.kubernetes.io/warn": "restricted"}


class ApiServer(Process):
    def __init__(self, folder: Path) -> None:
        self._token = secrets.token_hex()
        self._certificate = folder / "apiserver.crt"
        self._config = folder / "kubeconfig"
        key = folder / "accounts.key"
        run("openssl", "genrsa", "-out", key)
        (folder / "tokens").write_text(f"{self._token},admin,admin,system:masters\n")
        config = {
            "clusters": [{"name": "test", "cluster": {"server": f"https://{ADDRESS}", "certificate-authority": str(self._certificate)}}],
            "users": [{"name": "test", "user": {"token": self._token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test", "namespace": "test"}}],
            "current-context": "test",
        }
        self._config.touch(0o600)
        self._config.write_text(json.dumps(config))
        options = {
            "etcd-servers": ETCD,
            "cert-dir": folder,
            "bind-address": "127.0.0.1",
            "advertise-address": "127.0.0.1",
            "endpoint-reconciler-type": "none",
            "token-auth-file": folder / "tokens",
            "service-account-issuer": "test",
            "service-account-key-file": key,
            "service-account-signing-key-file": key,
        }
        super().__init__(folder, "apiserver", [tool("kube-apiserver"), *(f"--{name}={value}" for name, value in options.items())])

    def request(self, method: str, path: str, body: Object | None = None) -> str:
        self.check()
        with closing(HTTPSConnection(ADDRESS, context=ssl.create_default_context(cafile=self._certificate))) as connection:
            connection.request(method, path, body and json.dumps(body), {"Authorization": f"Bearer {self._token}"})
            response = connection.getresponse()
            text = response.read().decode()
        if response.status >= 300:
            raise NotYet(text)
        return text

    def helm_command(self, *arguments: object) -> list[str]:
        return list(map(str, [tool("helm"), "--kubeconfig", self._config, *arguments]))

    def upgrade(self, name: str, *options: object, chart: Path = CHART) -> None:
        """Fails on a warning too."""
        result = subprocess.run(self.helm_command("upgrade", "--install", name, chart, *options), capture_output=True, text=True)
        expect(f"helm upgrade {options}", (result.returncode, result.stderr), (0, ""))


@contextmanager
def started(folder: Path) -> Iterator[ApiServer]:
    """Runs an API server that has the namespace `test`."""
    folder.mkdir()
    etcd = [tool("etcd"), "--data-dir", folder / "etcd", "--listen-client-urls", ETCD, "--advertise-client-urls", ETCD]
    with Process(folder, "etcd", etcd), ApiServer(folder) as server:
        until("the API server is ready", lambda: server.request("GET", "/readyz"), poll_seconds=1)
        server.request("POST", "/api/v1/namespaces", {"metadata": {"name": "test", "labels": RESTRICTED}})
        yield server


def check(folder: Path) -> None:
    with started(folder) as server:
        check_balancer_mode(server)
        # No controller completes a Job here, so Helm would wait for the hook forever.
        server.upgrade("a" * 53, "--values", ALL_VALUES, "--no-hooks")
        server.request("POST", "/apis/batch/v1/namespaces/test/jobs", find(render(YAML(typ="safe").load(ALL_VALUES)), "Job"))
        check_unready_pods(server)
        server.upgrade("kafka")
        server.upgrade("kafka", "--set", "brokers.replicas=5,image.tag=next,commonLabels.a=b,external.enabled=true,external.type=NodePort")
        expect_failure("PodSecurity", server.upgrade, "kafka", "--reuse-values", "--set", "securityContext.allowPrivilegeEscalation=true")
        path = "/apis/apps/v1/namespaces/test/statefulsets/kafka-klamm-broker"
        server.request("PUT", path, find(render({}), "StatefulSet"))
        for values in [{"controllers": {"replicas": 1}}, {"controllers": {"dedicated": True}}, {"clusterId": "4L6g3nShT-eMCtK--X86sw"}]:
            (folder / "values.json").write_text(json.dumps(values))
            expect_failure("cannot change", server.upgrade, "kafka", "--values", folder / "values.json")
            # Argo CD applies the output of `helm template`.
            expect_failure("is invalid", server.request, "PUT", path, find(render(values), "StatefulSet", "broker"))


def check_balancer_mode(server: ApiServer) -> None:
    """The mode defaults to `heal`, and the user's keys win."""

    def modes(name: str, *options: object) -> list[str]:
        server.upgrade(name, *options)
        found = json.loads(server.request("GET", f"/api/v1/namespaces/test/configmaps/{name}-klamm-broker"))
        return re.findall("^klamm.balancer.mode=(.*)", found["data"]["server.properties"], re.MULTILINE)

    expect("an installation with the user's mode", modes("new", "--set", r"config.klamm\.balancer\.mode=off"), ["off"])
    expect("Confluent's key", modes("new", "--set", r"config.confluent\.balancer\.enable=false"), [])
    server.request("DELETE", "/apis/apps/v1/namespaces/test/statefulsets/new-klamm-broker")
    expect("an upgrade without these keys", modes("new", "--reset-values"), ["heal"])


def check_unready_pods(server: ApiServer) -> None:
    """No rolling update starts while a pod is down, but the documented repair does."""

    def set_ready(component: str, count: int) -> None:
        path = f"/apis/apps/v1/namespaces/test/statefulsets/large-klamm-{component}/status"
        found = json.loads(server.request("GET", path))
        server.request("PUT", path, found | {"status": {"replicas": found["spec"]["replicas"], "readyReplicas": count}})

    release = ["large", "--set", "brokers.replicas=30,controllers.dedicated=true"]
    server.upgrade(*release)
    for component, count in [("broker", 30), ("controller", 3)]:
        set_ready(component, count - 1)
        expect_failure(f"only {count - 1} of {count} pods of large-klamm-{component}", server.upgrade, *release)
        server.upgrade(*release, "--set", "updateStrategy=OnDelete")
        set_ready(component, count)
        server.upgrade(*release)
