"""The connectors, their steady input, and the comparison of their outputs with that input."""

import json
import threading
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from cluster import Cluster
from connect_worker import JSON_CONVERTER, Worker
from postgres import Postgres
from seaweed import Seaweed
from topics import read
from waiting import Failure, NotYet, until

TOPIC = "shop.public.orders"
WRITE_INTERVAL_SECONDS = 0.1
SLOW_WRITE_INTERVAL_SECONDS = 1
LINES_PER_WRITE = 20
# Rows of a COPY share one LSN, and a small `max.batch.size` commits in the middle of a transaction.
WRITE = "INSERT INTO orders (item) SELECT 'a' FROM generate_series(1, 9);\nCOPY orders (item) FROM stdin;\n" + "b\n" * 11


class Pipelines:
    def __init__(self, scratch: Path, cluster: Cluster, source: Postgres, target: Postgres, s3: Seaweed) -> None:
        self.cluster, self.source, self.target, self.s3 = cluster, source, target, s3
        self.lines, self.copy = scratch / "lines.txt", scratch / "copy.txt"
        self.line_count = 0
        self.writes_slowly = False
        self.stopped = threading.Event()

    def create(self, worker: Worker) -> None:
        self.source.sql("CREATE TABLE orders (id bigserial PRIMARY KEY, item text)")
        # Without a primary key, so that a repeated row shows.
        self.target.sql("CREATE TABLE orders (id bigint, item text); CREATE INDEX ON orders (id)")
        self.cluster.create_topic(TOPIC, 3)
        self.cluster.create_topic("lines", 1)
        self.lines.touch()
        self.s3.create_bucket()
        rows = {"value.converter": JSON_CONVERTER}
        unwrap = {"transforms": "unwrap", "transforms.unwrap.type": "io.debezium.transforms.ExtractNewRecordState"}
        worker.put("changes", self.source.source_config() | rows | unwrap | {"topic.prefix": "shop", "max.batch.size": 8})
        sink = rows | {"topics": TOPIC, "tasks.max": 2, "retry.backoff.ms": 200}
        worker.put("table", self.target.sink_config() | sink | {"table.name.format": "orders", "klamm.exactly.once": True})
        rotation = {"flush.size": 200, "rotate.schedule.interval.ms": 2000, "timezone": "UTC"}
        worker.put("objects", self.s3.sink_config() | sink | rotation)
        java = {"klamm.runtime": "java"}
        worker.put("reader", java | {"connector.class": "FileStreamSource", "file": self.lines, "topic": "lines"})
        worker.put("writer", java | {"connector.class": "FileStreamSink", "file": self.copy, "topics": "lines"})

    def write_until_stopped(self) -> None:
        while not self.stopped.wait(SLOW_WRITE_INTERVAL_SECONDS if self.writes_slowly else WRITE_INTERVAL_SECONDS):
            # The database may be down. Its table says what was committed.
            with suppress(Failure):
                self.source.sql(WRITE)
            with open(self.lines, "a") as file:
                file.write("".join(f"<{self.line_count + n}>\n" for n in range(LINES_PER_WRITE)))
            self.line_count += LINES_PER_WRITE

    def wait_for_writes(self, count: int) -> None:
        wanted = self.line_count + count * LINES_PER_WRITE
        until("the input grows", lambda: self.line_count >= wanted, poll_seconds=0.02)

    def input_positions(self) -> tuple[int, int]:
        """The last row and the last line."""
        return int(self.source.sql("SELECT max(id) FROM orders")), self.line_count - 1

    def have_reached(self, row: int, line: int) -> bool:
        if f"<{line}>" not in self.copy.read_text():
            raise NotYet(f"line {line} is not in the copy")
        if not self.target.sql(f"SELECT 1 FROM orders WHERE id = {row}"):
            raise NotYet(f"row {row} is not in the table")
        return max(self.ids_in(self.s3.names(f"topics/{TOPIC}/partition=0/")[-1:]), default=0) >= row

    def check(self) -> str:
        rows = Counter(ids_of(self.source))
        lines = Counter(range(self.line_count))
        bootstrap = self.cluster.bootstrap
        expect("the table", rows, lambda: ids_of(self.target))
        expect("the objects", rows, lambda: self.ids_in(self.s3.names("topics/")))
        expect(TOPIC, rows, lambda: [json.loads(record.value)["payload"]["id"] for record in read(bootstrap, TOPIC)])
        expect("the topic lines", lines, lambda: [int(record.value[1:-1]) for record in read(bootstrap, "lines")])
        expect("the copy", lines, lambda: list({int(line[1:]) for line in self.copy.read_text().replace(">", " ").split()}))
        return f"{len(rows)} rows and {len(lines)} lines have arrived"

    def ids_in(self, names: list[str]) -> list[int]:
        return [json.loads(line)["id"] for name in names for line in self.s3.read(name).splitlines()]


def ids_of(database: Postgres) -> list[int]:
    return [int(text) for text in database.sql("SELECT id FROM orders").split()]


def expect(place: str, expected: Counter[int], find: Callable[[], list[int]]) -> None:
    """Waits until each expected number is there, and fails at once for a repeated or unknown one."""

    def is_complete() -> bool:
        found = Counter(find())
        if surplus := sorted(found - expected):
            raise Failure(f"{place}: {len(surplus)} are repeated or unknown: {surplus[:20]}")
        if missing := sorted(expected - found):
            raise NotYet(f"{len(missing)} are missing: {missing[:20]}")
        return True

    until(f"everything is in {place}", is_complete, poll_seconds=1)
