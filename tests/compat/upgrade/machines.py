"""Three machines, each of which runs a node, a registry and a worker from its own copy of the program."""

import json
import os
import shutil
import subprocess
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from connect_worker import Worker
from nodes import IDS, Nodes, is_healthy
from registry import Registry
from waiting import SECONDS_MAX, Failure, expect, until

WORKER_PROPERTIES = {
    "exactly.once.source.support": "enabled",
    "consumer.isolation.level": "read_committed",
    "scheduled.rebalance.max.delay.ms": 0,
}


class Cluster(Nodes):
    """Formats the nodes. Unlike its base class, it leaves their start to `Machine`."""

    LISTENERS = ("PLAINTEXT", "CONTROLLER")

    def __init__(self, klamm: Path, scratch: Path) -> None:
        self.store = f"file://{scratch / 'tier'}"
        super().__init__(klamm, scratch, ["klamm"] * len(IDS))
        self.bootstrap: str = self.addresses("PLAINTEXT")

    def properties(self, node: int) -> dict[str, object]:
        return super().properties(node) | {
            "default.replication.factor": 3,
            "group.initial.rebalance.delay.ms": 0,
            "share.coordinator.state.topic.num.partitions": 3,
            "klamm.remote.storage.url": self.store,
            "remote.log.manager.task.interval.ms": 500,
            "rlmm.config.remote.log.metadata.topic.num.partitions": 3,
            "log.retention.check.interval.ms": 1000,
            "log.initial.task.delay.ms": 1000,
        }

    def command(self, words: str) -> list[Any]:
        """Runs a tool until it succeeds, and returns the objects that it prints."""
        return until(words, lambda: [self.tool(*words.split(), "--bootstrap-server", self.bootstrap)])[0]


class Machine(ExitStack):
    """Its processes run in the block that it is used in. Its commands find only its own node."""

    def __init__(self, cluster: Cluster, node: int, release: Path) -> None:
        super().__init__()
        self.cluster, self.node = cluster, node
        self.scratch: Path = cluster.folders[node]
        self.klamm = self.scratch / "klamm"
        self.environment = os.environ | {"KLAMM_SCOPE": f"{os.environ['KLAMM_SCOPE']}-{node}"}
        self.install(release)
        self.registry = Registry(self, "registry")
        properties = WORKER_PROPERTIES | {"bootstrap.servers": cluster.bootstrap}
        self.worker = Worker(self.klamm, self.scratch, "worker", properties)
        self.callback(self.run, "server stop")
        self.callback(self.registry.kill)
        self.callback(self.worker.kill)

    def addresses(self, listener: str) -> str:
        return self.cluster.addresses(listener)

    def install(self, release: Path) -> None:
        """Replaces the file as a package manager does, so running processes keep the former program."""
        shutil.copy(release, self.klamm.with_suffix(".next")).replace(self.klamm)

    def run(self, words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [self.klamm, *words.split()],
            cwd=self.scratch,
            env=self.environment,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=SECONDS_MAX,
            check=False,
        )

    def succeed(self, words: str) -> str:
        done = self.run(words)
        if done.returncode != 0:
            raise Failure(f"machine {self.node}: {words}: ended with {done.returncode}\n{done.stdout}{done.stderr}")
        return done.stdout

    def start_node(self) -> None:
        self.succeed("server start -daemon server.properties")

    def start_services(self) -> None:
        self.registry.start()
        until("the registry responds", lambda: self.registry.check() or self.registry.request("GET", "/config"))
        self.worker.start()
        self.worker.wait_until_healthy()

    def stop_services(self) -> None:
        self.worker.stop()
        self.registry.stop()

    def upgrade_node(self, release: Path) -> None:
        self.install(release)
        self.succeed("server restart")
        self.wait_until_healthy()

    def roll_back_node(self, release: Path) -> None:
        self.succeed("server stop")
        data = self.scratch / "data"
        for file in [*data.glob("klamm-segment-inventory"), *data.glob("*/klamm-epochs.*")]:
            file.unlink()
        self.install(release)
        self.start_node()
        self.wait_until_healthy()

    def expect_release(self) -> None:
        """Fails unless the node runs the installed program."""
        pid = json.loads(self.succeed("server status --output json"))["pid"]
        expect(f"node {self.node} runs the installed program", self.klamm.samefile(f"/proc/{pid}/exe"), True)

    def wait_until_healthy(self) -> None:
        command = f"cluster health --bootstrap-server {self.cluster.bootstrap} --output json"
        until("the cluster is healthy", lambda: is_healthy(self.run(command).stdout), poll_seconds=1)
