"""Recovery of a Connect worker and its tasks: main.py KLAMM SCRATCH

Failed tasks restart with a backoff, unless their configuration is wrong or restarts are disabled. A hung
task blocks nothing. A pipeline survives restarts of the worker and the broker, and malformed internal
records. It also covers a lost session, an offsets outage, 1,000 connectors, and the statuses
as a Java worker reports them.
"""

import json
import os
import re
import sys
from pathlib import Path

from cluster import Cluster
from confluent_kafka import Producer
from connect_worker import Worker, file_sink, file_source
from offsets_outage import check_offsets_outage
from topics import read
from waiting import Failure, until

NEXT_ATTEMPT = re.compile(r"\nAutomatic restart (\d+) is scheduled for \d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ\.$")
PROPERTIES = {
    "klamm.auto.restart.backoff.ms": 100,
    "klamm.auto.restart.backoff.max.ms": 800,
    "task.shutdown.graceful.timeout.ms": 1000,
    "heartbeat.interval.ms": 300,
    "config.providers": "file",
    "config.providers.file.class": "org.apache.kafka.common.config.provider.FileConfigProvider",
}
MANY_CONNECTORS = 1000
CREATED_THROUGH_REST = 10


class Pipeline:
    """Copies numbered lines from a file through a topic to another file."""

    def __init__(self, cluster: Cluster, scratch: Path, topic: str) -> None:
        cluster.create_topic(topic, 1)
        self.bootstrap, self.topic = cluster.bootstrap, topic
        self.input, self.output = scratch / f"{topic}.in", scratch / f"{topic}.out"
        self.input.touch()
        self.lines: list[str] = []

    def create(self, worker: Worker) -> None:
        worker.put(f"{self.topic}-source", file_source(self.input, self.topic))
        worker.put(f"{self.topic}-sink", file_sink(self.output, self.topic))

    def copy_line(self) -> None:
        self.lines.append(str(len(self.lines)))
        with self.input.open("a") as file:
            file.write(f"{self.lines[-1]}\n")
        self.wait_for_lines(self.output)

    def wait_for_lines(self, file: Path) -> None:
        until(f"{file.name} has {self.lines}", lambda: set(file.read_text().split()) == set(self.lines))

    def check_no_duplicates(self) -> None:
        expect(f"records of {self.topic}", len(read(self.bootstrap, self.topic)), len(self.lines))


def expect(what: str, actual: object, expected: object) -> None:
    if actual != expected:
        raise Failure(f"{what}: {actual!r} instead of {expected!r}")


def next_attempt(worker: Worker, connector: str) -> int:
    """The number of the restart that the failed task announces, or 0."""
    task = worker.wait_for(connector, "FAILED")["tasks"][0]
    expect("fields of the status", set(task), {"id", "state", "worker_id", "trace", "version"})
    found = NEXT_ATTEMPT.search(task["trace"])
    return int(found[1]) if found else 0


def check_restarts(worker: Worker, pipeline: Pipeline, scratch: Path) -> None:
    """Of two tasks whose causes are repaired, the one with the wrong configuration stays failed."""
    values = scratch / "values.properties"
    values.write_text("size=10")
    worker.put("wrong", file_source(scratch / "absent", pipeline.topic) | {"batch.size": f"${{file:{values}:size}}"})
    worker.wait_for("wrong")
    values.write_text("size=many")
    worker.call("POST", "/connectors/wrong/tasks/0/restart")
    expect("restart of a wrong configuration", next_attempt(worker, "wrong"), 0)
    values.write_text("size=10")

    output = scratch / "unmounted" / "out"
    worker.put("failing", file_sink(output, pipeline.topic))
    until("the third restart is scheduled", lambda: next_attempt(worker, "failing") >= 3)
    output.parent.mkdir()
    expect("trace after recovery", worker.wait_for("failing")["tasks"][0].get("trace"), None)
    pipeline.wait_for_lines(output)

    expect("wrong configuration", worker.status("wrong")["tasks"][0]["state"], "FAILED")
    worker.call("POST", "/connectors/wrong/restart?includeTasks=true&onlyFailed=true")
    worker.wait_for("wrong")
    worker.delete("wrong")
    worker.delete("failing")


def check_invalid_records(worker: Worker, cluster: Cluster, scratch: Path) -> None:
    """No restart duplicates records, and a failed connection makes no record invalid."""
    cluster.create_topic("small", 1, "max.message.bytes=1000")
    lines = scratch / "large"
    lines.write_text(f"a\n{'x' * 5000}\nb\n")
    worker.put("large", file_source(lines, "small"))
    expect("restart after a rejected record", next_attempt(worker, "large"), 0)
    dead_letters = {
        "value.converter": "org.apache.kafka.connect.converters.LongConverter",
        "errors.deadletterqueue.topic.name": "dead",
        "errors.deadletterqueue.topic.replication.factor": 1,
    }
    worker.put("dead", file_sink(scratch / "dead", "small") | dead_letters)
    expect("restart after a dead letter", next_attempt(worker, "dead"), 0)
    expect("dead letters", len(read(cluster.bootstrap, "dead")), 1)
    login = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b";'
    wrong_login = {
        "errors.tolerance": "all",
        "producer.override.security.protocol": "SASL_PLAINTEXT",
        "producer.override.sasl.mechanism": "PLAIN",
        "producer.override.sasl.jaas.config": login,
    }
    worker.put("denied", file_source(lines, "small") | wrong_login)
    until("the second restart is scheduled", lambda: next_attempt(worker, "denied") >= 2)
    expect("offsets after a failed login", worker.offsets("denied"), [])
    for connector in ("large", "dead", "denied"):
        worker.delete(connector)


def check_hung_task(worker: Worker, pipeline: Pipeline, scratch: Path) -> None:
    """Opening a FIFO without a reader never returns."""
    os.mkfifo(scratch / "fifo")
    worker.put("hung", file_sink(scratch / "fifo", pipeline.topic))
    until("the task is starting", lambda: worker.status("hung")["tasks"])
    worker.call("PUT", "/connectors/hung/pause")
    worker.put("other", file_sink(scratch / "other", pipeline.topic))
    pipeline.wait_for_lines(scratch / "other")
    worker.call("PUT", "/connectors/hung/resume")
    worker.put("hung", file_sink(scratch / "repaired", pipeline.topic))
    expect("deletion during a hung stop", worker.request("DELETE", "/connectors/other").status, 204)
    pipeline.copy_line()
    pipeline.wait_for_lines(scratch / "repaired")
    worker.call("PUT", "/connectors/hung/pause")


def write_malformed_records(cluster: Cluster) -> None:
    producer = Producer({"bootstrap.servers": cluster.bootstrap})
    for topic, key in (("connect-configs", "connector-hung"), ("connect-status", "status-task-hung-0")):
        for record_key, value in ((None, b"{}"), ("future", b"{}"), (key, b"[1]"), (key, b"\xff{")):
            producer.produce(topic, value, record_key)
    producer.flush()


def check_distributed(worker: Worker, cluster: Cluster, scratch: Path) -> None:
    pipeline = Pipeline(cluster, scratch, "lines")
    pipeline.create(worker)
    pipeline.copy_line()
    check_restarts(worker, pipeline, scratch)
    check_invalid_records(worker, cluster, scratch)
    check_hung_task(worker, pipeline, scratch)
    expect("starts of an unaffected task", worker.log().count("starting task lines-source-0"), 1)

    write_malformed_records(cluster)
    worker.properties["exactly.once.source.support"] = "enabled"
    worker.restart()
    worker.wait_for("hung", "PAUSED")
    pipeline.copy_line()

    cluster.kill(1)
    expect("connectors without a broker", len(worker.call("GET", "/connectors?expand=status")), 3)
    worker.wait_for("lines-source", "UNASSIGNED")
    expect("health without a session", worker.request("GET", "/health").status, 500)
    cluster.start(1)
    pipeline.copy_line()
    worker.stop_connector("lines-source")
    pipeline.check_no_duplicates()
    worker.call("DELETE", "/connectors/lines-source/offsets")
    expect("offsets after a reset", worker.offsets("lines-source"), [])


def check_standalone(worker: Worker, cluster: Cluster, scratch: Path) -> None:
    """Also disables restarts."""
    pipeline = Pipeline(cluster, scratch, "alone")
    output = scratch / "missing" / "out"
    failing = file_sink(output, pipeline.topic)
    pipeline.create(worker)
    pipeline.copy_line()
    worker.put("manual", failing)
    until("the second restart is scheduled", lambda: next_attempt(worker, "manual") >= 2)

    worker.properties["klamm.auto.restart.enable"] = "false"
    worker.restart()
    expect("connectors after a restart", worker.call("GET", "/connectors"), [])
    worker.put("manual", failing)
    expect("disabled restart", next_attempt(worker, "manual"), 0)
    output.parent.mkdir()
    pipeline.create(worker)
    pipeline.copy_line()
    pipeline.check_no_duplicates()
    expect("task without restarts", worker.status("manual")["tasks"][0]["state"], "FAILED")
    worker.call("POST", "/connectors/manual/tasks/0/restart")
    pipeline.wait_for_lines(output)


def check_many_connectors(worker: Worker, cluster: Cluster, scratch: Path) -> None:
    """Most connectors are written to the config topic, so that they all start in one generation."""

    def are_running() -> bool:
        return json.dumps(worker.call("GET", "/connectors?expand=status")).count("RUNNING") == 2 * MANY_CONNECTORS

    (scratch / "empty").touch()
    worker.wait_until_healthy()
    worker.stop()
    config = file_source(scratch / "empty", "lines")
    producer = Producer({"bootstrap.servers": cluster.bootstrap})
    for name in (f"c{number}" for number in range(CREATED_THROUGH_REST, MANY_CONNECTORS)):
        connector = config | {"name": name}
        task = connector | {"task.class": "org.apache.kafka.connect.file.FileStreamSourceTask"}
        for key, properties in ((f"connector-{name}", connector), (f"task-{name}-0", task)):
            producer.produce("many-configs", json.dumps({"properties": properties}, default=str), key)
        producer.produce("many-configs", json.dumps({"tasks": 1}), f"commit-{name}")
    producer.flush()
    worker.start()
    worker.wait_until_healthy()
    for number in range(CREATED_THROUGH_REST):
        response = worker.request("PUT", f"/connectors/c{number}/config", config)
        expect(f"creation during rebalances ({response.text})", response.status, 201)
    until("all connectors run", are_running, poll_seconds=1)
    expect("starts of tasks", worker.log().count("starting task"), MANY_CONNECTORS)


def check_java_reports_restarts(worker: Worker, java: Worker, scratch: Path) -> None:
    java.wait_until_healthy()
    config = file_sink(scratch / "never" / "out", "lines") | {"tasks.max": 2}
    java.put("shared", config)
    for task in java.wait_for("shared", "FAILED", tasks=2)["tasks"]:
        expect(f"restart in {task}", bool(NEXT_ATTEMPT.search(task["trace"])), task["worker_id"] == worker.address)


def main() -> None:
    klamm, scratch = sys.argv[1], Path(sys.argv[2]).resolve()
    with Cluster(klamm, scratch, 1) as cluster:
        properties = PROPERTIES | {"bootstrap.servers": cluster.bootstrap}
        with Worker(klamm, scratch, "standalone", properties, standalone=[]) as worker:
            check_standalone(worker, cluster, scratch)
        with Worker(klamm, scratch, "distributed", properties) as worker:
            check_distributed(worker, cluster, scratch)
        with Worker(klamm, scratch, "many", properties | {"group.id": "many"}) as worker:
            check_many_connectors(worker, cluster, scratch)
        mixed = properties | {"group.id": "mixed"}
        with Worker(klamm, scratch, "mixed", mixed) as worker, Worker(None, scratch, "java", mixed) as java:
            check_java_reports_restarts(worker, java, scratch)
    check_offsets_outage(klamm, scratch / "outage")
    print("Connect recovers failed and hung tasks, and restarts of the worker and the broker")


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(f"{failure}\nmore is in {os.path.abspath(sys.argv[2])}")
