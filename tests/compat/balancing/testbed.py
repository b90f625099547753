"""A controller, brokers that can be added and removed, and a transactional load that is checked."""

import json
import subprocess
import threading
from collections import Counter
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from cluster import free_ports
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from node import formatted_node
from process import Process
from waiting import SECONDS_MAX, Failure, NotYet, expect, until

CONTROLLER = 9
TOPIC = "orders"
PARTITIONS = 12
Object = dict[str, Any]


class Testbed(ExitStack):
    """Runs brokers of Klamm or of Apache Kafka, and Klamm's commands against them."""

    def __init__(self, klamm: str, folder: Path, server: str, properties: Object) -> None:
        super().__init__()
        self.klamm, self.folder, self.server, self.properties = klamm, folder, server, properties
        self.first_port = free_ports(CONTROLLER + 1)
        self.nodes: dict[int, Process] = {}
        self.before_start: Callable[[Path], None] = lambda log_directory: None
        self.bootstrap = ",".join(self.address(node) for node in (1, 2, 3))

    def address(self, node: int) -> str:
        return f"127.0.0.1:{self.first_port + node}"

    def add(self, *nodes: int) -> None:
        """Starts new nodes, and waits until the brokers among them run."""
        for node in nodes:
            role, listener = ("controller", "CONTROLLER") if node == CONTROLLER else ("broker", "PLAINTEXT")
            properties = self.properties | {
                "node.id": node,
                "process.roles": role,
                "listeners": f"{listener}://{self.address(node)}",
                "controller.quorum.voters": f"{CONTROLLER}@{self.address(CONTROLLER)}",
                "controller.listener.names": "CONTROLLER",
                "min.insync.replicas": 2,
                "offsets.topic.num.partitions": 6,
                "transaction.state.log.num.partitions": 6,
                "group.initial.rebalance.delay.ms": 0,
                "log.segment.delete.delay.ms": 0,
            }
            process = formatted_node(self.server, self.klamm, self.node_folder(node), properties, [])
            self.before_start(self.node_folder(node) / "data")
            self.nodes[node] = self.enter_context(process)
        until("the brokers run", lambda: set(nodes) - {CONTROLLER} <= set(self.metadata().brokers))

    def node_folder(self, node: int) -> Path:
        return self.folder / str(node)

    def admin(self) -> AdminClient:
        return AdminClient({"bootstrap.servers": self.bootstrap, "log_level": 0})

    def metadata(self) -> Any:
        try:
            return self.admin().list_topics(timeout=5)
        except KafkaException as error:
            raise NotYet(error) from error

    def partitions(self) -> list[Any]:
        topics = until("a broker responds", self.metadata).topics.values()
        return [partition for topic in topics for partition in topic.partitions.values()]

    def replica_counts(self) -> Counter[int]:
        return Counter(broker for partition in self.partitions() for broker in partition.replicas)

    def is_in_sync(self) -> bool:
        return all(set(each.isrs) == set(each.replicas) and len(each.isrs) == 3 for each in self.partitions())

    def fill(self, topic: str, mebibytes: list[int]) -> None:
        """Creates a topic with three replicas, whose partitions have these sizes."""
        admin = self.admin()
        admin.create_topics([NewTopic(topic, len(mebibytes), 3)])[topic].result()
        producer = Producer({"bootstrap.servers": self.bootstrap, "log_level": 0})
        for partition, size in enumerate(mebibytes):
            for _ in range(16 * size):
                producer.produce(topic, bytes(1 << 16), partition=partition)
        expect("unsent records", producer.flush(SECONDS_MAX), 0)

    def command(self, words: str) -> list[str]:
        return [self.klamm, *words.split(), "--bootstrap-server", self.bootstrap, "--output", "json"]

    def run(self, words: str) -> list[Object]:
        done = subprocess.run(self.command(words), capture_output=True, text=True, timeout=SECONDS_MAX, check=False)
        if done.returncode != 0:
            raise Failure(f"{words}: ended with {done.returncode}\n{done.stdout}{done.stderr}")
        return [json.loads(line) for line in done.stdout.splitlines()]

    def start(self, words: str) -> Process:
        return self.enter_context(Process(self.folder, "-".join(words.split()[1:4]), self.command(words)))

    def status(self, kind: str) -> list[Object]:
        return of_type(kind, self.run("cluster balance --status"))

    def throttles(self) -> set[str]:
        """The dynamic throttles of all topics and running brokers."""
        entities = ["--entity-type topics", *(f"--broker {broker}" for broker in self.metadata().brokers)]
        rows = (row for entity in entities for row in self.run(f"configs --describe {entity}") if "name" in row)
        return {f"{it['name']}={it['value']}" for it in rows if "throttled" in it["name"] or ".io.max" in it["name"]}


class Load:
    """Writes numbers in transactions. At the end, each committed number must be there once."""

    def __init__(self, bed: Testbed) -> None:
        self.bed = bed
        self.committed: list[int] = []
        self.error: BaseException | None = None
        self.is_stopping = threading.Event()
        self.thread = threading.Thread(target=self.write, daemon=True)

    def __enter__(self) -> "Load":
        self.bed.fill(TOPIC, [0] * PARTITIONS)
        self.thread.start()
        self.wait_for_progress()
        return self

    def __exit__(self, error: object, *_: object) -> None:
        if error is None:
            self.wait_for_progress()
            self.is_stopping.set()
            self.thread.join(SECONDS_MAX)
            expect("the producer's error", self.error, None)
            expect("the committed numbers", sorted(self.read()) == self.committed, True)

    def wait_for_progress(self) -> None:
        count = len(self.committed)
        until("a transaction commits", lambda: self.error or len(self.committed) > count)
        expect("the producer's error", self.error, None)

    def write(self) -> None:
        producer = Producer({"bootstrap.servers": self.bed.bootstrap, "transactional.id": "load", "log_level": 0})
        try:
            producer.init_transactions()
            first = 0
            while not self.is_stopping.wait(0.05):
                numbers = range(first, first := first + PARTITIONS)
                producer.begin_transaction()
                for number in numbers:
                    producer.produce(TOPIC, str(number), partition=number % PARTITIONS)
                if commit(producer):
                    self.committed.extend(numbers)
        except KafkaException as error:
            self.error = error

    def read(self) -> list[int]:
        consumer = Consumer({"bootstrap.servers": self.bed.bootstrap, "group.id": "check", "enable.partition.eof": True, "log_level": 0})
        consumer.assign([TopicPartition(TOPIC, partition, 0) for partition in range(PARTITIONS)])
        numbers: list[int] = []
        ended: set[int] = set()

        def has_all() -> bool:
            for message in consumer.consume(10000, 0.2):
                if not message.error():
                    numbers.append(int(message.value()))
                elif message.error().code() == KafkaError._PARTITION_EOF:
                    ended.add(message.partition())
            return len(ended) == PARTITIONS and len(numbers) >= len(self.committed)

        until("the committed records are read", has_all, poll_seconds=0)
        consumer.close()
        return numbers


def commit(producer: Producer) -> bool:
    """Returns False if the transaction had to be aborted."""
    action, is_committed = producer.commit_transaction, True
    while True:
        try:
            action()
            return is_committed
        except KafkaException as error:
            if error.args[0].txn_requires_abort():
                action, is_committed = producer.abort_transaction, False
            elif not error.args[0].retriable():
                raise


def of_type(kind: str, rows: list[Object]) -> list[Object]:
    return [row for row in rows if row.get("type") == kind]
