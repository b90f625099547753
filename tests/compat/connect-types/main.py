"""All built-in types in a copy from PostgreSQL to PostgreSQL: main.py KLAMM SCRATCH [installed | recent] [FORMAT]...

The connectors are those of examples/cdc. Each value is sent by a snapshot, an insert, an update of another column, and a change of the
key. After each step, its copy must be equal. A task may stop only at the tables in `STOPS`, with an error that names a column and a
remedy, which is then followed. `installed` is the machine's PostgreSQL, and `recent` is version 18 or later from micromamba.
"""

import json
import os
import re
import sys
from dataclasses import dataclass, field
from pathlib import Path

from connect_worker import FORMATS, JSON_CONVERTER, Worker
from postgres import Postgres, install_recent
from registry import Node, Registry
from samples import DEFINITIONS, RECENT, UNUSUAL
from tables import FUNCTIONS, Table, differences, generate
from waiting import Failure, NotYet, until

EXAMPLE = Path(__file__).resolve().parents[3] / "examples/cdc"
SERVERS = ("installed", "recent")
SECONDS_MAX = 900
STEPS = {
    "snapshot": "",
    "insert": "CREATE TEMP TABLE rows_@ AS TABLE @; UPDATE rows_@ SET id = id + 100; INSERT INTO @ TABLE rows_@",
    "update": "UPDATE @ SET n = 1 WHERE id < 100",
    "change of the key": "UPDATE @ SET id = id + 200 WHERE id < 100",
}
# The sink stops if a column that it has created cannot hold a value.
SINK_STOPS = {"varbit(1) ''", r"""json '"\u0000"'""", r"""json '"\ud800"'""", "json '1e999999'"}
SINK_STOPS |= {"arrays of unusual values", "ordinary values after unusual ones"}
# The source stops if the registry refuses the schema in which a field has become a string.
REGISTRY_STOPS = {f"{kind} '{it}'" for kind in ("numeric", "timestamp", "interval") for it in UNUSUAL[kind] + RECENT.get(kind, [])}
REGISTRY_STOPS |= {"arrays with other bounds", "arrays with two dimensions"}
# The labels of the tables at which a task stops, for each format.
STOPS = {
    "JSON": SINK_STOPS,
    "Avro": SINK_STOPS | REGISTRY_STOPS,
    "Protobuf": SINK_STOPS | REGISTRY_STOPS | {"numeric(12,3) 'NaN'", "amount 'NaN'", "arrays with a null"},
    "JSON Schema": SINK_STOPS | REGISTRY_STOPS,
}


@dataclass
class Pipeline:
    """A source, and a sink for each schema of the database `copy`. A table is left out after an error without a remedy."""

    name: str
    db: Postgres
    worker: Worker
    registry: Registry
    tables: dict[str, Table]
    schemas: list[str]
    stops: set[str] = field(default_factory=set)
    faults: set[str] = field(default_factory=set)
    subjects: set[str] = field(default_factory=set)
    traces: set[str] = field(default_factory=set)

    def configs(self) -> dict[str, dict[str, object]]:
        source, sink = (json.loads((EXAMPLE / f"{it}.json").read_text())["config"] for it in ("source", "sink"))
        # The worker has the converters.
        del source["value.converter"], sink["value.converter"]
        source |= self.db.source_config() | dict.fromkeys(("topic.prefix", "slot.name", "publication.name"), self.name)
        source["table.include.list"] = ",".join(f"public.{it}" for it in self.tables)
        sink |= self.db.sink_config() | {"connection.url": self.db.jdbc_url("copy")}
        sink["topics"] = ",".join(f"{self.name}.public.{it}" for it in self.tables)
        sink |= {"transforms": "unwrap,route", "transforms.route.type": "org.apache.kafka.connect.transforms.RegexRouter"}
        sink |= {"transforms.route.regex": r".*\.(.*)", "transforms.route.replacement": "$1"}
        return {self.name: source} | {f"{self.name}-{it}": sink | {"table.name.format": f"{it}.${{topic}}"} for it in self.schemas}

    def run(self) -> int:
        """Returns the number of values that were compared."""
        self.db.sql(";".join(f"{table.definition(name)}; {table.content(name)}" for name, table in self.tables.items()))
        if "declared" in self.schemas:
            self.db.sql(";".join(table.definition(f"declared.{name}", True) for name, table in self.tables.items()), "copy")
        source, *sinks = self.configs().items()
        self.worker.put(*source)
        # A sink that starts before its topics exist rebalances for each of them.
        until(f"{self.name} ends its snapshot", self.is_streaming, SECONDS_MAX, 0.5)
        for sink in sinks:
            self.worker.put(*sink)
        total, reported = 0, set()
        for step, statement in STEPS.items():
            self.db.sql(";".join(statement.replace("@", name) for name in self.tables))
            until(f"the {step} of {self.name} arrives", self.has_arrived, SECONDS_MAX, 1)
            # The remedy ends with restoring the compatibility level.
            while self.subjects:
                self.registry.request("DELETE", f"/config/{self.subjects.pop()}")
            for schema in self.schemas:
                count, changed = differences(self.db, schema, self.tables)
                total += count
                self.faults |= {f"{it} ({schema} table, {step})" for it in changed - reported}
                reported |= changed
        for connector in self.configs():
            self.worker.delete(connector)
        return total

    def is_streaming(self) -> bool:
        if trace := self.trace(self.name):
            self.follow(self.name, trace)
        return any("lsn" in it["offset"] and "snapshot" not in it["offset"] for it in self.worker.offsets(self.name))

    def keys(self, database: str, schema: str) -> list[str]:
        return self.db.sql(";".join(f"SELECT '{it}', keys_of('{schema}.{it}')" for it in self.tables), database).splitlines()

    def has_arrived(self) -> bool:
        for connector in self.configs():
            if trace := self.trace(connector):
                self.follow(connector, trace)
                return False
        originals = set(self.keys("postgres", "public"))
        for schema in self.schemas:
            if missing := originals.difference(self.keys("copy", schema)):
                raise NotYet(f"{schema}: {sorted(it.partition('|')[0] for it in missing)}")
        return True

    def trace(self, connector: str) -> str:
        return "".join(task.get("trace", "") for task in self.worker.status(connector)["tasks"])

    def follow(self, connector: str, trace: str) -> None:
        if not (found := re.search(r"\bt\d{3}\b", trace)):
            raise Failure(f"{connector}: the error names no table: {trace}")
        label = self.tables[found[0]].label
        self.stops.add(label)
        subject, statement = re.search(r"consumers of (\S+) can handle", trace), re.search("run `(ALTER[^`]+)`", trace)
        if not re.search(r"\bv\d+\b", trace):
            self.faults.add(f"{label}: the error of {connector} names no column: {trace:.600}")
        if trace in self.traces or not (subject or statement):
            # The runs in those formats show that this remedy works.
            if "Avro and JSON Schema can hold it" not in trace:
                self.faults.add(f"{label}: the error of {connector} has no remedy that works: {trace:.600}")
            del self.tables[found[0]]
            for name, config in self.configs().items():
                self.worker.put(name, config)
        else:
            if subject:
                self.registry.request("PUT", f"/config/{subject[1]}", {"compatibility": "NONE"})
                self.subjects.add(subject[1])
            else:
                self.db.sql(statement[1], "copy")
            self.worker.call("POST", f"/connectors/{connector}/tasks/0/restart")
        self.traces.add(trace)
        until(f"{connector} restarts", lambda: self.trace(connector) != trace, poll_seconds=0.05)


def check(node: Node, registry: Registry, server: str, name: str) -> list[str]:
    """Returns the faults of one server in one format."""
    prefix = f"{server}_{name.lower().replace(' ', '')}"
    keys = {"": f"io.confluent.connect.{FORMATS[name]}", ".schema.registry.url": registry.url} if FORMATS[name] else {"": JSON_CONVERTER}
    properties = {f"{part}.converter{key}": value for part in ("key", "value") for key, value in keys.items()}
    properties |= {"bootstrap.servers": node.addresses("PLAINTEXT"), "klamm.auto.restart.enable": "false"}
    with Postgres(node.scratch, prefix) as db, Worker(node.klamm, node.scratch, prefix, properties, standalone=[]) as worker:
        db.sql(f"{DEFINITIONS}; {FUNCTIONS}")
        db.sql("CREATE DATABASE copy TEMPLATE postgres")
        db.sql("CREATE SCHEMA created; CREATE SCHEMA declared", "copy")
        worker.wait_until_healthy()
        # The sink creates the tables of the first schema. Those of the second have the original types.
        schemas = ["created"] if FORMATS[name] else ["created", "declared"]
        count, faults = 0, []
        # A source repeats its snapshot after a stop, so the unusual values have a pipeline of their own.
        for number, group in enumerate(generate(db)):
            tables = {f"t{number * 500 + index:03}": table for index, table in enumerate(group)}
            pipeline = Pipeline(f"{prefix}_{number}", db, worker, registry, tables, schemas)
            count += pipeline.run()
            faults += sorted(pipeline.faults)
            expected = STOPS[name] & {it.label for it in group}
            faults += [f"{it}: a task stops" for it in sorted(pipeline.stops - expected)]
            faults += [f"{it}: no task stops" for it in sorted(expected - pipeline.stops)]
        print(f"PostgreSQL {db.sql('SHOW server_version')}, {name}: {count} comparisons, {len(faults)} faults", flush=True)
    return [f"{server}, {name}: {it}" for it in faults]


def main(klamm: str, folder: str, *arguments: str) -> None:
    faults = []
    with Node(klamm, Path(folder), ["klamm"]) as node, Registry(node, "registry") as registry:
        for server in [it for it in SERVERS if it in arguments] or SERVERS:
            if server == "recent":
                os.environ["POSTGRES_BIN"] = str(install_recent())
            for name in [it for it in FORMATS if it in arguments] or FORMATS:
                faults += check(node, registry, server, name)
    if faults:
        raise Failure("\n".join(faults))


if __name__ == "__main__":
    try:
        main(*sys.argv[1:])
    except Failure as failure:
        sys.exit(str(failure))
