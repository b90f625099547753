"""The running brokers and the producer of the balancer's benchmark.

Invariant: node 1 is the only controller, so that removing another broker changes no quorum.
"""

import math
import os
import subprocess
import threading
import time
from collections.abc import Sequence
from functools import partial
from itertools import count
from pathlib import Path

from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic
from measuring import java_variables
from node import Launcher, quorum_property
from waiting import SECONDS_MAX, expect, until

LOAD = Path(__file__).resolve().parents[1] / "load/run"
RECORDS_PER_SECOND = 500


class Brokers(Launcher):
    LISTENERS = ("PLAINTEXT", "CONTROLLER")  # type: ignore[assignment]
    HOSTS = dict.fromkeys(range(1, 8), "127.0.0.1")
    has_static_voters = True

    def __init__(self, klamm: str, scratch: Path, servers: list[str]) -> None:
        super().__init__(klamm, scratch, servers)
        for process in self.processes.values():
            process.environment.update(java_variables())
        self.bootstrap = self.addresses("PLAINTEXT")
        self.admin = AdminClient({"bootstrap.servers": self.bootstrap, "log_level": 0})

    def __enter__(self) -> "Brokers":
        super().__enter__()
        return self

    def listeners(self, node: int) -> Sequence[str]:
        return self.LISTENERS if node == 1 else self.LISTENERS[:1]

    def quorum(self, node: int) -> dict[str, str]:
        return quorum_property({1: self.address(1, "CONTROLLER")}, is_static=True)

    def properties(self, node: int) -> dict[str, object]:
        return super().properties(node) | {
            "process.roles": "broker,controller" if node == 1 else "broker",
            "min.insync.replicas": 2,
            "offsets.topic.num.partitions": 1,
        }

    def create_topics(self, placements: dict[str, list[list[int]]]) -> None:
        """Creates topics with these brokers for each partition, and waits until all are in sync."""
        until("all brokers run", self.is_healthy)
        for name, placement in placements.items():
            topic = NewTopic(name, len(placement), replica_assignment=placement)
            self.admin.create_topics([topic])[name].result()
        until("all replicas are in sync", self.is_healthy)

    def is_healthy(self) -> bool:
        self.check()
        command = [self.klamm, "cluster", "health", "--bootstrap-server", self.bootstrap]
        if subprocess.run(command, capture_output=True, check=False).returncode != 0:
            return False
        return len(self.admin.list_topics().brokers) == len(self.ids)

    def fill(self, topic: str, records: int) -> None:
        """Writes records of 1 KiB. Their keys give each partition the same size in every run."""
        command = [str(LOAD), "produce", "--bootstrap", self.bootstrap, "--topic", topic]
        subprocess.check_output([*command, "--records", str(records), "--keys", "100000"])

    def run(self, words: str, *arguments: str) -> None:
        command = [self.klamm, *words.split(), *arguments, "--bootstrap-server", self.bootstrap]
        subprocess.check_output(command, stdin=subprocess.DEVNULL, timeout=SECONDS_MAX)

    def has_topic(self, name: str) -> bool:
        return name in self.admin.list_topics().topics

    def is_empty(self, broker: int) -> bool:
        topics = self.admin.list_topics().topics.values()
        partitions = (partition for topic in topics for partition in topic.partitions.values())
        return all(broker not in partition.replicas for partition in partitions)


class SteadyProducer:
    """Sends records of 1 KiB to all partitions in turn, on a fixed schedule and with `acks=all`.

    A record's latency runs from the time when the record was due until its acknowledgement.
    """

    def __init__(self, bootstrap: str, topic: str, partitions: int) -> None:
        settings = {"enable.idempotence": True, "linger.ms": 0, "log_level": 0}
        self.producer = Producer({"bootstrap.servers": bootstrap, **settings})
        self.topic, self.partitions = topic, partitions
        # The time when each acknowledged record was due, and the record's latency.
        self.latencies: list[tuple[float, float]] = []
        self.errors: list[object] = []
        self.is_stopping = threading.Event()
        self.threads = [threading.Thread(target=it) for it in (self.send, self.receive)]

    def __enter__(self) -> "SteadyProducer":
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, error: object, *_: object) -> None:
        self.is_stopping.set()
        for thread in self.threads:
            thread.join()
        if error is None:
            expect("unsent records", self.producer.flush(SECONDS_MAX), 0)
            expect("the producer's errors", self.errors, [])

    def send(self) -> None:
        value, started = os.urandom(1024), time.monotonic()
        for index in count():
            due = started + index / RECORDS_PER_SECOND
            if self.is_stopping.wait(due - time.monotonic()):
                return
            partition, note = index % self.partitions, partial(self.note, due)
            self.producer.produce(self.topic, value, partition=partition, on_delivery=note)

    def receive(self) -> None:
        while not self.is_stopping.is_set():
            self.producer.poll(0.1)

    def note(self, due: float, error: object, _: object) -> None:
        self.latencies.append((due, time.monotonic() - due))
        if error is not None:
            self.errors.append(error)

    def p99_ms(self, start: float, end: float) -> float:
        """Returns the 99th percentile of the records that were due in this period."""
        latencies = sorted(latency for due, latency in self.latencies if start <= due < end)
        return 1000 * latencies[math.ceil(0.99 * len(latencies)) - 1]
