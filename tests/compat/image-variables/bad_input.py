"""Missing and malformed variables, little memory, and the duties of process 1."""

import contextlib
import os
import re
import signal
import socket
import struct
from pathlib import Path

from containers import Container, Engine, Spec
from postgres import children
from start_scripts import produce_and_consume
from steps import LOCAL, STOPPED_BY_SIGTERM, expect_refusal, expect_text, start
from waiting import expect

MEMORY_BYTES = 64 << 20
# Lets `sendall` return although the broker has stopped reading.
SO_SNDBUFFORCE = 32


def empty_and_quoted_variables_without_a_volume(engine: Engine) -> None:
    empty = ["KAFKA_LISTENERS", "KAFKA_LOG_DIRS", "CLUSTER_ID", "KLAMM_LOG", "ZOOKEEPER_CLIENT_PORT", "CONNECT_GROUP_ID"]
    kafka = start(engine, Spec("kafka", environment=dict.fromkeys(empty, "") | {"KAFKA_NODE_ID": "'3'"}))
    kafka.wait_for_log("node 3 of cluster")
    expect_text(kafka.logs(), "/var/lib/kafka/data is on an anonymous volume")
    produce_and_consume(kafka, f"127.0.0.1:{kafka.host.publish(9092, 9092)}")
    expect_refusal(engine, Spec("malformed", environment={"KAFKA_NODE_ID": '"3'}), "node.id")


def process_1_reaps_orphans_and_reports_the_servers_end(engine: Engine) -> None:
    kafka = start(engine, Spec("kafka"))
    (server,) = children(kafka.pid)
    orphan = kafka.exec("sh", "-c", "sleep infinity >/dev/null 2>&1 & echo $!").strip()
    kafka.exec("kill", orphan)
    kafka.wait_until("reaps the orphan", lambda: kafka.try_exec("test", "-e", f"/proc/{orphan}").returncode)
    os.kill(server, signal.SIGKILL)
    expect("exit code", kafka.wait(), 128 + signal.SIGKILL)


def servers_without_their_peers_are_unhealthy_and_can_be_stopped(engine: Engine) -> None:
    for environment, state in [
        ({"KAFKA_NODE_ID": 1, "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@localhost:9093,2@localhost:9094"}, "node is starting"),
        ({"CONNECT_BOOTSTRAP_SERVERS": "localhost:9092"}, "worker is starting"),
        ({"ZOOKEEPER_SERVER_ID": 1, "ZOO_PORT": 2181, "ZOOKEEPER_SERVERS": "localhost:2888:3888;localhost:2889:3889"}, "majority"),
    ]:
        check_unhealthy(engine, Spec("alone", environment=environment), state)


def an_idle_client_is_healthy_unlike_a_failed_background_server(engine: Engine) -> None:
    start(engine, Spec("client", ["sleep", "infinity"], {"KAFKA_BROKER_ID": "ignored"}))
    failed = engine.run(Spec("failed", ["sleep", "infinity"], {"CONNECT_GROUP_ID": "workers"}))
    expect("health", failed.is_healthy(), False)


def check_unhealthy(engine: Engine, spec: Spec, state: str) -> None:
    container = engine.run(spec)
    container.wait_until(state, lambda: state in container.exec("sh", "-c", "! klamm container health 2>&1"))
    expect("exit code", container.stop(), STOPPED_BY_SIGTERM)


def load_fits_in_64_mib(engine: Engine) -> None:
    environment = {"KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://kafka:9092"}
    kafka = start(engine, Spec("kafka", environment=environment, memory_bytes=MEMORY_BYTES))
    stall_large_requests(kafka)
    topic = "--bootstrap-server kafka:9092 --topic load"
    produce = f"kafka-producer-perf-test {topic} --num-records 4 --payload-file /tmp/line --throughput -1"
    script = f"""set -e
        head -c 900000 /dev/zero | tr '\\0' x >/tmp/line
        kafka-topics {topic} --create --partitions 12
        seq 24 | xargs -P 24 -I % {produce}
        seq 4 | xargs -P 4 -I % kafka-console-consumer {topic} --from-beginning --max-messages 96 >/dev/null"""
    expect("exit code of the clients", engine.run(Spec("clients", ["bash", "-c", script])).wait(), 0)
    # The kernel can evict the pages of the binary, which are most of a debug build's memory.
    statuses = [Path(f"/proc/{pid}/status").read_text() for pid in (kafka.pid, *children(kafka.pid))]
    mapped_kib = re.findall(r"RssFile:\s*(\d+)", "".join(statuses))
    peak_bytes = kafka.peak_memory_bytes() - sum(map(int, mapped_kib)) * 1024
    print(f"peak memory: {peak_bytes >> 20} MiB")
    expect(f"{peak_bytes} bytes leave room for the page cache", peak_bytes < MEMORY_BYTES * 3 // 4, True)


def stall_large_requests(kafka: Container) -> None:
    """A hundred slow producers each send most of a request of 1 MB."""
    part = struct.pack(">ihhih", 1_000_000, 0, 7, 1, -1) + bytes(900_000)
    with contextlib.ExitStack() as stack:
        for _ in range(100):
            connection = stack.enter_context(socket.create_connection((kafka.host.address, 9092)))
            connection.setsockopt(socket.SOL_SOCKET, SO_SNDBUFFORCE, 2 * len(part))
            connection.sendall(part)
        kafka.exec("kafka-topics", *LOCAL, "--list")


CHECKS = [
    empty_and_quoted_variables_without_a_volume,
    process_1_reaps_orphans_and_reports_the_servers_end,
    servers_without_their_peers_are_unhealthy_and_can_be_stopped,
    an_idle_client_is_healthy_unlike_a_failed_background_server,
    load_fits_in_64_mib,
]
