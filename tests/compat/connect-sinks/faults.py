"""Kills, zombies and outages, which need the worker and the servers to themselves."""

import json
import os
import random
import shutil
import signal
import time
from contextlib import suppress
from itertools import cycle, islice
from pathlib import Path
from urllib.request import urlopen

from cluster import free_ports
from connect_worker import Properties, Worker, connector_path
from postgres import children
from rows import EXACTLY_ONCE
from stage import PARTITIONER, WORKER, Stage, expect, keyed
from waiting import until

PARTITIONS = 3
FAST_FAILOVER = {"consumer.override.session.timeout.ms": 1500, "consumer.override.heartbeat.interval.ms": 200}
# Several open objects per partition, which end at different records in each run.
ROTATION = {
    "value.converter.schemas.enable": True,
    "partitioner.class": PARTITIONER.format("Field"),
    "partition.field.name": "shard",
    "flush.size": 170,
    "rotate.schedule.interval.ms": 50,
}
BACKLOG_BYTES = 400 << 20


class Pipeline:
    """Numbered records in a topic, which both sinks must deliver exactly once."""

    def __init__(self, stage: Stage, topic: str, config: Properties) -> None:
        self.stage, self.topic, self.count = stage, topic, 0
        self.config = {"tasks.max": 2, **config}
        self.produce(PARTITIONS)
        self.start()

    def start(self) -> None:
        self.stage.jdbc_sink(self.topic, EXACTLY_ONCE | self.config, name=f"{self.topic}-rows")
        self.stage.s3_sink(self.topic, ROTATION | self.config)

    def produce(self, count: int, padding: str = "") -> None:
        numbers = range(self.count, self.count + count)
        self.stage.produce(self.topic, (keyed(n, shard=n % 4, padding=padding) for n in numbers), PARTITIONS)
        self.count += count

    def make_busy(self) -> None:
        """Returns while the sinks are probably writing."""
        before = self.stage.committed(self.topic)
        self.produce(1500)
        until("progress", lambda: self.stage.committed(self.topic) > before, poll_seconds=0.05)
        self.produce(random.randrange(1, 1500))

    def verify(self) -> None:
        objects = self.stage.objects(self.topic, self.count).values()
        numbers = sorted(json.loads(line)["id"] for data in objects for line in data.splitlines())
        assert numbers == list(range(self.count)), f"{len(numbers)} lines, {len(set(numbers))} of {self.count} records"
        expect("the offsets", lambda: self.stage.committed(f"{self.topic}-rows"), self.count)
        self.stage.expect_rows(f"SELECT count(*), count(DISTINCT id) FROM {self.topic}", f"{self.count}|{self.count}")
        for connector in (self.topic, f"{self.topic}-rows"):
            self.stage.worker.delete(connector)


def kills(stage: Stage) -> None:
    kill_in_turn(Pipeline(stage, "kills", FAST_FAILOVER), ["postgres", "worker"])


def many_kills(stage: Stage) -> None:
    victims = cycle(["worker", "postgres", "worker", "broker", "worker", "s3"])
    kill_in_turn(Pipeline(stage, "many_kills", FAST_FAILOVER), list(islice(victims, 30)))


def kill_in_turn(pipeline: Pipeline, victims: list[str]) -> None:
    stage = pipeline.stage
    for victim in victims:
        pipeline.make_busy()
        if victim == "worker":
            for pid in processes(stage.worker):
                with suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            stage.worker.kill()
            stage.worker.start()
            pipeline.start()
        elif victim == "broker":
            stage.cluster.kill(1)
            stage.cluster.start(1)
        else:
            server = stage.db if victim == "postgres" else stage.s3
            server.kill()
            server.start()
    pipeline.verify()


def zombie_is_fenced(stage: Stage) -> None:
    """Two tasks have the same partition, because their consumer groups differ."""
    query = "SELECT count(*), count(DISTINCT id) FROM zombie"
    stage.produce("zombie", [keyed(0, a=1)])
    properties = WORKER | stage.cluster.application_properties() | {"klamm.auto.restart.enable": "false"}
    with Worker(stage.klamm, stage.scratch, "zombie", properties, standalone=[]) as zombie:
        zombie.put("zombie", stage.jdbc_config("zombie") | EXACTLY_ONCE | {"consumer.override.group.id": "other"})
        stage.expect_rows(query, "1|1")
        epoch = "SELECT epoch FROM klamm_connect_offsets WHERE connector = 'zombie'"
        first_epoch = stage.db.sql(epoch)
        stage.jdbc_sink("zombie", EXACTLY_ONCE)
        until("the successor has the partition", lambda: stage.db.sql(epoch) != first_epoch)
        stage.produce("zombie", [keyed(1, a=1)])
        assert "fenced" in zombie.wait_for("zombie", "FAILED")["tasks"][0]["trace"]
    stage.expect_rows(query, "2|2")
    stage.worker.delete("zombie")


def truncated_topic(stage: Stage) -> None:
    """The partition returns from a backup, and grows beyond the offsets of the sinks again."""
    stage.produce("truncated", [keyed(0, a=1)])
    (folder,), backup = stage.cluster.folder.rglob("truncated-0"), stage.scratch / "truncated-0"
    shutil.copytree(folder, backup)
    stage.produce("truncated", [keyed(1, a=1)])
    stage.jdbc_sink("truncated", EXACTLY_ONCE, name="truncated-rows")
    stage.s3_sink("truncated", {})
    expect("the offsets", lambda: stage.committed("truncated") + stage.committed("truncated-rows"), 4)
    before, connectors = stage.objects("truncated", 2), ("truncated", "truncated-rows")
    for connector in connectors:
        stage.worker.stop_connector(connector)
    stage.cluster.kill(1)
    shutil.rmtree(folder)
    backup.rename(folder)
    stage.cluster.start(1)
    stage.produce("truncated", [keyed(n, a=1) for n in (2, 3)])
    for connector in connectors:
        stage.worker.call("PUT", connector_path(connector, "/resume"))
    stage.expect_failure("truncated", "may have lost in a truncation")
    assert stage.objects("truncated", 1) == before
    stage.expect_failure("truncated-rows", "below the stored offset 2", "offsets --reset")
    for connector in connectors:
        stage.worker.delete(connector)


def stopped_targets_bound_memory(stage: Stage) -> None:
    """Leaves the backlog undelivered, which would take long."""
    record = (None, json.dumps(keyed(1, padding="x" * 100_000)[1]).encode())
    stage.produce("backlog", [record])
    stage.jdbc_sink("backlog", {"max.retries": 10_000}, name="backlog-rows")
    stage.s3_sink("backlog", {"s3.part.retries": 0})
    expect("the offsets", lambda: stage.committed("backlog") + stage.committed("backlog-rows"), 2)
    stage.db.kill()
    stage.s3.kill()
    before, log_size = memory_bytes(stage.worker), len(stage.worker.log())
    stage.produce("backlog", [record] * (BACKLOG_BYTES // 200_000))
    until("retries", lambda: all(stage.worker.log().count(it, log_size) >= 3 for it in ("to S3", "to PostgreSQL at")))
    growth = memory_bytes(stage.worker) - before
    assert growth < BACKLOG_BYTES / 8, f"{growth >> 20} MiB"
    for connector, server in (("backlog", stage.s3), ("backlog-rows", stage.db)):
        stage.worker.delete(connector)
        server.start()


def outage_of_ten_minutes(stage: Stage) -> None:
    pipeline = Pipeline(stage, "outage", {})
    pipeline.make_busy()
    stage.db.kill()
    stage.s3.kill()
    before = peak = memory_bytes(stage.worker)
    pipeline.produce(BACKLOG_BYTES // 10_000, "x" * 10_000)
    for _ in range(600):
        time.sleep(1)
        peak = max(peak, memory_bytes(stage.worker))
    print(f"memory: {before >> 20} MiB before the outage, at most {peak >> 20} MiB during it", flush=True)
    assert peak - before < BACKLOG_BYTES / 4
    stage.db.start()
    stage.s3.start()
    until("SeaweedFS restarts", lambda: stage.s3.names("topics/outage/"))
    # The backlog takes minutes on a busy machine, so only a lack of progress is a failure.
    while (done := stage.committed("outage")) < pipeline.count:
        until("the S3 sink continues", lambda done=done: stage.committed("outage") > done, poll_seconds=2)
    pipeline.verify()


def processes(worker: Worker) -> list[int]:
    return [*children(worker.process.child.pid), worker.process.child.pid]


def memory_bytes(worker: Worker) -> int:
    """The resident memory of the worker and its plugins' processes, without mapped files."""
    pages = 0
    for pid in processes(worker):
        with suppress(OSError):
            _, resident, shared, *_ = map(int, Path(f"/proc/{pid}/statm").read_text().split())
            pages += resident - shared
    return pages * os.sysconf("SC_PAGE_SIZE")


def drops_are_counted(stage: Stage) -> None:
    """The mock denies `HEAD` requests, and this bucket lacks conditional writes."""
    address = f"127.0.0.1:{free_ports(1)}"

    def expect_drops(group: str, labels: str, count: int) -> None:
        def samples() -> list[str]:
            with urlopen(f"http://{address}/metrics") as response:
                lines = response.read().decode().splitlines()
            return [line.split()[-1] for line in lines if line.startswith(f"kafka_connect_{group}_drop_total{{{labels}}}")]

        expect(labels, samples, [str(count)])

    properties = WORKER | stage.cluster.application_properties() | {"group.id": "counting", "klamm.metrics.listener": address}
    with Worker(stage.klamm, stage.scratch, "counting", properties, AWS_EC2_METADATA_DISABLED="true") as worker:
        worker.wait_until_healthy()
        stage.produce("unchecked", [(None, 1), (None, 2)])
        worker.put("unchecked", stage.s3_config("unchecked") | {"store.url": stage.amazon.url, "s3.bucket.name": "unconditional"})
        for topic in ("configs", "offsets", "status"):
            stage.produce(f"counting-{topic}", [(b"unknown", b"{")])
        expect_drops("task_error_metrics", 'connector="unchecked",task="0",reason="unchecked-object"', 2)
        for store in ("config", "offset", "status"):
            expect_drops("connect_worker_metrics", f'reason="invalid-{store}-record"', 1)


CHECKS = [zombie_is_fenced, kills, truncated_topic, drops_are_counted, stopped_targets_bound_memory]
LONG_CHECKS = [many_kills, outage_of_ten_minutes]
