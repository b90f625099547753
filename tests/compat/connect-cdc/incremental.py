"""Incremental snapshots: signals, `klamm connectors snapshot`, odd tables, and the order of rows and changes."""

import json
import os
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from signal import SIGCONT, SIGSTOP
from typing import Any

from confluent_kafka import TopicPartition

from capture import NO_SCHEMAS, Capture, run_case
from measuring import resident_mib
from pipeline import Servers, expect
from waiting import until

SIGNALS = "CREATE TABLE signals (id text PRIMARY KEY DEFAULT gen_random_uuid(), type text NOT NULL, data text)"
KEYS = {"snapshot.mode": "no_data", "signal.data.collection": "public.signals", "incremental.snapshot.chunk.size": 3}


def check(servers: Servers) -> None:
    def command(capture: Capture) -> None:
        added_table(servers.klamm, capture)

    cases = [command, new_table, odd_tables, bad_signals, interruptions, hot_rows, large_ties, changed_key]
    with servers.worker("incremental", False, NO_SCHEMAS) as worker, ThreadPoolExecutor(len(cases) + 1) as pool:
        killed = pool.submit(uncommitted_signals, servers)
        worker.wait_until_healthy()
        list(pool.map(lambda case: run_case(servers, worker, case), cases))
        killed.result()
        for case in (asynchronous_commit, synchronous_replication):
            run_case(servers, worker, case)


def start(capture: Capture, tables: str, keys: dict[str, Any] | None = None) -> None:
    capture.sql(f"{SIGNALS}; {tables}")
    capture.start(KEYS | {"table.exclude.list": "public.signals"} | (keys or {}))


def signal(capture: Capture, kind: str, *tables: str, **data: object) -> None:
    text = json.dumps({"data-collections": tables} | {key.replace("_", "-"): value for key, value in data.items()})
    capture.sql(f"INSERT INTO signals (type, data) VALUES ('{kind}-snapshot', $json${text}$json$)")


def rows(capture: Capture, table: str, count: int) -> list[dict[str, Any]]:
    return [record["value"]["after"] for record in capture.records(count, f"public.{table}")]


def added_table(klamm: str, capture: Capture) -> None:
    def snapshot(*arguments: str) -> tuple[int, str]:
        command = [klamm, "connectors", "snapshot", "--url", capture.worker.url, capture.name, *arguments]
        done = subprocess.run(command, capture_output=True, text=True)
        return done.returncode, done.stdout if done.returncode == 0 else done.stderr

    capture.sql("CREATE TABLE more (id int PRIMARY KEY); INSERT INTO more VALUES (1), (2); CREATE TABLE keyless (a int)")
    capture.start({"table.include.list": "public.t", "publication.autocreate.mode": "filtered"})
    capture.put({"table.include.list": "public.t,public.more,public.keyless"})
    capture.expect_log(f"run `klamm connectors snapshot {capture.name} public.more`")
    for arguments, text in [((), "TABLE is missing"), (("more",), "no captured table"), (("public.keyless",), "no key")]:
        code, output = snapshot(*arguments)
        expect(output, (code, text in output), (1, True))
    expect("the command", snapshot("public.more"), (0, f"{capture.name}: snapshot requested\n"))
    capture.records(2, "public.more")
    # Neither a restart nor another signal repeats it.
    expect("the second command", snapshot("public.t")[0], 0)
    capture.expect_events("r1 r1")
    capture.worker.call("POST", f"/connectors/{capture.name}/tasks/0/restart")
    capture.sql("INSERT INTO more VALUES (3)")
    expect("the added table", rows(capture, "more", 3), [{"id": 1}, {"id": 2}, {"id": 3}])
    # An open transaction delays the snapshot until it is stopped.
    with capture.transaction("INSERT INTO t VALUES (2)"):
        snapshot("public.t")
        until("the request is stored", lambda: "incremental_snapshot_collections" in capture.offset())
        expect("the command to stop", snapshot("--stop", "public.t")[0], 0)
        until("the request is removed", lambda: "incremental_snapshot_collections" not in capture.offset())
    capture.sql("INSERT INTO t VALUES (3)")
    capture.expect_events("r1 r1 c2 c3")


def uncommitted_signals(servers: Servers) -> None:
    """Both kinds of request survive a kill before their snapshots have begun and before an offset has them."""
    properties = {"offset.flush.interval.ms": 3_600_000, "session.timeout.ms": 6000, "heartbeat.interval.ms": 1000}
    with servers.worker("killed", False, NO_SCHEMAS | properties) as worker, Capture(servers, worker, "killed") as capture:
        capture.sql(f"{SIGNALS}; CREATE TABLE other (id int PRIMARY KEY); INSERT INTO other VALUES (7)")
        capture.put(KEYS)
        capture.expect_log("streaming from replication slot")
        with capture.transaction("LOCK t IN ROW EXCLUSIVE MODE; DO $$ BEGIN PERFORM txid_current(); END $$"):
            command = [servers.klamm, "connectors", "snapshot", "--url", worker.url, capture.name, "public.t"]
            subprocess.run(command, check=True, capture_output=True)
            capture.expect_log("1 table(s) await")
            signal(capture, "execute", "public.other")
            capture.expect_log("2 table(s) await")
            expect("a stored request", "incremental_snapshot_collections" in str(worker.offsets(capture.name)), False)
            worker.kill()
            expect("a snapshot before the kill", "has read" in worker.log(), False)
        worker.start()
        capture.expect_events("r1")
        expect("the signalled table", rows(capture, "other", 1), [{"id": 7}])


def new_table(capture: Capture) -> None:
    """A signal publishes a table that was created after the start."""
    start(capture, "", {"publication.autocreate.mode": "filtered", "table.exclude.list": "public.t"})
    capture.sql("CREATE TABLE late (id int PRIMARY KEY); INSERT INTO late VALUES (1)")
    signal(capture, "execute", "public.late")
    capture.records(1, "public.late")
    capture.sql("INSERT INTO late VALUES (2)")
    expect("the new table", rows(capture, "late", 2), [{"id": 1}, {"id": 2}])


def odd_tables(capture: Capture) -> None:
    tables = r"""
        CREATE TABLE "Odd ""one"" " ("case" text, at timestamptz, secret text, PRIMARY KEY (at, "case"));
        INSERT INTO "Odd ""one"" " SELECT word, at::timestamptz, 's'
            FROM unnest(ARRAY['', 'it''s', '\', 'ü']) word, unnest('{-infinity,2026-01-01 00:00:00.000001}'::text[]) at;
        CREATE TABLE ties (day int, n int); INSERT INTO ties SELECT n / 5, n FROM generate_series(0, 11) n;
        CREATE TABLE parts (id int PRIMARY KEY) PARTITION BY RANGE (id);
        CREATE TABLE low PARTITION OF parts FOR VALUES FROM (0) TO (5); CREATE TABLE high PARTITION OF parts DEFAULT;
        INSERT INTO parts SELECT generate_series(1, 9);
        CREATE SCHEMA far; CREATE EXTENSION citext SCHEMA far;
        CREATE TABLE words (word far.citext PRIMARY KEY); INSERT INTO words SELECT unnest('{a,B,c,D,e,F}'::text[]);
        CREATE TABLE empty (id int PRIMARY KEY);
        CREATE TABLE large (id int PRIMARY KEY, v text); INSERT INTO large SELECT n, repeat('x', 900000) FROM generate_series(1, 25) n
    """
    start(capture, tables, {"column.exclude.list": ".*secret"})
    conditions = [{"data-collection": "public.parts", "filter": "id <> 2 -- a comment"}]
    signal(capture, "execute", "public.empty", "public.odd.*", '"public"."parts"', additional_conditions=conditions)
    signal(capture, "execute", "public.ties", "public.words", surrogate_key="day")
    expect("words", sorted(row["word"] for row in rows(capture, "words", 6)), list("BDFace"))
    expect("ties", sorted(row["n"] for row in rows(capture, "ties", 12)), list(range(12)))
    odd = rows(capture, "Odd__one__", 8)
    expect("odd keys", (len(odd), len({json.dumps(row) for row in odd}), "secret" in odd[0]), (8, 8, False))
    expect("partitions", [row["id"] for row in rows(capture, "low", 3) + rows(capture, "high", 5)], [1, *range(3, 10)])
    capture.put({"incremental.snapshot.chunk.size": 1024})
    signal(capture, "execute", "public.large")
    expect("large rows", [row["id"] for row in rows(capture, "large", 25)], list(range(1, 26)))


def large_ties(capture: Capture) -> None:
    """A chunk that is cut by its size ends neither between `1.0` and `1.00`, nor never."""
    create = "CREATE TABLE {0} AS SELECT {1} AS id, n, repeat('x', 900000) AS v FROM generate_series(1, {2}) n"
    tables = [create.format("scales", "round(n / 23, n)", 25), create.format("equal", 1, 160)]
    start(capture, ";".join(tables), {"incremental.snapshot.chunk.size": 1024})
    signal(capture, "execute", "public.scales", "public.equal", surrogate_key="id")
    capture.expect_log("too many rows have the same key")
    capture.expect_log("public.scales has read")
    expect("the count", "public.scales has read 25 row(s)" in capture.worker.log(), True)
    expect("the rows", sorted(row["n"] for row in rows(capture, "scales", 25)), list(range(1, 26)))


def asynchronous_commit(capture: Capture) -> None:
    """No row is sent while a crash could still lose its commit. This stops the whole server's WAL writer."""
    capture.sql("ALTER SYSTEM SET wal_writer_delay = '10s'; SELECT pg_reload_conf()")
    start(capture, "")
    writer = int(capture.sql("SELECT pid FROM pg_stat_activity WHERE backend_type = 'walwriter'"))
    is_waiting = "SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND query ~ '^SELECT\\s+CASE WHEN'"
    try:
        with capture.transaction("SET synchronous_commit = off; UPDATE t SET v = 'unflushed'"):
            signal(capture, "execute", "public.t")
            until("the signal is stored", lambda: "incremental_snapshot_collections" in capture.offset())
            os.kill(writer, SIGSTOP)
        topic = f"{capture.prefix}public.t"
        capture.wait("the chunk waits or is sent", lambda: capture.topics.get(topic) or capture.sql(is_waiting))
        expect("rows before the flush", capture.topics.get(topic, []), [])
    finally:
        os.kill(writer, SIGCONT)
        capture.sql("ALTER SYSTEM RESET wal_writer_delay; SELECT pg_reload_conf()")
    capture.expect_events("u1 r1")


def synchronous_replication(capture: Capture) -> None:
    """A commit that waits for a standby is streamed, but not visible. This affects the whole server."""
    start(capture, "")
    capture.sql("ALTER SYSTEM SET synchronous_standby_names = 'absent'; SELECT pg_reload_conf()")
    until("the setting is active", lambda: capture.sql("SELECT 1 FROM pg_stat_replication WHERE sync_state = 'async'"))
    with ThreadPoolExecutor() as pool:
        try:
            pool.submit(capture.sql, "UPDATE t SET v = 'new'")
            capture.expect_events("u1")
            local = "SET synchronous_commit = local; INSERT INTO signals (type, data) VALUES"
            capture.sql(f"""{local} ('execute-snapshot', '{{"data-collections": ["public.t"]}}')""")
            until("the signal is stored", lambda: "incremental_snapshot_collections" in capture.offset())
        finally:
            capture.sql("ALTER SYSTEM RESET synchronous_standby_names; SELECT pg_reload_conf()")
    expect("the snapshot's row", rows(capture, "t", 2)[1], {"id": 1, "v": "new"})


def changed_key(capture: Capture) -> None:
    """A stored cursor does not apply to a key whose type has changed."""
    start(capture, "CREATE TABLE keyed (id int PRIMARY KEY); INSERT INTO keyed SELECT generate_series(1, 12)")
    # A later chunk waits for this lock.
    condition = {"data-collection": "public.keyed", "filter": "id::int < 7 OR pg_advisory_xact_lock_shared(1) IS NOT NULL"}
    with capture.transaction("DO $$ BEGIN PERFORM pg_advisory_xact_lock(1); END $$"):
        signal(capture, "execute", "public.keyed", additional_conditions=[condition])
        until("a cursor is stored", lambda: "klamm_snapshot_cursor" in capture.offset())
        capture.stop()
    capture.sql("ALTER TABLE keyed ALTER id TYPE text")
    capture.resume()
    capture.expect_log("table public.keyed or its key was replaced")
    expected = set(map(str, range(1, 13)))
    capture.wait("all rows are read again", lambda: {row["id"] for row in rows(capture, "keyed", 1)} >= expected)


def bad_signals(capture: Capture) -> None:
    start(capture, "CREATE TABLE nulls (id int UNIQUE); INSERT INTO nulls VALUES (1), (NULL)")
    capture.sql("INSERT INTO signals VALUES ('bad', 'execute-snapshot', '{'), ('other', 'dance', NULL)")
    signal(capture, "execute", "public.absent", "(", "public.nulls")
    for condition in ("true); DROP TABLE t; --", "absent = 1", "true) OR (true"):
        signal(capture, "execute", "public.t", additional_conditions=[{"data-collection": ".*", "filter": condition}])
    signal(capture, "execute", "public.t")
    capture.expect_events("r1")
    for text in ('signal "bad"', '"dance"', "public.absent", "contains null", "semicolon", '"absent" does not exist', "syntax error"):
        capture.expect_log(text)


def interruptions(capture: Capture) -> None:
    """An open transaction delays the snapshot of its table, but not the stream."""
    parts = "CREATE TABLE parts (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE part PARTITION OF parts DEFAULT"
    start(capture, f"INSERT INTO t SELECT generate_series(2, 5); CREATE TABLE other (id int PRIMARY KEY); {parts}")

    def pass_marker(number: int) -> None:
        capture.sql(f"INSERT INTO other VALUES ({number})")
        capture.records(number, "public.other")

    with capture.transaction("DELETE FROM t WHERE id = 1"):
        signal(capture, "execute", "public.t", "public.other", "public.parts")
        signal(capture, "stop", "public.other", "public.parts")
        signal(capture, "pause")
        until("the pause is stored", lambda: capture.offset().get("klamm_snapshot_paused"))
        expect("a stopped partition", "part" in capture.offset()["incremental_snapshot_collections"], False)
        capture.stop()
        capture.resume()
        signal(capture, "resume")
        pass_marker(1)
        pass_marker(2)
        expect("rows during the transaction", capture.topics.get(f"{capture.prefix}public.t", []), [])
    capture.expect_events("d1 -1 r2 r3 r4 r5")
    with capture.transaction("ALTER TABLE t ADD n int DEFAULT 7"):
        signal(capture, "execute", "public.t")
        capture.expect_log("retrying the incremental snapshot of table public.t")
        pass_marker(3)
    expect("the new column", capture.records(10)[-1]["value"]["after"], {"id": 5, "v": None, "n": 7})
    until("the snapshot has ended", lambda: "incremental_snapshot_collections" not in capture.offset())
    expect("the stopped table", len(capture.records(3, "public.other")), 3)


def hot_rows(capture: Capture) -> None:
    """No row is older than a change before it, while every row changes and the table is altered."""
    start(capture, "ALTER TABLE t ADD n int NOT NULL DEFAULT 0; INSERT INTO t SELECT generate_series(2, 90)")
    signal(capture, "execute", "public.t")
    updates = "UPDATE t SET n = n + 1;" * 20
    capture.sql(f"{updates} ALTER TABLE t DROP v; {updates}")
    latest: dict[int, int] = {}
    for row in rows(capture, "t", 41 * 90):
        expect(f"{row} follows {latest.get(row['id'])}", row["n"] >= latest.get(row["id"], 0), True)
        latest[row["id"]] = row["n"]
    expect("the last values", set(latest.values()), {40})


def measure(servers: Servers) -> None:
    """Prints the time and the memory of a snapshot, after one that warms the JVM up."""
    for is_java in (False, True):
        name = "java_speed" if is_java else "klamm_speed"
        with servers.worker(name, is_java, NO_SCHEMAS) as worker, Capture(servers, worker, name) as capture:
            counts = {"warm": 200_000, "small": 100_000, "big": 1_000_000}
            create = "CREATE TABLE {0} AS SELECT id, md5(id::text), now() FROM generate_series(1, {1}) id"
            tables = [f"{create}; ALTER TABLE {{0}} ADD PRIMARY KEY (id); ANALYZE {{0}}".format(*it) for it in counts.items()]
            start(capture, ";".join(tables), {"incremental.snapshot.chunk.size": 1024, "heartbeat.interval.ms": 1000})
            for table, count in counts.items():
                began, partition = time.monotonic(), TopicPartition(f"{name}.public.{table}", 0)
                signal(capture, "execute", f"public.{table}")
                until(table, lambda it=partition: it.topic in capture.consumer.list_topics().topics, poll_seconds=0.05)
                until(table, lambda it=partition, n=count: capture.consumer.get_watermark_offsets(it)[1] >= n, 900, 0.05)
                print(f"{name}: {count} rows in {time.monotonic() - began:.1f} s, {resident_mib([worker.process]):.0f} MiB")
