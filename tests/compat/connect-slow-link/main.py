"""A worker that is far from its servers: run connect-slow-link KLAMM SCRATCH [CHECK]...

The checks count round trips, so their results do not depend on the speed of the machine.
"""

import sys
from dataclasses import dataclass
from itertools import groupby
from pathlib import Path

import topics
from cluster import Cluster, free_ports
from connect_worker import Worker
from link import Link
from postgres import Postgres
from waiting import Failure, until

PRODUCE, METADATA, CREATE_TOPICS = 0, 3, 19
TABLES = 200
BYTES_PER_SECOND = 4e6


@dataclass
class Stage:
    scratch: Path
    cluster: Cluster
    link: Link
    worker: Worker

    def wait_for_records(self, topic: str, count: int) -> None:
        until(f"{topic} has {count} records", lambda: len(topics.read(self.cluster.bootstrap, topic)) == count)


def backlog(stage: Stage) -> None:
    """A source sends large batches, and a sink reads more than fits in `request.timeout.ms`."""
    source, copy = stage.scratch / "lines", stage.scratch / "copy"
    source.write_text(("x" * 3999 + "\n") * 2000)
    stage.worker.put("source", {"connector.class": "FileStreamSource", "file": source, "topic": "lines"})
    stage.wait_for_records("lines", 2000)
    expect_at_most("Produce requests", len(stage.link.kafka_requests(PRODUCE)), 200)
    overrides = {"request.timeout.ms": 1500, "fetch.max.wait.ms": 50, "max.partition.fetch.bytes": 10**7}
    config = {f"consumer.override.{key}": value for key, value in overrides.items()}
    stage.worker.put("sink", {"connector.class": "FileStreamSink", "file": copy, "topics": "lines", **config})
    until("the sink has copied the file", lambda: copy.read_bytes() == source.read_bytes())


def many_tables(stage: Stage) -> None:
    """One transaction changes many tables, whose topics a transform names."""
    with Postgres(stage.scratch) as postgres:
        link = Link(postgres.port, 0, BYTES_PER_SECOND)
        postgres.sql("".join(f"CREATE TABLE t{table} (id int PRIMARY KEY);" for table in range(TABLES)))
        config = {
            "database.port": link.port,
            "topic.prefix": "db",
            "topic.creation.default.partitions": 1,
            "topic.creation.default.replication.factor": 1,
            "transforms": "route",
            "transforms.route.type": "org.apache.kafka.connect.transforms.RegexRouter",
            "transforms.route.regex": "db.public.(.*)",
            "transforms.route.replacement": "$1",
        }
        stage.worker.put("capture", postgres.source_config() | config)
        until("the snapshot ends", lambda: "the snapshot has read" in stage.worker.log())
        expect_at_most("queries of the snapshot", len(link.requests), 2.5 * TABLES)
        link.requests.clear()
        inserts = "".join(f"INSERT INTO t{table} VALUES (1), (2);" for table in range(TABLES))
        postgres.sql(f"BEGIN; {inserts} COMMIT")
        stage.wait_for_records(f"t{TABLES - 1}", 2)
        keys = [record.key for record in topics.read(stage.cluster.bootstrap, f"t{TABLES // 2}")]
        if keys != ["Struct{id=1}", "Struct{id=2}"]:
            raise Failure(f"keys: {keys}")
        expect_at_most("queries of the stream", len(link.requests), 2 * TABLES)
        # A slow broker causes one Metadata request for each topic, but the creations still overlap.
        phases = [key for key, _ in groupby(stage.link.kafka_requests(METADATA, CREATE_TOPICS))]
        expect_at_most("rounds of CreateTopics", phases.count(CREATE_TOPICS), TABLES - 1)


def expect_at_most(what: str, count: int, limit: float) -> None:
    print(f"{what}: {count}", flush=True)
    if count > limit:
        raise Failure(f"{what}: expected at most {limit}")


def main(klamm: str, folder: str, *names: str) -> None:
    checks, scratch = {"backlog": backlog, "many-tables": many_tables}, Path(folder)
    cluster, link = Cluster(klamm, scratch, 1), Link(free_ports(1), 0.02, BYTES_PER_SECOND)
    near, far = f"PLAINTEXT://{cluster.bootstrap}", f"127.0.0.1:{link.port}"
    cluster.properties = {
        "listeners": f"{near},CONTROLLER://127.0.0.1:{cluster.port - 1},FAR://127.0.0.1:{link.target_port}",
        "advertised.listeners": f"{near},FAR://{far}",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,FAR:PLAINTEXT",
    }
    with cluster, Worker(klamm, scratch, "worker", {"bootstrap.servers": far}) as worker:
        for name in names or checks:
            link.requests.clear()
            checks[name](Stage(scratch, cluster, link, worker))


if __name__ == "__main__":
    try:
        main(*sys.argv[1:])
    except Failure as failure:
        sys.exit(str(failure))
