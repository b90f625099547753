"""The publication while `publication.autocreate.mode` is unset: the application's writes, new tables and partitions."""

from concurrent.futures import ThreadPoolExecutor

from capture import NO_SCHEMAS, Capture, event, run_case
from incremental import rows
from pipeline import Servers, expect
from waiting import until

FAST = {"klamm.wal.check.interval.ms": 100}


def check(servers: Servers) -> None:
    cases = [keyless_neighbors, listed_keyless_table, foreign_publication, offset_of_another_mode]
    cases += [keyed_partitions, keyless_partitions, children, truncated_partitions, migration_at_start]
    cases += [former_partitions, excluded_partitions, publication_of_inserts, curated_publication]
    with servers.worker("publishing", False, NO_SCHEMAS) as worker, ThreadPoolExecutor(4) as pool:
        worker.wait_until_healthy()
        list(pool.map(lambda case: run_case(servers, worker, case), cases))


def published(capture: Capture) -> list[str]:
    return capture.sql(f"SELECT tablename FROM pg_publication_tables WHERE pubname = '{capture.name}' ORDER BY 1").split()


def keyless_neighbors(capture: Capture) -> None:
    """All tables are captured, but none is listed."""
    capture.sql("CREATE TABLE early (n int); INSERT INTO early VALUES (1)")
    capture.start(FAST | {"incremental.snapshot.chunk.size": 3})
    capture.sql("BEGIN; CREATE TABLE late AS SELECT generate_series(1, 10) AS n; CREATE TABLE keyed (LIKE t INCLUDING ALL); COMMIT")
    capture.sql("INSERT INTO keyed VALUES (1)")
    capture.records(1, "public.keyed")
    capture.sql("UPDATE early SET n = 2; DELETE FROM late WHERE n = 10")
    expect("the tables", published(capture), ["keyed", "t"])
    capture.expect_log('ALTER TABLE "public"."late" REPLICA IDENTITY FULL')
    capture.sql("ALTER TABLE late REPLICA IDENTITY FULL")
    expect("the rows", [row["n"] for row in rows(capture, "late", 9)], list(range(1, 10)))


def listed_keyless_table(capture: Capture) -> None:
    capture.sql("CREATE TABLE log (n int); INSERT INTO log VALUES (1)")
    capture.put({"table.include.list": "public.log"})
    capture.expect_failure('ALTER TABLE "public"."log" REPLICA IDENTITY FULL')
    expect("slots", capture.slot("count(*)"), "0")
    capture.sql("UPDATE log SET n = 2; ALTER TABLE log REPLICA IDENTITY FULL")
    capture.restart()
    expect("the rows", rows(capture, "log", 1), [{"n": 2}])


def foreign_publication(capture: Capture) -> None:
    """A table that the administrator adds after the task's failure gets its snapshot."""
    capture.sql(f"""CREATE USER guest REPLICATION PASSWORD 'guest-password'; GRANT SELECT ON t TO guest;
        CREATE TABLE private (id int PRIMARY KEY); CREATE PUBLICATION {capture.name} FOR TABLE t""")
    capture.start(FAST | {"database.user": "guest", "database.password": "guest-password", "table.include.list": "public.(t|more)"})
    capture.sql("CREATE TABLE more (id int PRIMARY KEY); INSERT INTO more VALUES (1)")
    for statement in (f'ALTER PUBLICATION "{capture.name}" ADD TABLE ONLY "public"."more"', 'GRANT SELECT ON "public"."more" TO "guest"'):
        capture.expect_failure(statement)
        capture.sql(statement)
        capture.restart()
    expect("the rows", rows(capture, "more", 1), [{"id": 1}])


def offset_of_another_mode(capture: Capture) -> None:
    """Such an offset, like Debezium's, does not tell which tables were published."""
    capture.sql(f"CREATE PUBLICATION {capture.name} FOR TABLE t")
    capture.start(FAST | {"publication.autocreate.mode": "disabled", "table.include.list": "public.(t|more)"})
    capture.stop()
    capture.sql("CREATE TABLE more (id int); INSERT INTO more VALUES (1)")
    del capture.config["publication.autocreate.mode"]
    capture.put()
    capture.resume()
    capture.expect_failure('ALTER TABLE "public"."more" REPLICA IDENTITY FULL')
    capture.stop()
    capture.sql(f"ALTER TABLE more ADD PRIMARY KEY (id); ALTER PUBLICATION {capture.name} ADD TABLE more")
    capture.resume()
    expect("the rows", rows(capture, "more", 1), [{"id": 1}])
    capture.sql("INSERT INTO t VALUES (2)")
    capture.expect_events("r1 c2")


def keyed_partitions(capture: Capture) -> None:
    """The new partition has its columns in another order."""
    capture.sql("""CREATE TABLE parts (id int PRIMARY KEY, v text) PARTITION BY RANGE (id);
        CREATE TABLE low PARTITION OF parts FOR VALUES FROM (0) TO (10); INSERT INTO parts VALUES (1, 'a')""")
    capture.start({"table.include.list": "public.parts"})
    capture.sql("""CREATE TABLE high (v text, id int NOT NULL); ALTER TABLE parts ATTACH PARTITION high DEFAULT;
        UPDATE parts SET id = 11""")
    records = capture.records(4, "public.parts")
    expect("the events", list(map(event, records)), ["r1", "d1", "-1", "c11"])
    expect("the row", list(records[3]["value"]["after"].items()), [("id", 11), ("v", "a")])
    capture.put(FAST)
    capture.sql("CREATE TABLE loaded (LIKE parts INCLUDING ALL); INSERT INTO loaded VALUES (20, 'b')")
    capture.sql("ALTER TABLE parts ATTACH PARTITION loaded FOR VALUES FROM (20) TO (30)")
    capture.wait("the attached row is sent", lambda: "r20" in map(event, capture.topics[f"{capture.name}.public.parts"]))


def migration_at_start(capture: Capture) -> None:
    """The migration locks the tables in another order than the publication and the snapshot."""
    capture.sql("CREATE TABLE u (id int PRIMARY KEY)")
    migration = "BEGIN; ALTER TABLE u ADD x int; SELECT pg_sleep(4); ALTER TABLE t ADD x int; COMMIT"
    for keys in ({}, {"snapshot.mode": "initial_only", "topic.prefix": f"{capture.name}.once"}):
        with ThreadPoolExecutor(1) as pool:
            migrated = pool.submit(capture.sql, migration)
            until("the table is locked", lambda: capture.sql("SELECT 1 FROM pg_locks WHERE relation = 'u'::regclass AND mode = 'AccessExclusiveLock'"))
            capture.put(keys)
            migrated.result()
        capture.records(1, "once.public.t" if keys else "public.t")
        migration = migration.replace(" x ", " y ")


def keyless_partitions(capture: Capture) -> None:
    capture.sql("""CREATE TABLE parts (n int) PARTITION BY RANGE (n); ALTER TABLE parts REPLICA IDENTITY FULL;
        CREATE TABLE low PARTITION OF parts FOR VALUES FROM (0) TO (10); ALTER TABLE low REPLICA IDENTITY FULL;
        INSERT INTO parts VALUES (1)""")
    capture.start(FAST | {"table.include.list": "public.parts"})
    capture.sql("CREATE TABLE high PARTITION OF parts DEFAULT; INSERT INTO parts VALUES (11); UPDATE high SET n = 12")
    capture.expect_failure('ALTER TABLE "public"."high" REPLICA IDENTITY FULL')
    capture.put({"replica.identity.autoset.values": "public.parts:FULL"})
    capture.records(2, "public.parts")
    capture.sql("UPDATE high SET n = 13")
    expect("the rows", [row["n"] for row in rows(capture, "parts", 3)], [1, 12, 13])


def children(capture: Capture) -> None:
    capture.sql("CREATE TABLE child (own int, PRIMARY KEY (id)) INHERITS (t); INSERT INTO child VALUES (2)")
    capture.start({"table.include.list": "public.t"})
    capture.sql("UPDATE child SET v = 'new', own = 1")
    capture.expect_events("r1 r2 u2")
    expect("the row", rows(capture, "t", 3)[2], {"id": 2, "v": "new"})


def truncated_partitions(capture: Capture) -> None:
    capture.sql("""CREATE TABLE parts (id int PRIMARY KEY) PARTITION BY LIST (id);
        CREATE TABLE one PARTITION OF parts FOR VALUES IN (1); CREATE TABLE rest PARTITION OF parts DEFAULT""")
    capture.start({"table.include.list": "public.parts", "skipped.operations": "none"})
    capture.sql("TRUNCATE parts; INSERT INTO parts VALUES (1)")
    expect("the events", [record["value"]["op"] for record in capture.records(2, "public.parts")], ["t", "c"])
    capture.sql("TRUNCATE rest")
    capture.expect_failure("a part of table public.parts was truncated")


def generated_columns(capture: Capture) -> None:
    """On PostgreSQL 18, a replica identity must not contain a generated column that is not published."""
    capture.sql("""CREATE TABLE stored (n int, twice int GENERATED ALWAYS AS (2 * n) STORED); INSERT INTO stored VALUES (1);
        CREATE TABLE computed (n int, twice int GENERATED ALWAYS AS (2 * n) VIRTUAL); INSERT INTO computed VALUES (1);
        ALTER TABLE stored REPLICA IDENTITY FULL; ALTER TABLE computed REPLICA IDENTITY FULL""")
    capture.start()
    capture.sql("UPDATE stored SET n = 2; UPDATE computed SET n = 2")
    expect("the stored column", rows(capture, "stored", 2), [{"n": 1, "twice": 2}, {"n": 2, "twice": 4}])
    expect("the virtual column", rows(capture, "computed", 1), [{"n": 1}])
    capture.expect_log("the virtual column twice allows no other identity")


THREE_PARTS = "CREATE TABLE parts (id int PRIMARY KEY) PARTITION BY LIST (id);" + "".join(
    f"CREATE TABLE part{it} PARTITION OF parts FOR VALUES IN ({it}, 1{it});" for it in (1, 2, 3)
)


def former_partitions(capture: Capture) -> None:
    """The task reads the changes only after their partitions are gone."""
    capture.sql(f"{THREE_PARTS} INSERT INTO parts VALUES (13)")
    capture.start({"table.include.list": "public.parts"})
    until("the tables are stored", lambda: len(capture.worker.offsets(capture.name)) == 2)
    capture.stop()
    capture.sql("INSERT INTO parts VALUES (1), (2)")
    capture.sql("ALTER TABLE parts DETACH PARTITION part1; DROP TABLE part2")
    capture.sql("INSERT INTO part1 VALUES (11); INSERT INTO parts VALUES (3)")
    capture.resume()
    expect("the events", list(map(event, capture.records(4, "public.parts"))), ["r13", "c1", "c2", "c3"])


def excluded_partitions(capture: Capture) -> None:
    capture.sql(f"{THREE_PARTS} CREATE TABLE kid (PRIMARY KEY (id)) INHERITS (t); INSERT INTO parts VALUES (1); INSERT INTO kid VALUES (5)")
    capture.start({"table.exclude.list": "public.part1,public.kid"})
    capture.sql("INSERT INTO parts VALUES (11); INSERT INTO kid VALUES (6); INSERT INTO parts VALUES (2); INSERT INTO t VALUES (2)")
    capture.expect_events("r1 c2")
    capture.records(1, "public.part2")
    expect("the topic of the root", f"{capture.name}.public.parts" in capture.topics, False)


def publication_of_inserts(capture: Capture) -> None:
    capture.sql(f"CREATE PUBLICATION {capture.name} WITH (publish = 'insert')")
    capture.put()
    capture.expect_failure("does not publish update")
    capture.start({"publication.name": "own"})


def curated_publication(capture: Capture) -> None:
    """Without an include list, the task adds nothing to an administrator's publication."""
    capture.sql(f"CREATE TABLE passwords (id int PRIMARY KEY); CREATE PUBLICATION {capture.name} FOR TABLE t")
    capture.start(FAST)
    capture.expect_log("table public.passwords is not in publication")
    expect("the tables", published(capture), ["t"])
