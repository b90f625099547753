"""The Compose files without security, with librdkafka at their published ports."""

import signal
from pathlib import Path

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from containers import Engine, Spec
from containers.compose import Project
from containers.container import SECONDS_MAX
from containers.machine import REPOSITORY
from waiting import expect

Client = dict[str, object]

FOLDER = REPOSITORY / "packaging/compose"
NODES = ["kafka-1", "kafka-2", "kafka-3"]
CLUSTER: Client = {"bootstrap.servers": "localhost:19092,localhost:29092,localhost:39092"}
# The ports are published on 127.0.0.1 only.
IPV4: Client = {"broker.address.family": "v4"}


def check_single_node(engine: Engine) -> None:
    client: Client = {"bootstrap.servers": "localhost:9092"}
    project = start(engine, FOLDER / "single-node.yaml")
    expect("warnings", [line for line in project["kafka"].logs().splitlines() if " WARN " in line], [])
    create_topic(engine, "kafka:19092")
    produce(client, "kept")
    expect_clean_exits(project.down())
    wait_until_healthy(project.up())
    expect("records in a new container", consume(client, "orders", 1), ["kept"])


def check_three_nodes(engine: Engine) -> Project:
    project = start(engine, FOLDER / "three-nodes.yaml")
    create_topic(engine, "kafka-2:9092")
    produce(CLUSTER, "first")
    expect("records", consume(CLUSTER, "orders", 1), ["first"])
    return project


def check_failover(engine: Engine) -> None:
    project = check_three_nodes(engine)
    for name in NODES:
        project[name].kill()
        produce(CLUSTER, name)
        wait_until_healthy(project.up())
    expect_clean_exits(project.down())
    wait_until_healthy(project.up())
    expect("records in new containers", consume(CLUSTER, "orders", 4), ["first", *NODES])


def start(engine: Engine, file: Path) -> Project:
    project = Project(engine, file).up()
    wait_until_healthy(project)
    return project


def wait_until_healthy(project: Project) -> None:
    for container in project.containers.values():
        if container.exit_code != 0:
            container.wait_until_healthy()


def expect_clean_exits(exit_codes: dict[str, int]) -> None:
    """Like Kafka, a server reports the SIGTERM that stopped it."""
    expect("failed exits", {name: code for name, code in exit_codes.items() if code not in (0, 128 + signal.SIGTERM)}, {})


def create_topic(engine: Engine, server: str) -> None:
    client = engine.run(Spec("client", ["kafka-topics", "--bootstrap-server", server, "--create", "--topic", "orders"]))
    expect("creation from another container", client.wait(), 0)


def produce(client: Client, value: str) -> None:
    errors = []
    producer = Producer(client | IPV4 | {"enable.idempotence": True})
    producer.produce("orders", value, on_delivery=lambda error, _: errors.append(error))
    producer.flush(SECONDS_MAX)
    expect(f"delivery of {value}", errors, [None])


def consume(client: Client, topic: str, count: int) -> list[str]:
    consumer = Consumer(client | IPV4 | {"group.id": "unused", "enable.auto.commit": False, "fetch.wait.max.ms": 50})
    consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
    values = [record.value().decode() for record in consumer.consume(count, SECONDS_MAX)]
    consumer.close()
    return values
