"""Three brokers of Apache Kafka in ZooKeeper mode lose no acknowledged record, while topics change
and the controller fails."""

import json
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import ExitStack
from pathlib import Path

import maven
import topics
from cluster import free_ports
from confluent_kafka import KafkaError, KafkaException
from confluent_kafka.admin import AdminClient, NewPartitions, NewTopic
from failovers import Failovers
from kazoo.client import KazooClient
from node import write_properties
from process import Process
from steady_input import SteadyInput
from waiting import Failure, NotYet, until
from zookeeper import HOST, JAVA, Ensemble

ARTIFACTS = ("org.apache.kafka:kafka_2.13:3.9.2", "ch.qos.reload4j:reload4j:1.2.25")
BROKERS = 3
TOPIC, PARTITIONS = "numbers", 6
CHROOT = "/kafka"
REQUEST_SECONDS_MAX = 120


class Numbers(SteadyInput):
    """Writes 0, 1, 2 and so on to the partitions in turn."""

    count = 0

    def write_next(self) -> None:
        for _ in range(5 * PARTITIONS):
            self.send(TOPIC, partition=self.count % PARTITIONS, value=str(self.count))
            self.count += 1


class Kafka:
    def __init__(self, folder: Path, hosts: str, zookeeper: KazooClient) -> None:
        port = free_ports(BROKERS)
        self.zookeeper = zookeeper
        self.brokers = [broker(folder, hosts, number, port + number) for number in range(BROKERS)]
        self.bootstrap = ",".join(f"{HOST}:{port + number}" for number in range(BROKERS))
        self.admin = AdminClient({"bootstrap.servers": self.bootstrap, "log_level": 0, "reconnect.backoff.max.ms": 500})

    def wait_for_topic(self, topic: str, partitions: int, isr_size: int = BROKERS) -> None:
        """Waits until the brokers' metadata and ZooKeeper agree. A deleted topic has 0 partitions."""

        def is_ready() -> bool:
            for each in self.brokers:
                each.check()
            try:
                metadata = self.admin.list_topics(timeout=5)
            except KafkaException as error:
                raise NotYet(error) from error
            found = metadata.topics[topic].partitions.values() if topic in metadata.topics else []
            is_stored = self.zookeeper.retry(self.zookeeper.exists, f"{CHROOT}/brokers/topics/{topic}") is not None
            state = (len(metadata.brokers), [len(it.isrs) for it in found], is_stored)
            return state == (isr_size, [isr_size] * partitions, partitions > 0)

        until(f"{topic} has {partitions} partitions on {isr_size} brokers", is_ready, poll_seconds=0.5)

    def read(self, path: str) -> tuple[dict, int]:
        """The content and the owner of a znode."""
        data, stat = self.zookeeper.retry(self.zookeeper.get, CHROOT + path)
        return json.loads(data), stat.ephemeralOwner

    def sessions(self) -> list[int]:
        return [self.read(f"/brokers/ids/{number}")[1] for number in range(BROKERS)]


def run(folder: Path, ensemble: Ensemble, failovers: Failovers) -> str:
    with ExitStack() as stack:
        kafka = Kafka(folder, ensemble.hosts, stack.enter_context(ensemble.client()))
        for each in kafka.brokers:
            stack.enter_context(each)
        kafka.wait_for_topic(TOPIC, 0)
        kafka.admin.create_topics([NewTopic(TOPIC, PARTITIONS, BROKERS)])[TOPIC].result()
        kafka.wait_for_topic(TOPIC, PARTITIONS)
        with Numbers(kafka.bootstrap, 0.1) as numbers:
            for end in Process.kill, Process.stop:
                change_topic(kafka, failovers)
                fail_controller(kafka, failovers, end)
            change_topic(kafka, failovers)
        records = topics.read(kafka.bootstrap, TOPIC)
    for partition in range(PARTITIONS):
        found = [int(record.value) for record in records if record.partition == partition]
        if found != list(range(partition, numbers.count, PARTITIONS)):
            raise Failure(f"partition {partition} has lost, repeated or reordered records")
    return f"{numbers.count} records, 2 controller failovers"


def change_topic(kafka: Kafka, failovers: Failovers) -> None:
    """Creates, extends and deletes a topic. The leader is killed during each request."""
    topic, sessions = "changing", kafka.sessions()
    steps = [
        (kafka.admin.create_topics, NewTopic(topic, 4, BROKERS, config={"retention.ms": "3600000"}), 4),
        (kafka.admin.create_partitions, NewPartitions(topic, 8), 8),
        (kafka.admin.delete_topics, topic, 0),
    ]
    for request, argument, partitions in steps:
        response = request([argument], request_timeout=REQUEST_SECONDS_MAX)[topic]
        with failovers.leader_killed():
            wait_for_response(response)
            kafka.wait_for_topic(topic, partitions)
    if kafka.sessions() != sessions:
        raise Failure("a broker has lost its session")


def wait_for_response(response: Future) -> None:
    try:
        response.result()
    except KafkaException as error:
        # The broker repeats a create whose response was lost, and then finds its own znode.
        if error.args[0].code() != KafkaError.TOPIC_ALREADY_EXISTS:
            raise


def fail_controller(kafka: Kafka, failovers: Failovers, end: Callable[[Process], object]) -> None:
    """Only a new controller can remove the old controller from the brokers' metadata."""
    controller = kafka.brokers[kafka.read("/controller")[0]["brokerid"]]
    with failovers.leader_killed():
        end(controller)
        kafka.wait_for_topic(TOPIC, PARTITIONS, BROKERS - 1)
    controller.start()
    with failovers.leader_killed():
        kafka.wait_for_topic(TOPIC, PARTITIONS)


def broker(folder: Path, hosts: str, number: int, port: int) -> Process:
    name = f"broker-{number}"
    properties = {
        "broker.id": number,
        "listeners": f"PLAINTEXT://{HOST}:{port}",
        "log.dirs": folder / name,
        "zookeeper.connect": hosts + CHROOT,
        "min.insync.replicas": 2,
        "auto.create.topics.enable": "false",
        "offsets.topic.num.partitions": 1,
        "log.cleaner.enable": "false",
    }
    path = folder / f"{name}.properties"
    write_properties(path, properties)
    return Process(folder, name, [*JAVA, "-Xmx384m", "-cp", maven.class_path(*ARTIFACTS), "kafka.Kafka", path])
