"""Everyday migrations in a copy from PostgreSQL to PostgreSQL: main.py KLAMM SCRATCH [record] [FORMAT]...

Each migration has a table, a source and a sink of its own, as in examples/cdc. It runs under writes, once while its source is
current and once while the source is stopped. A copy that differs needs the source's own snapshot, or a warning that names the column. A
connector that stops needs such an error. Their advice is followed, after which the tables must be equal.
`record` writes the outcomes to the manual.
"""

import json
import re
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from urllib.request import Request, urlopen

from cluster import Cluster, free_ports
from connect_worker import FORMATS, JSON_CONVERTER, Worker
from migrations import MIGRATIONS, TABLE, Migration
from postgres import Postgres
from process import Process
from waiting import Failure, NotYet, until

ROOT = Path(__file__).resolve().parents[3]
PAGE = ROOT / "docs/reference/connect-migrations.md"
# From the best to the worst.
OUTCOMES = EQUAL, SNAPSHOT, STOPS, OMITTED = "equal", "snapshot", "stops", "omitted"
SECONDS_MAX = 300
FUNCTIONS = """CREATE SCHEMA copy;
CREATE FUNCTION add_row(name text, id int) RETURNS void LANGUAGE plpgsql AS $$ DECLARE columns text; BEGIN
    SELECT string_agg(quote_ident(attname), ',') INTO columns FROM pg_attribute
    WHERE attrelid = name::regclass AND attnum > 1 AND NOT attisdropped AND attgenerated = '';
    EXECUTE format('INSERT INTO %I (id, %s) SELECT %s, %2$s FROM %1$I WHERE id = 2', name, columns, id);
END $$;
CREATE FUNCTION has_row(name text, id int) RETURNS bool LANGUAGE plpgsql AS $$ DECLARE found bool; BEGIN
    EXECUTE format('SELECT true FROM copy.%I WHERE id = %s', name, id) INTO found;
    RETURN found; EXCEPTION WHEN undefined_table THEN RETURN false;
END $$;
CREATE FUNCTION is_equal(name text) RETURNS bool LANGUAGE plpgsql AS $$ DECLARE columns text; equal bool; BEGIN
    SELECT string_agg(format('%I::text::%s::text', attname, format_type(atttypid, atttypmod)), ',') INTO columns
    FROM pg_attribute WHERE attrelid = name::regclass AND attnum > 0 AND NOT attisdropped;
    EXECUTE format('SELECT NOT EXISTS ((%1$s public.%2$I EXCEPT ALL %1$s copy.%2$I) UNION (%1$s copy.%2$I EXCEPT ALL %1$s public.%2$I))',
        'SELECT ' || columns || ' FROM', name) INTO equal;
    RETURN equal; EXCEPTION WHEN undefined_column OR invalid_text_representation THEN RETURN false;
END $$"""
LOAD = """DO $$ DECLARE name text; BEGIN LOOP FOR name IN SELECT tablename FROM pg_tables WHERE schemaname = 'public' LOOP
    EXECUTE format('UPDATE %I SET n = n + 1 WHERE id = 2', name); COMMIT; PERFORM pg_sleep(0.01);
END LOOP; END LOOP; END $$"""


@dataclass
class Run:
    """All migrations in one format."""

    klamm: str
    db: Postgres
    worker: Worker
    registry: str
    tables: dict[str, Migration]
    outcomes: dict[str, str]

    def start(self, converter: str | None) -> None:
        keys = {"": f"io.confluent.connect.{converter}", ".schema.registry.url": self.registry} if converter else {"": JSON_CONVERTER}
        if converter and converter.startswith("json"):
            keys[".object.additional.properties"] = "false"
        converters = {f"{part}.converter{key}": value for part in ("key", "value") for key, value in keys.items()}
        source, sink = (json.loads((ROOT / f"examples/cdc/{it}.json").read_text())["config"] for it in ("source", "sink"))
        self.db.sql(";".join([FUNCTIONS, *(TABLE.replace("@", name) for name in self.tables)]))
        for name in self.tables:
            own = {"topic.prefix": name, "slot.name": name, "publication.name": name, "table.include.list": f"public.{name}"}
            self.worker.put(name, source | self.db.source_config() | converters | own | {"klamm.wal.check.interval.ms": 5000})
            own = {"topics": f"{name}.public.{name}", "table.name.format": f"copy.{name}"}
            self.worker.put(f"{name}-sink", sink | self.db.sink_config() | converters | own)
        self.deliver(3)
        until("the snapshots are stored", lambda: all(self.worker.offsets(name) for name in self.tables))

    def migrate(self, is_behind: bool) -> None:
        for name in self.tables if is_behind else ():
            self.worker.stop_connector(name)
        with subprocess.Popen([*self.db.psql_command(), "-c", LOAD], stderr=subprocess.DEVNULL):
            try:
                self.for_each("SELECT add_row('@', 4)")
                for name, it in self.tables.items():
                    after = f"SELECT add_row('@', 5); UPDATE @ SET {it.update} WHERE id = 5; DELETE FROM @ WHERE id = 3"
                    self.db.sql(f"BEGIN; {it.statements}; COMMIT; {after}".replace("@", name))
            finally:
                self.db.sql("SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE query LIKE 'DO %'")
        self.for_each("SELECT add_row('@', 9)")
        for name in self.tables if is_behind else ():
            self.worker.call("PUT", f"/connectors/{name}/resume")
        self.deliver(9)

    def for_each(self, statement: str) -> None:
        self.db.sql(";".join(statement.replace("@", name) for name in self.tables))

    def without(self, condition: str) -> list[str]:
        names = ",".join(self.tables)
        return self.db.sql(f"SELECT name FROM unnest('{{{names}}}'::text[]) name WHERE {condition} IS NOT TRUE").split()

    def deliver(self, row: int) -> None:
        """Waits until every copy has a row, and follows the advice of the connectors that stop."""

        def has_arrived() -> bool:
            waiting = self.without(f"has_row(name, {row})")
            for name in waiting:
                self.follow_error(name, name)
                self.follow_error(name, f"{name}-sink")
            if waiting:
                raise NotYet(str(waiting))
            return True

        until(f"the copies have row {row}", has_arrived, SECONDS_MAX, 0.5)

    def follow_error(self, name: str, connector: str) -> None:
        trace = "".join(task.get("trace", "") for task in self.worker.status(connector)["tasks"])
        if not trace:
            return
        subject, statement = re.search(r"consumers of (\S+) can handle", trace), re.search("run `(ALTER[^`]+)`", trace)
        if not re.search(rf"\b{self.tables[name].column}\b", trace) or not (subject or statement):
            raise Failure(f"{self.tables[name].name}: the error lacks the column or a remedy: {trace}")
        if subject:
            headers = {"Content-Type": "application/json"}
            urlopen(Request(f"{self.registry}/config/{subject[1]}", b'{"compatibility": "NONE"}', headers, method="PUT")).close()
        elif statement:
            self.db.sql(statement[1])
        self.outcomes[name] = STOPS
        self.worker.call("POST", f"/connectors/{connector}/tasks/0/restart")
        until("the task restarts", lambda: trace not in str([it.get("trace") for it in self.worker.status(connector)["tasks"]]))

    def check_registered_schemas(self) -> None:
        """A migration of one statement leaves the table with two schemas, so a third would be invented."""
        for name in (it for it, migration in self.tables.items() if ";" not in migration.statements):
            with urlopen(f"{self.registry}/subjects/{name}.public.{name}-value/versions") as response:
                if len(versions := json.load(response)) > 2:
                    raise Failure(f"{self.tables[name].name}: the registry has the versions {versions}")

    def follow_warnings(self) -> None:
        for name in self.without("is_equal(name)"):
            subject = rf"{name}\.{self.tables[name].column}\b"
            automatic = rf"column public\.{subject} has new values, so its table gets a snapshot"
            pattern = rf"does not stream the generated column public\.{subject}|column public\.{subject}.*klamm connectors snapshot"
            pattern += f"|{automatic}"
            until(f"{self.tables[name].name} causes a warning", lambda it=pattern: re.search(it, self.worker.log()))
            if re.search(automatic, self.worker.log()):
                continue
            is_omitted = re.search(rf"generated column public\.{subject}", self.worker.log())
            self.outcomes[name] = max(self.outcomes[name], OMITTED if is_omitted else SNAPSHOT, key=OUTCOMES.index)
            command = [self.klamm, "connectors", "snapshot", "--url", self.worker.url, name, f"public.{name}"]
            subprocess.run(command, check=True, stdout=subprocess.DEVNULL)

        def are_equal() -> bool:
            if differing := [self.tables[it].name for it in self.without("is_equal(name)") if self.outcomes[it] != OMITTED]:
                raise NotYet(str(differing))
            return True

        until("the snapshots make the copies equal", are_equal, poll_seconds=0.5)


def outcomes_of(klamm: str, scratch: Path, bootstrap: str, registry: str, name: str) -> list[str]:
    """The worse outcome of each migration's two runs."""
    runs = []
    for is_behind in (False, True):
        prefix = f"{name.lower().replace(' ', '')}_{'behind' if is_behind else 'current'}"
        print(prefix, flush=True)
        tables = {f"{prefix}_{index:02}": it for index, it in enumerate(MIGRATIONS)}
        settings: dict[str, object] = {"max_replication_slots": 100, "max_wal_senders": 200, "max_connections": 400, "timezone": "UTC"}
        properties = {"bootstrap.servers": bootstrap, "key.converter": JSON_CONVERTER, "value.converter": JSON_CONVERTER}
        properties |= {"offset.flush.interval.ms": "1000", "klamm.auto.restart.enable": "false"}
        with Postgres(scratch, prefix, settings=settings) as db, Worker(klamm, scratch, prefix, properties, standalone=[]) as worker:
            worker.wait_until_healthy()
            run = Run(klamm, db, worker, registry, tables, dict.fromkeys(tables, EQUAL))
            run.start(FORMATS[name])
            run.migrate(is_behind)
            if FORMATS[name]:
                run.check_registered_schemas()
            run.follow_warnings()
            runs.append(run.outcomes.values())
    return [max(pair, key=OUTCOMES.index) for pair in zip(*runs, strict=True)]


def main(klamm: str, folder: str, *arguments: str) -> None:
    scratch, port = Path(folder), free_ports(1)
    names = [name for name in FORMATS if name in arguments] or list(FORMATS)
    with Cluster(klamm, scratch, 1, {"group.initial.rebalance.delay.ms": 0}) as cluster:
        command = [klamm, "schema-registry", "start", "--port", port, "--bootstrap-server", cluster.bootstrap]
        with Process(scratch, "registry", command):
            columns = [outcomes_of(klamm, scratch, cluster.bootstrap, f"http://127.0.0.1:{port}", name) for name in names]
    rows = [["migration", "tool", *names], ["---"] * (2 + len(names))]
    rows += [[it.name, it.tool, *outcomes] for it, *outcomes in zip(MIGRATIONS, *columns, strict=True)]
    table = "".join(f"| {' | '.join(row)} |\n" for row in rows)
    print(table)
    if len(names) == len(FORMATS):
        page = PAGE.read_text().partition("| migration |")[0] + table
        if "record" in arguments:
            PAGE.write_text(page)
        elif page != PAGE.read_text():
            raise Failure(f"{PAGE} has other outcomes; `record` updates it")


if __name__ == "__main__":
    try:
        main(*sys.argv[1:])
    except Failure as failure:
        sys.exit(str(failure))
