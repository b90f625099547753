"""Seeded pipelines: random tables, values, DDL and faults, and a comparison of every cell with its copy.

A difference is accepted only if a warning names its column or table, or a task has failed for lost data.
KLAMM_SEEDS=FIRST..END selects the seeds.
"""

import json
import os
import signal
from contextlib import suppress
from random import Random, randrange

from capture import COLUMNS, EXAMPLE, TYPES
from connect_worker import connector_path
from faults import FAST_FAILOVER, processes
from postgres import literal
from rows import EXACTLY_ONCE
from stage import Stage
from waiting import Failure, NotYet, until

STEP_COUNT = 25
# Column definitions with their values. The additional ones are inexact in Debezium's records.
VALUES = COLUMNS | {"varbit(9)": ["01"], "real[]": ["[0:1]={1,NaN}"], "numeric(4,1)": ["NaN", "1.5"]}
# A type, the type that it is changed to, and a value that only the latter holds.
WIDENINGS = [("float4", "numeric", "12345678.91"), ("date", "timestamp", "2020-02-03 04:05:06")]
DEFAULTS = {"timestamptz": "now()", "uuid": "gen_random_uuid()", "bool": "true"}
LOSSES = ("is on a restored or different server", "deleted and recreated")
LAST_ROW = 1_000


class Copy:
    """One table with its two connectors. All names contain the seed, so that warnings identify them."""

    def __init__(self, stage: Stage, seed: int) -> None:
        self.stage, self.db, self.random = stage, stage.db, Random(seed)
        self.table = f"seed{seed}"
        self.topic = f"{self.table}.public.{self.table}"
        self.columns: dict[str, tuple[str, list[str]]] = {}
        self.column_count = self.mark = 0
        self.truncated_rows: set[int] = set()

    def run(self) -> None:
        kinds = self.random.sample(sorted(VALUES), 6) + [it[0] for it in WIDENINGS]
        columns = ", ".join(f"{self.name_column(kind)} {kind}" for kind in kinds)
        self.db.sql(f"""CREATE TABLE {self.table} (id int PRIMARY KEY, mark int, {columns});
            CREATE TABLE {self.table}_copy (LIKE {self.table} INCLUDING ALL); {self.upsert()}""")
        self.stage.produce(self.topic, [])
        self.start()
        self.settle()
        steps = [self.transaction] * 12 + [self.alter] * 3 + [self.kill_worker, self.fail_over]
        for _ in range(STEP_COUNT):
            self.random.choice(steps)()
        # After a fault, the first mark may arrive in a repeated snapshot, which precedes the deletions.
        self.settle()
        self.settle()
        self.compare()
        self.random.choice([self.lose_wal, self.recreate_topic])()
        self.db.sql("".join(self.upsert() for _ in range(200)))
        until(f"{self.table} stays failed", self.has_lost_data)
        for kind in ("source", "sink"):
            self.stage.worker.delete(f"{self.table}-{kind}")

    def name_column(self, kind: str) -> str:
        self.column_count += 1
        name = f"{self.table}_c{self.column_count:02}"
        self.columns[name] = (kind, VALUES[kind])
        return name

    def start(self) -> None:
        source = {"table.include.list": f"public.{self.table}", "interval.handling.mode": "string", "skipped.operations": "t"}
        source |= {"topic.prefix": self.table, "slot.name": self.table, "publication.name": self.table}
        sink = {"topics": self.topic, "table.name.format": f"{self.table}_copy", "retry.backoff.ms": 100}
        for kind, keys in (
            ("source", self.db.source_config() | source),
            ("sink", self.db.sink_config() | sink | EXACTLY_ONCE | FAST_FAILOVER),
        ):
            example = json.loads((EXAMPLE / f"{kind}.json").read_text())["config"]
            self.stage.worker.put(f"{self.table}-{kind}", example | keys)

    def upsert(self) -> str:
        names = self.random.sample(sorted(self.columns), self.random.randint(1, len(self.columns)))
        values = [self.random.choice([*map(literal, self.columns[name][1]), "NULL"]) for name in names]
        updates = ", ".join(f"{name} = excluded.{name}" for name in names)
        return f"""INSERT INTO {self.table} (id, {", ".join(names)}) VALUES ({self.random.randrange(20)}, {", ".join(values)})
            ON CONFLICT (id) DO UPDATE SET {updates};"""

    def transaction(self) -> None:
        def statement() -> str:
            old, new = self.random.sample(range(20), 2)
            delete = f"DELETE FROM {self.table} WHERE id = {new};"
            move = f"{delete} UPDATE {self.table} SET id = {new} WHERE id = {old};"
            others = [delete, move, "SAVEPOINT s;", "ROLLBACK TO s;", "SELECT pg_logical_emit_message(true, 'p', 'm');"]
            return self.random.choice([self.upsert()] * 4 + others)

        self.db.sql(f"BEGIN; SAVEPOINT s; {''.join(statement() for _ in range(10))} COMMIT")

    def alter(self) -> None:
        name = self.random.choice(sorted(self.columns))
        action = self.random.choice(["add", "add", "drop", "widen", "widen", "truncate"])
        if action == "add":
            kind = self.random.choice(sorted(DEFAULTS))
            self.db.sql(f"ALTER TABLE {self.table} ADD {self.name_column(kind)} {kind} DEFAULT {DEFAULTS[kind]}")
        elif action == "drop" and len(self.columns) > 1:
            del self.columns[name]
            self.db.sql(f"ALTER TABLE {self.table} DROP {name}")
        elif action == "truncate" and self.random.random() < 0.3:
            self.truncated_rows |= set(map(int, self.db.sql(f"SELECT id FROM {self.table}; TRUNCATE {self.table}").split()))
        elif action == "widen":
            narrow, wide, value = self.random.choice(WIDENINGS)
            for name in [name for name, (kind, _) in self.columns.items() if kind == narrow]:
                self.columns[name] = (wide, [value])
                self.db.sql(f"ALTER TABLE {self.table} ALTER {name} TYPE {wide}; UPDATE {self.table} SET {name} = '{value}'")

    def kill_worker(self) -> None:
        for pid in processes(self.stage.worker):
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        self.stage.worker.kill()
        self.stage.worker.start()
        self.start()

    def fail_over(self) -> None:
        """The standby has all of the WAL."""
        self.db.kill()
        with self.db.standby() as promote:
            promote()

    def lose_wal(self) -> None:
        self.db.kill()
        with self.db.standby() as promote:
            self.db.start()
            self.settle()
            promote()

    def recreate_topic(self) -> None:
        for kind in ("source", "sink"):
            self.stage.worker.stop_connector(f"{self.table}-{kind}")
        self.stage.cluster.tool("topics", "--delete", "--topic", self.topic)
        self.stage.produce(self.topic, [])
        for kind in ("source", "sink"):
            self.stage.worker.call("PUT", connector_path(f"{self.table}-{kind}", "/resume"))

    def settle(self) -> None:
        """Returns when the copy has a change that follows all others."""
        self.mark += 1
        self.db.sql(f"""INSERT INTO {self.table} (id, mark) VALUES ({LAST_ROW}, {self.mark})
            ON CONFLICT (id) DO UPDATE SET mark = excluded.mark""")

        def has_arrived() -> bool:
            if not self.db.sql(f"SELECT id FROM {self.table}_copy WHERE mark = {self.mark}"):
                raise NotYet(self.traces())
            return True

        until(f"the copy of {self.table} catches up", has_arrived)

    def traces(self) -> list[str]:
        statuses = [self.stage.worker.status(f"{self.table}-{kind}") for kind in ("source", "sink")]
        return [task.get("trace", "") for status in statuses for task in status["tasks"]]

    def has_lost_data(self) -> bool:
        return any(loss in trace and "Automatic restart" not in trace for trace in self.traces() for loss in LOSSES)

    def compare(self) -> None:
        query = "SELECT id, hstore_to_json(hstore(t)) AS cells FROM {} t"
        source, copy = ({row["id"]: row["cells"] for row in self.db.rows(query.format(it))} for it in (self.table, f"{self.table}_copy"))
        warnings = "\n".join(line for line in self.stage.worker.log().splitlines() if " WARN " in line)
        unexplained = [f"row {row} is missing" for row in source.keys() - copy.keys()]
        truncated = self.truncated_rows if f"public.{self.table} was truncated" in warnings else set()
        unexplained += [f"row {row} remains" for row in copy.keys() - source.keys() - truncated]
        for row in source.keys() & copy.keys():
            for name in source[row].keys() | copy[row].keys():
                values = source[row].get(name), copy[row].get(name)
                if values[0] != values[1] and not (name.startswith(self.table) and name in warnings):
                    unexplained.append(f"{name} {self.columns.get(name, ('',))[0]} of row {row}: {values}")
        if unexplained:
            raise Failure(f"{self.table}: {unexplained}")


def check_seeds(stage: Stage, default: str) -> None:
    stage.db.sql(TYPES)
    for seed in range(*map(int, os.environ.get("KLAMM_SEEDS", default).split(".."))):
        Copy(stage, seed).run()


def seeded_copies(stage: Stage) -> None:
    check_seeds(stage, "0..2")


def many_seeded_copies(stage: Stage) -> None:
    check_seeds(stage, "2..22")
    if "KLAMM_SEEDS" not in os.environ:
        first = randrange(100, 10**6)
        print(f"fresh seeds {first}..{first + 3}", flush=True)
        check_seeds(stage, f"{first}..{first + 3}")


CHECKS = [seeded_copies]
LONG_CHECKS = [many_seeded_copies]
