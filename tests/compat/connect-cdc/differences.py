"""Tables whose records deliberately differ from Debezium's: partitions, children, filters and large values."""

from concurrent.futures import ThreadPoolExecutor

from capture import NO_SCHEMAS, Capture, event, run_case
from pipeline import Servers, expect
from waiting import until

FAMILIES = """
    CREATE TABLE root (id int PRIMARY KEY) PARTITION BY RANGE (id);
    CREATE TABLE low PARTITION OF root FOR VALUES FROM (0) TO (10);
    CREATE TABLE middle PARTITION OF root DEFAULT PARTITION BY RANGE (id);
    CREATE TABLE high PARTITION OF middle DEFAULT;
    CREATE TABLE child (PRIMARY KEY (id)) INHERITS (t);
    INSERT INTO root VALUES (2), (12);
    INSERT INTO child VALUES (3);"""


def check(servers: Servers) -> None:
    with servers.worker("tables", False) as worker:
        run_case(servers, worker, unchanged_values)
    with servers.worker("snapshots", False, NO_SCHEMAS) as worker:
        for case in (by_partition, by_root, excluded_members, uncaptured_root, filters):
            run_case(servers, worker, case)


def check_losses(servers: Servers) -> None:
    cases = [savepoints, rebuilt_table, oversized_row, changes_that_a_copy_misses]
    with servers.worker("losses", False, NO_SCHEMAS) as worker, ThreadPoolExecutor(len(cases)) as pool:
        worker.wait_until_healthy()
        list(pool.map(lambda case: run_case(servers, worker, case), cases))


def by_partition(capture: Capture) -> None:
    capture.sql(FAMILIES)
    capture.start()
    capture.sql("INSERT INTO root VALUES (4)")
    expect_tables(capture, t="r1", child="r3", low="r2 c4", high="r12")


def by_root(capture: Capture) -> None:
    capture.sql(f"{FAMILIES} CREATE PUBLICATION by_root FOR ALL TABLES WITH (publish_via_partition_root)")
    capture.start()
    capture.sql("INSERT INTO root VALUES (4)")
    expect_tables(capture, t="r1", child="r3", root="r2 r12 c4")


def excluded_members(capture: Capture) -> None:
    capture.sql(FAMILIES)
    capture.start({"table.include.list": "public.(t|root|low)", "snapshot.mode": "initial_only"})
    expect_tables(capture, t="r1 r3", low="r2", root="r12")


def uncaptured_root(capture: Capture) -> None:
    capture.sql(FAMILIES)
    capture.start({"table.include.list": "public.low", "publish.via.partition.root": "true", "publication.autocreate.mode": "all_tables"})
    capture.expect_log("changes of table public.low are not streamed")
    expect_tables(capture, low="r2")


def filters(capture: Capture) -> None:
    capture.sql("""
        CREATE TABLE pairs (a int, b int, PRIMARY KEY (a, b));
        INSERT INTO t VALUES (2, 'secret');
        CREATE PUBLICATION filters FOR TABLE t (id) WHERE (id > 1 OR v = 'it''s'), pairs (a) WITH (publish = insert)""")
    capture.start()
    capture.sql("INSERT INTO t VALUES (0, 'secret'), (3, 'secret'); INSERT INTO pairs VALUES (1, 2)")
    expect("the rows", [record["value"]["after"] for record in capture.records(2)], [{"id": 2}, {"id": 3}])
    expect("a key with an unpublished column", capture.records(1, "public.pairs")[0]["key"], None)


def unchanged_values(capture: Capture) -> None:
    """The sink recognizes each placeholder, and keeps the value."""
    elements = {"bool": "t", "numeric": "1.5", "numeric(4, 1)": "1.5"}
    elements |= dict.fromkeys(("date", "time", "timestamp", "timestamptz"), "2020-01-02 03:04")
    values = {f"{kind}[]": f"array_fill('{text}'::{kind}, '{{300}}')" for kind, text in elements.items()}
    values |= dict.fromkeys(("numeric", "numeric(900)"), "repeat('7', 900)::numeric")
    for kind in values:
        capture.sql(f'ALTER TABLE t ADD "{kind}" {kind}; ALTER TABLE t ALTER "{kind}" SET STORAGE EXTERNAL')
    capture.sql("ALTER TABLE t SET (toast_tuple_target = 128); CREATE TABLE replica (LIKE t INCLUDING INDEXES)")
    sink = {"connection.url": capture.postgres.jdbc_url(capture.name), "topics": f"{capture.name}.public.t"}
    sink |= {"table.name.format": "replica", "insert.mode": "upsert", "pk.mode": "record_key"}
    sink |= {"transforms": "row", "transforms.row.type": "io.debezium.transforms.ExtractNewRecordState"}
    capture.start({"table.include.list": "public.t"})
    capture.worker.put("sink", capture.postgres.sink_config() | sink)
    capture.sql(f"INSERT INTO t VALUES (2, '', {', '.join(values.values())})")
    for times in ("adaptive", "connect"):
        capture.stop()
        capture.put({"time.precision.mode": times})
        capture.resume()
        # Only the second update can be completed from the table.
        capture.sql(f"BEGIN; UPDATE t SET v = 'first'; UPDATE t SET v = '{times}'; COMMIT")
        updated = f"SELECT count(*) FROM replica WHERE v = '{times}'"
        until("the updates arrive", lambda updated=updated: capture.sql(updated) == "2")
        expect("differing rows", capture.sql("TABLE replica EXCEPT TABLE t"), "")
    capture.worker.delete("sink")


def savepoints(capture: Capture) -> None:
    """Each message shares its LSN with the next change, and the server may send either first."""
    capture.start()
    step = "SAVEPOINT s; SELECT pg_logical_emit_message(true, 'p', 'm'); RELEASE s; SAVEPOINT s; INSERT INTO t VALUES ({0});"
    capture.sql(f"BEGIN; {''.join(map(step.format, range(2, 22)))} COMMIT; INSERT INTO t VALUES (22)")
    capture.records(22)
    expect("the messages", len(capture.records(20, "message")), 20)


def rebuilt_table(capture: Capture) -> None:
    capture.sql("ALTER TABLE t REPLICA IDENTITY FULL")
    capture.start({"table.include.list": "public.t"})
    capture.stop()
    capture.sql("DELETE FROM t; CREATE TABLE u (LIKE t INCLUDING ALL); DROP TABLE t; ALTER TABLE u RENAME TO t")
    capture.resume()
    expect("the key of the delete", capture.records(2)[1]["key"], {"id": 1})


def oversized_row(capture: Capture) -> None:
    capture.sql("INSERT INTO t VALUES (2, repeat('x', 2000000))")
    capture.put()
    capture.expect_failure("3 attempts have written the same records")
    capture.expect_failure('the record with key {"id":2}')
    capture.expect_events("r1 r1 r1")


def changes_that_a_copy_misses(capture: Capture) -> None:
    capture.sql("CREATE TABLE u (id int PRIMARY KEY, zoned timetz, bounded int[], bits varbit)")
    capture.start({"event.converting.failure.handling.mode": "warn", "skipped.operations": "t"})
    capture.sql("INSERT INTO u VALUES (1, '12:00+02', '[0:0]={1}', '01'); TRUNCATE t")
    capture.expect_log("public.t was truncated")
    for column in ("zoned", "bounded", "bits"):
        capture.expect_log(f"public.u.{column} has values whose")


def expect_tables(capture: Capture, **expected: str) -> None:
    for table, events in expected.items():
        capture.records(len(events.split()), f"public.{table}")
    actual = {topic.split(".")[-1]: " ".join(map(event, records)) for topic, records in capture.topics.items()}
    expect(capture.name, actual, expected)
