"""Data that the connectors drop is counted at the metrics endpoint."""

import re
from urllib.request import urlopen

from capture import NO_SCHEMAS, Capture, run_case, wait_for_text
from cluster import free_ports
from pipeline import Servers, expect

OUTBOX = """CREATE TABLE outbox (id int PRIMARY KEY, aggregatetype text DEFAULT 'order', aggregateid text, payload text);
    INSERT INTO outbox (id) VALUES (1)"""
ROUTER = {
    "table.include.list": "public.outbox",
    "transforms": "t",
    "transforms.t.type": "io.debezium.transforms.outbox.EventRouter",
    "transforms.t.route.topic.replacement": "outbox_updates.${routedByValue}",
    "transforms.t.table.fields.additional.placement": "absent:header",
}

# With this mode, an altered table gets a warning instead of a snapshot.
WARNINGS_ONLY = {"snapshot.mode": "no_data", "klamm.wal.check.interval.ms": 100}
# `@` stands for a prefix.
ALTERED_TABLES = """CREATE TYPE @mood AS ENUM ('sad'); CREATE DOMAIN @moods AS @mood[];
    CREATE TABLE @swap (id int PRIMARY KEY); CREATE TABLE @again (id int PRIMARY KEY); CREATE TABLE @moved (id int PRIMARY KEY);
    CREATE TABLE @log (LIKE t INCLUDING ALL); CREATE TABLE @base (LIKE t INCLUDING ALL); CREATE TABLE hidden.@late AS SELECT 1 AS id;
    CREATE TABLE @ints (id int PRIMARY KEY); CREATE TABLE @cols (id int PRIMARY KEY, v text, a int, b int, m @moods);
    CREATE TABLE @parts (id int PRIMARY KEY, v text DEFAULT '') PARTITION BY LIST (id);
    CREATE TABLE hidden.@one PARTITION OF @parts FOR VALUES IN (1); CREATE TABLE @calm (LIKE @parts INCLUDING ALL) PARTITION BY LIST (id)"""
ALTERATIONS = """CREATE TABLE @plain (LIKE t INCLUDING ALL); INSERT INTO @plain VALUES (1); ALTER TABLE @plain OWNER TO new_owner;
    CREATE TABLE @born PARTITION OF @calm FOR VALUES IN (1); TRUNCATE @born; INSERT INTO @calm VALUES (1);
    CREATE TABLE @empty (LIKE @calm); ALTER TABLE @calm ATTACH PARTITION @empty FOR VALUES IN (2);
    CREATE TABLE hidden.@swap AS SELECT 1 AS id; DROP TABLE @swap; ALTER TABLE hidden.@swap SET SCHEMA public;
    ALTER TABLE hidden.@late SET SCHEMA public; ALTER TABLE @moved SET SCHEMA hidden;
    ALTER TABLE @again RENAME TO away; ALTER TABLE away RENAME TO @again;
    ALTER TABLE @log SET UNLOGGED; INSERT INTO @log VALUES (1); ALTER TABLE @log SET LOGGED;
    ALTER TABLE @ints SET UNLOGGED; INSERT INTO @ints VALUES (1); ALTER TABLE @ints SET LOGGED;
    CREATE TABLE hidden.@child AS TABLE t; ALTER TABLE hidden.@child ALTER id SET NOT NULL, INHERIT @base;
    CREATE TABLE hidden.@two (LIKE @parts); INSERT INTO hidden.@two VALUES (2);
    ALTER TABLE @parts ATTACH PARTITION hidden.@two FOR VALUES IN (2); DROP TABLE hidden.@one;
    ALTER TABLE @cols DROP v, ADD v text, ADD n int DEFAULT 1; ALTER TYPE @mood RENAME VALUE 'sad' TO 'glad';
    ALTER TABLE @cols RENAME a TO c; ALTER TABLE @cols RENAME b TO a; ALTER TABLE @cols RENAME c TO b"""
LOST_ROWS = ("log was rewritten", "ints was rewritten", "base has gained", "parts has gained", "parts has lost")
TABLE_WARNINGS = ("swap was replaced", "late was named", "moved was dropped", "again was renamed", *LOST_ROWS)
COLUMN_WARNINGS = ("cols.v was dropped", "cols.n was added", "cols.m has other enum", "cols.a was renamed", "cols.b was renamed")


def check(servers: Servers) -> None:
    address = f"127.0.0.1:{free_ports(1)}"

    def scrape() -> str:
        with urlopen(f"http://{address}/metrics") as response:
            return str(response.read().decode())

    def expect_count(capture: Capture, reason: str, count: int) -> None:
        labels = f'connector="{capture.name}",task="0",reason="{reason}"'
        wait_for_text(f"kafka_connect_task_error_metrics_drop_total{{{labels}}} {count}\n", scrape)

    def lost_values(capture: Capture) -> None:
        capture.sql("CREATE TABLE u (id int PRIMARY KEY, zoned timetz, amount numeric(4, 1))")
        capture.start({"event.converting.failure.handling.mode": "warn", "skipped.operations": "t"})
        expect("a count before any drop", "drop_total" in scrape(), False)
        capture.sql("INSERT INTO u VALUES (1, '12:00+02', 'NaN'), (2, '13:00+02', 1); TRUNCATE t")
        for reason, count in (("inexact-value", 2), ("unconvertible-value", 1), ("truncate", 1)):
            expect_count(capture, reason, count)

    def retyped_columns(capture: Capture) -> None:
        """No change follows, neither while the task runs nor after its restart."""
        capture.sql("ALTER TABLE t ADD price numeric(9, 4), ADD at timestamp")
        capture.start(WARNINGS_ONLY)
        capture.sql("ALTER TABLE t DROP v, ADD n int, ALTER price TYPE numeric(9, 2)")
        expect_count(capture, "retyped-column", 1)
        capture.expect_log("the type of column public.t.price has changed")
        capture.stop()
        capture.sql("ALTER TABLE t ALTER at TYPE date")
        capture.resume()
        capture.expect_log("the type of column public.t.at has changed")

    def rewritten_columns(capture: Capture) -> None:
        """Any rewrite updates the catalog rows of `filled` and `bare`, which were added with a default."""

        def expect_rewrites(table: str, *columns: str) -> None:
            capture.expect_log(f"changed the values, run `klamm connectors snapshot {capture.name} public.{table}`")
            expect("the columns", set(re.findall(r"column public\.(\S+) was altered", capture.worker.log())), set(columns))

        capture.sql("""ALTER TABLE t ADD filled int DEFAULT 1, ADD bare int DEFAULT 2; ALTER TABLE t ALTER bare DROP DEFAULT;
            CREATE TABLE plain (id int PRIMARY KEY, code varchar(3)); CREATE TABLE wide (LIKE plain INCLUDING ALL);
            CREATE TABLE parts (id int PRIMARY KEY, n int) PARTITION BY LIST (id); CREATE TABLE part PARTITION OF parts DEFAULT""")
        keys = {"table.exclude.list": "public.part", "publish.via.partition.root": "true", "skipped.operations": "t"}
        capture.start(keys | WARNINGS_ONLY)
        capture.sql("VACUUM FULL t; ALTER TABLE wide ALTER code TYPE text; ALTER TABLE parts ALTER n TYPE int USING n + 1")
        expect_rewrites("parts", "parts.n")
        expect_count(capture, "retyped-column", 1)
        capture.stop()
        capture.sql("CLUSTER part USING part_pkey; TRUNCATE parts; ALTER TABLE plain ALTER id TYPE bigint USING id + 1")
        capture.resume()
        expect_rewrites("plain", "parts.n", "plain.id")

    def unstreamed_ddl(capture: Capture) -> None:
        """The same statements while the task runs, and while it is stopped."""

        def expect_warnings(prefix: str) -> None:
            for text in TABLE_WARNINGS + COLUMN_WARNINGS:
                capture.expect_log(f"public.{prefix}{text}")

        capture.sql("CREATE SCHEMA hidden; CREATE ROLE new_owner")
        capture.sql(";".join(ALTERED_TABLES.replace("@", prefix) for prefix in ("run_", "stop_")))
        keys = {"schema.include.list": "public", "publish.via.partition.root": "true", "publication.autocreate.mode": "all_tables"}
        capture.start(keys | WARNINGS_ONLY | {"skipped.operations": "t"})
        capture.sql(f"BEGIN; {ALTERATIONS.replace('@', 'run_')}; COMMIT")
        expect_warnings("run_")
        expect_count(capture, "altered-table", len(TABLE_WARNINGS))
        expect_count(capture, "altered-column", len(COLUMN_WARNINGS))
        capture.stop()
        capture.sql(ALTERATIONS.replace("@", "stop_"))
        capture.sql("BEGIN; DROP TABLE run_plain, stop_plain; ROLLBACK")
        capture.resume()
        expect_warnings("stop_")
        expect("false warnings", re.findall(r"_(?:plain|calm|born|empty) .*streams no rows", capture.worker.log()), [])

    def locked_tables(capture: Capture) -> None:
        """The check reads the rows of a truncated table that has no TOAST table."""
        capture.sql("CREATE TABLE busy (id int PRIMARY KEY); CREATE TABLE gone (id int PRIMARY KEY)")
        # PostgreSQL 18 locks the tables of a publication to list them.
        capture.sql(f"CREATE PUBLICATION {capture.name} FOR TABLE t, gone")
        capture.start({"publication.autocreate.mode": "disabled", "klamm.wal.check.interval.ms": 100})
        capture.stop()
        capture.sql("TRUNCATE busy; DROP TABLE gone; INSERT INTO t VALUES (2)")
        with capture.transaction("LOCK busy"):
            capture.resume()
            capture.expect_events("r1 c2")
            capture.expect_log("the check for DDL is postponed")
        capture.expect_log("table public.gone was dropped")

    def unpublished_tables(capture: Capture) -> None:
        capture.start({"publication.autocreate.mode": "filtered", "klamm.wal.check.interval.ms": 100})
        capture.sql("CREATE TABLE early (id int PRIMARY KEY)")
        capture.expect_log("the new table public.early is not in publication")
        expect_count(capture, "unread-table", 1)
        capture.sql(f"BEGIN; ALTER PUBLICATION {capture.name} DROP TABLE t; ALTER PUBLICATION {capture.name} ADD TABLE t; COMMIT")
        capture.expect_log("table public.t was removed from the publication")
        capture.stop()
        capture.sql("CREATE TABLE late (id int PRIMARY KEY); INSERT INTO late VALUES (1)")
        capture.resume()
        capture.expect_log(f"existing rows, run `klamm connectors snapshot {capture.name} public.late`")

    def unidentified_key(capture: Capture) -> None:
        capture.start({"message.key.columns": "public.t:v"})
        capture.sql("UPDATE t SET v = 'new'")
        expect_count(capture, "unidentified-key", 1)

    def incomplete_streams(capture: Capture) -> None:
        capture.sql(f"""CREATE TABLE other (id int PRIMARY KEY);
            CREATE PUBLICATION {capture.name} FOR TABLE other WITH (publish = 'insert, update')""")
        capture.start({"publication.autocreate.mode": "disabled", "skipped.operations": "t"})
        for reason in ("unread-table", "unpublished-operation"):
            expect_count(capture, reason, 1)

    def outbox_updates(capture: Capture) -> None:
        capture.sql(OUTBOX)
        capture.put(ROUTER)
        capture.expect_failure("the outbox table has no column absent")
        keys = {"table.fields.additional.error.on.missing": "false", "table.op.invalid.behavior": "error"}
        capture.start({f"transforms.t.{key}": value for key, value in keys.items()})
        capture.records(1, "order")
        capture.sql("UPDATE outbox SET payload = 'first'")
        expect_count(capture, "outbox-update", 1)
        capture.stop()
        capture.put({"transforms.t.table.op.invalid.behavior": "fatal"})
        capture.resume()
        capture.sql("UPDATE outbox SET payload = 'second'")
        capture.expect_failure("an outbox event of topic outbox_updates.public.outbox was updated")

    with servers.worker("drops", False, NO_SCHEMAS | {"klamm.metrics.listener": address}) as worker:
        worker.wait_until_healthy()
        schema_cases = (retyped_columns, rewritten_columns, unstreamed_ddl, unpublished_tables, unidentified_key, incomplete_streams)
        for case in (lost_values, *schema_cases, locked_tables, outbox_updates):
            run_case(servers, worker, case)
