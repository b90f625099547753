"""Measures one kind of Connect worker on a Klamm node, for `cargo xtask bench connect`.

Arguments: KLAMM SCRATCH (klamm|kafka) SCENARIO RECORDS SECONDS. Prints the figures as a JSON object.
CPU time and memory are those of the worker and its children. A figure counts only if every record has arrived.

Kafka's worker has `plugin.discovery=service_load`. At the full size:
- `start` times the second start of the process, and reads the memory of the idle worker 15 s later.
- `files` and `java` copy 2,000,000 lines of 100 bytes, with `JsonConverter` and schemas.
- `postgres` captures backlogs of 100,000 inserts in transactions of 100, and then 100 single-row commits per second.
  Kafka's worker runs Debezium with its default `poll.interval.ms=500`. A latency runs from the insert until a consumer has the record.
"""

import filecmp
import json
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

import java_plugins
from cluster import Cluster
from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition
from connect_worker import JSON_CONVERTER, Properties, Worker
from measuring import Figures, java_variables, resident_mib, steady
from postgres import Postgres
from process import KAFKA
from waiting import Failure, until

KAFKA_HOME = KAFKA.resolve().parent.parent / ".kafka"
# The heap of Kafka's start script. The harness's default would turn the optimizing compiler off.
JAVA_HEAP = "-Xms256m -Xmx2g"
COMMITS_PER_SECOND = 100
POLL_SECONDS_MAX = 120


@dataclass
class Setup:
    cluster: Cluster
    scratch: Path
    is_java: bool
    records: int
    seconds: int

    def worker(self, properties: Properties, **environment: str) -> Worker:
        properties = {**self.cluster.application_properties(), "offset.flush.interval.ms": None, **properties}
        program = None if self.is_java else self.cluster.klamm
        worker = Worker(program, self.scratch, "worker", properties, **environment)
        worker.process.environment.update(java_variables(JAVA_HEAP))
        return worker


def start(setup: Setup) -> Figures:
    with setup.worker({}) as worker:
        # The first start creates the internal topics and fills the page cache.
        worker.wait_until_healthy()
        worker.stop()
        started = time.monotonic()
        worker.start()
        until("REST responds", lambda: worker.request("GET", "/connectors").status == 200, poll_seconds=0.005)
        rest_ms = (time.monotonic() - started) * 1000
        worker.wait_until_healthy()
        time.sleep(setup.seconds)
        return {"rest_ms": rest_ms, "resident_mib": resident_mib([worker.process])}


def files(setup: Setup, in_jvm: bool = False) -> Figures:
    source, copy = setup.scratch / "source.txt", setup.scratch / "copy.txt"
    source.touch()
    setup.cluster.create_topic("lines", 1)
    lines = b"".join(b"%099d\n" % number for number in range(2 * setup.records))
    runtime, environment = ({"klamm.runtime": "java"}, {"KAFKA_HOME": str(KAFKA_HOME)}) if in_jvm else ({}, {})

    def copy_lines() -> Figures:
        with open(source, "ab") as file:
            file.write(lines)
        until("the copy is complete", lambda: copy.stat().st_size >= source.stat().st_size, poll_seconds=0.02)
        return {}

    # A file sink may hold its last lines until a commit.
    properties = {"value.converter": JSON_CONVERTER, "offset.flush.interval.ms": 1000}
    with setup.worker(properties, **environment) as worker:
        worker.put("source", {"connector.class": "FileStreamSource", "file": source, "topic": "lines", **runtime})
        worker.put("sink", {"connector.class": "FileStreamSink", "file": copy, "topics": "lines", **runtime})
        worker.wait_for("source")
        worker.wait_for("sink")
        figures = steady([worker.process], 2 * setup.records, copy_lines)
    if not filecmp.cmp(source, copy, shallow=False):
        raise Failure("the copy differs from the source")
    return figures


def postgres(setup: Setup) -> Figures:
    topic = "shop.public.orders"
    setup.cluster.create_topic(topic, 1)
    consumer = Consumer({**setup.cluster.application_properties(), "group.id": "reader", "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
    properties = {"key.converter": JSON_CONVERTER, "value.converter": JSON_CONVERTER}
    if setup.is_java:
        properties["plugin.path"] = str(java_plugins.debezium().parent)
    with Postgres(setup.scratch) as database, setup.worker(properties) as worker:
        database.sql("CREATE TABLE orders (id bigserial PRIMARY KEY, item text, price numeric(9, 2), at float8)")
        worker.put("shop", {**database.source_config(), "topic.prefix": "shop", "snapshot.mode": "no_data"})
        until("streaming begins", lambda: database.sql("SELECT 1 FROM pg_stat_replication WHERE state = 'streaming'"))
        rows, commits = setup.records // 10, COMMITS_PER_SECOND * setup.seconds
        backlog = steady([worker.process], rows, lambda: insert_backlog(database, consumer, rows))
        paced = steady([worker.process], commits, lambda: commit_steadily(database, consumer, commits))
    consumer.close()
    return {**paced, "per_s": backlog["per_s"], "backlog_cpu_us": backlog["cpu_us"]}


def insert_backlog(database: Postgres, consumer: Consumer, rows: int) -> Figures:
    database.sql(insert(100) * (rows // 100))
    for _ in range(rows):
        next_value(consumer)
    return {}


def commit_steadily(database: Postgres, consumer: Consumer, commits: int) -> Figures:
    def write() -> None:
        with subprocess.Popen(database.psql_command(), stdin=subprocess.PIPE, bufsize=0) as psql:
            first = time.monotonic() + 0.1
            for number in range(commits):
                time.sleep(max(0.0, first + number / COMMITS_PER_SECOND - time.monotonic()))
                psql.stdin.write(insert(1).encode())

    with ThreadPoolExecutor() as threads:
        threads.submit(write)
        arrivals = [(next_value(consumer), time.time()) for _ in range(commits)]
    latencies = sorted((at - json.loads(value)["payload"]["after"]["at"]) * 1000 for value, at in arrivals)
    return {"p50_ms": latencies[commits // 2], "p99_ms": latencies[commits * 99 // 100]}


def insert(rows: int) -> str:
    values = "md5(random()::text), random() * 1000, extract(epoch FROM clock_timestamp())"
    return f"INSERT INTO orders (item, price, at) SELECT {values} FROM generate_series(1, {rows});\n"


def next_value(consumer: Consumer) -> bytes:
    message = consumer.poll(POLL_SECONDS_MAX)
    if message is None or message.error():
        raise Failure(f"a change has not arrived: {message and message.error()}")
    return message.value()


SCENARIOS: dict[str, Callable[[Setup], Figures]] = {
    "start": start,
    "files": files,
    "postgres": postgres,
    "java": lambda setup: files(setup, in_jvm=True),
}


def main() -> None:
    klamm, scratch, kind, scenario, records, seconds = sys.argv[1:]
    with Cluster(klamm, Path(scratch), 1, {"group.initial.rebalance.delay.ms": 0}) as cluster:
        setup = Setup(cluster, Path(scratch), kind == "kafka", int(records), int(seconds))
        print(json.dumps(SCENARIOS[scenario](setup)))


if __name__ == "__main__":
    main()
