"""Renders the chart, and runs it as the release `kafka` in the namespace `test`."""

import json
import time
from collections.abc import Callable

from confluent_kafka.admin import AdminClient, ClusterMetadata
from ruamel.yaml import YAML

from containers import Engine, tool
from containers.kubernetes import Namespace
from containers.machine import REPOSITORY, run
from containers.pod import Object, Pod
from waiting import Failure, expect

CHART = REPOSITORY / "packaging/helm/klamm"
BOOTSTRAP = "kafka-klamm.test.svc.cluster.local:9092"
POD_DOMAIN = "kafka-klamm-headless.test.svc.cluster.local"
SINGLE_NODE = {"brokers": {"replicas": 1}, "controllers": {"replicas": 1}}
REQUEST_SECONDS = 60


def render(values: Object, name: str = "kafka", namespace: str = "test") -> list[Object]:
    text = run(tool("helm"), "template", name, CHART, "--namespace", namespace, "--values", "-", input=json.dumps(values))
    return [each for each in YAML(typ="safe").load_all(text) if each]


class Release(Namespace):
    def __init__(self, engine: Engine) -> None:
        super().__init__(engine, "test")
        self.folder = engine.folder

    def upgrade(self, values: Object) -> None:
        self.apply(render(values))
        self.wait_for_rollout()

    def stop(self) -> None:
        """Stops all pods at once, and checks that no broker needs log recovery or has waited for its session to expire."""
        pods, start = list(self.pods.values()), time.monotonic()
        self.delete(pods)
        print(f"  {len(pods)} pods stopped in {time.monotonic() - start:.1f} s")
        for pod in pods:
            log = pod.container.logs()
            expect(f"exit code of {pod.name}", pod.container.exit_code, 143)
            expect(log[-1500:], ("closed log directory" in log, "session has expired" in log), ("broker" in pod.name, False))

    def broker(self, broker_id: int) -> Pod:
        return self.pods[f"kafka-klamm-broker-{broker_id}"]

    def tool(self, name: str, arguments: str = "") -> str:
        """Runs a tool in the first broker, with the nodes' credentials."""
        connection = "--bootstrap-server $BROKER --command-config /run/klamm/client.properties"
        return self.broker(0).container.exec("sh", "-c", f"klamm {name} {connection} {arguments}")


def metadata(bootstrap: str = BOOTSTRAP, security: Object | None = None) -> ClusterMetadata:
    admin = AdminClient({"bootstrap.servers": bootstrap, "log_level": 0, **(security or {})})
    return admin.list_topics(timeout=REQUEST_SECONDS)


def expect_failure(message: str, action: Callable[..., object], *arguments: object) -> None:
    try:
        action(*arguments)
    except Failure as failure:
        if message in str(failure):
            return
        raise
    raise Failure(f"{arguments} did not fail with: {message}")
