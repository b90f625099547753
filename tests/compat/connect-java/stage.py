"""What the checks share: workers with Java plugins, their JVMs, and the probe plugin of `src`."""

import os
import signal
import subprocess
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from cluster import Cluster
from connect_worker import Properties, Worker
from postgres import children
from process import KAFKA
from topics import read
from waiting import Failure, until

HERE = Path(__file__).resolve().parent
HOST = HERE.parents[2] / "crates/connect/hosts/java"
SERVICES = {
    "org.apache.kafka.connect.source.SourceConnector": "probe.Counter",
    "org.apache.kafka.connect.transforms.Transformation": "probe.Shout",
    "org.apache.kafka.common.config.provider.ConfigProvider": "probe.Vault",
}
# Quotes, backslashes and `#` are special in a file of JVM options.
SUFFIX = '#"\\!'


@dataclass
class Stage:
    klamm: str
    scratch: Path
    cluster: Cluster
    kafka_home: Path

    def build_probe(self) -> None:
        if not (self.kafka_home / "pom.xml").exists():
            subprocess.run([KAFKA, "kafka-topics", "--version"], check=True)
        plugin = self.scratch / "plugins/probe"
        options = ["-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", self.kafka_home / "libs/*", "-d", plugin]
        subprocess.run(["javac", *options, *HERE.glob("src/*.java")], check=True)
        (plugin / "META-INF/services").mkdir(parents=True)
        for interface, implementation in SERVICES.items():
            (plugin / "META-INF/services" / interface).write_text(implementation)

    def worker(self, name: str, properties: Properties, **options: Any) -> Worker:
        defaults = {
            "bootstrap.servers": self.cluster.bootstrap,
            "group.id": name,
            "plugin.path": self.scratch / "plugins",
            "klamm.java.heap.opts": "-Xmx256m",
        }
        environment = {"KAFKA_HOME": str(self.kafka_home), "KAFKA_OPTS": f"-XX:TieredStopAtLevel=1 -Dsuffix={SUFFIX}"}
        return Worker(self.klamm, self.scratch, name, {**defaults, **properties}, **(environment | options))

    def start_counter(self, worker: Worker, name: str, config: Properties | None = None) -> None:
        self.cluster.create_topic(name, 1)
        worker.put(name, {"connector.class": "probe.Counter", "topic": name, **(config or {})})

    def counts(self, topic: str) -> list[int]:
        return [int(record.value) for record in read(self.cluster.bootstrap, topic)]

    def wait_for_progress(self, topic: str) -> None:
        before = len(self.counts(topic))
        until(f"{topic} grows", lambda: len(self.counts(topic)) > before + 2)

    def expect_each_count_once(self, topic: str) -> None:
        counts = self.counts(topic)
        expect(counts, list(range(1, len(counts) + 1)))


def hosts(worker: Worker, label: str = "") -> list[int]:
    """The children whose last argument contains `label`."""
    return [pid for pid in children(worker.process.child.pid) if any(label in it for it in arguments(pid)[-1:])]


def time_kill(worker: Worker, label: str, plugin: str, deliver_record: Callable[[], object]) -> None:
    """Kills one JVM, which must not affect the others."""
    [jvm] = hosts(worker, label)
    others = set(hosts(worker)) - {jvm}
    os.kill(jvm, signal.SIGKILL)
    started = time.monotonic()
    deliver_record()
    [jvm] = hosts(worker, label)
    print_recovery(f"{plugin} killed", started, jvm)
    expect(set(hosts(worker)) - {jvm}, others)


def print_recovery(event: str, started: float, jvm: int) -> None:
    """The CPU time of the new JVM is meaningful also on a busy machine."""
    ticks = Path(f"/proc/{jvm}/stat").read_text().rpartition(")")[2].split()[11:13]
    cpu = sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK")
    print(f"{event}: next record after {time.monotonic() - started:.1f} s ({cpu:.1f} s of CPU)", flush=True)


def arguments(pid: int) -> list[str]:
    """Empty for a process that has exited."""
    with suppress(OSError):
        return Path(f"/proc/{pid}/cmdline").read_text().split("\0")[:-1]
    return []


def expect(actual: object, expected: object) -> None:
    if actual != expected:
        raise Failure(f"expected {expected!r}, found {actual!r}")


def expect_in(part: object, whole: Any) -> None:
    if part not in whole:
        raise Failure(f"expected {part!r} in {str(whole)[-3000:]}")
