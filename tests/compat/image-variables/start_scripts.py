"""The steps of Testcontainers' Kafka modules: start a waiting shell, copy a script in, wait for a log line, connect."""

from collections.abc import Mapping

from confluent_kafka import Consumer, Producer
from containers import Container, Engine, Spec
from steps import LOCAL, expect_text, start
from waiting import expect

SCRIPTS = "/etc/confluent/docker"
CLUSTER_ID = "MkU3OEVBNTcwNTJENDM2Qk"
UNFENCED = "Transitioning from RECOVERY to RUNNING"
STARTED = r"\[KafkaServer id=1\] started"

WITH_ZOOKEEPER = {
    "KAFKA_BROKER_ID": 1,
    "KAFKA_LISTENERS": "PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092",
    "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
    "KAFKA_INTER_BROKER_LISTENER_NAME": "BROKER",
    "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": 1,
    "KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS": 1,
    "KAFKA_LOG_FLUSH_INTERVAL_MESSAGES": 2**63 - 1,
    "KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS": 0,
}
WITH_KRAFT = WITH_ZOOKEEPER | {
    "KAFKA_NODE_ID": 1,
    "KAFKA_PROCESS_ROLES": "broker,controller",
    "KAFKA_LISTENERS": "PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092,CONTROLLER://0.0.0.0:9094",
    "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
    "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
    "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@localhost:9094",
}

START_ZOOKEEPER = [
    r"printf 'clientPort=2181\ndataDir=/var/lib/zookeeper/data\ndataLogDir=/var/lib/zookeeper/log\n' >zookeeper.properties",
    "zookeeper-server-start zookeeper.properties &",
    "export KAFKA_ZOOKEEPER_CONNECT=localhost:2181",
]
SOURCE = f". {SCRIPTS}/bash-config"
CLEAR_CHECKS = f"echo >{SCRIPTS}/ensure"
LAUNCH = [f"{SCRIPTS}/configure", f"{SCRIPTS}/launch"]


def testcontainers_for_java(engine: Engine) -> None:
    for script in ("/etc/kafka/docker/run", f"{SCRIPTS}/run"):
        run(engine, WITH_KRAFT | {"CLUSTER_ID": CLUSTER_ID}, [script], UNFENCED).wait_for_log(f"{CLUSTER_ID} is ready")
    kafka = run(engine, WITH_ZOOKEEPER, [CLEAR_CHECKS, *START_ZOOKEEPER, f"{SCRIPTS}/run"], STARTED)
    kafka.exec("cub", "zk-ready", "localhost:2181", 60)


def testcontainers_for_go(engine: Engine) -> None:
    environment = WITH_KRAFT | {"KAFKA_REST_BOOTSTRAP_SERVERS": "localhost:9092", "KAFKA_LOG4J_ROOT_LOGLEVEL": "WARN"}
    kafka = run(engine, environment, [SOURCE, *append_format("$(kafka-storage random-uuid)"), CLEAR_CHECKS, *LAUNCH], UNFENCED)
    expect_text(kafka.logs(), "Formatting metadata directory /var/lib/kafka/data")


def testcontainers_for_python(engine: Engine) -> None:
    run(engine, WITH_ZOOKEEPER, [*START_ZOOKEEPER, SOURCE, *LAUNCH], STARTED)
    kafka = run(engine, WITH_KRAFT, [*append_format(CLUSTER_ID), SOURCE, *LAUNCH], "Kafka Server started")
    kafka.wait_for_log(f"{CLUSTER_ID} is ready")


def edits_of_confluents_file_and_scripts_take_effect(engine: Engine) -> None:
    edit = "echo broker.rack=edited >>/etc/kafka/kafka.properties"
    by_command = start(engine, Spec("command", ["sh", "-c", f"{SCRIPTS}/configure; {edit}; exec {SCRIPTS}/launch"]))
    by_script = engine.create(Spec("script"))
    by_script.write(f"{SCRIPTS}/ensure", edit)
    by_script.start()
    by_script.wait_until_healthy()
    for kafka in (by_command, by_script):
        expect_text(kafka.exec("kafka-broker-api-versions", *LOCAL), "rack: edited")
    start(engine, Spec("unedited")).exec("test", "!", "-e", "/etc/kafka/kafka.properties")


def append_format(cluster_id: str) -> list[str]:
    command = f'kafka-storage format --ignore-formatted -t "{cluster_id}" -c /etc/kafka/kafka.properties'
    return [f"sed -i /KAFKA_ZOOKEEPER_CONNECT/d {SCRIPTS}/configure", f"echo '{command}' >>{SCRIPTS}/configure"]


def run(engine: Engine, environment: Mapping[str, object], lines: list[str], ready_pattern: str) -> Container:
    script = "/usr/sbin/testcontainers_start.sh"
    command = ["sh", "-c", f"until [ -f {script} ]; do sleep 0.1; done; sh {script}"]
    kafka = engine.run(Spec(f"kafka-{len(engine.containers)}", command, environment))
    expect("health without a server", kafka.is_healthy(), False)
    address = f"127.0.0.1:{kafka.host.publish(0, 9093)}"
    advertise = f"export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://{address},BROKER://$(hostname -i | cut -d' ' -f1):9092"
    kafka.write(script, "\n".join([advertise, *lines]))
    kafka.wait_for_log(ready_pattern)
    produce_and_consume(kafka, address)
    kafka.wait_until_healthy()
    return kafka


def produce_and_consume(kafka: Container, address: str) -> None:
    producer = Producer({"bootstrap.servers": address, "retry.backoff.ms": 20})
    producer.list_topics("events", 60)
    producer.produce("events", b"first")
    expect("unsent records", producer.flush(60), 0)
    consumer = Consumer({"bootstrap.servers": address, "group.id": "test", "auto.offset.reset": "earliest", "fetch.wait.max.ms": 10})
    consumer.subscribe(["events"])
    expect("record", kafka.wait_until("delivers the record", lambda: consumer.poll(1)).value(), b"first")
    consumer.close()


CHECKS = [testcontainers_for_java, testcontainers_for_go, testcontainers_for_python, edits_of_confluents_file_and_scripts_take_effect]
