"""Wrong configurations, unusual tables and unusable slots. The cases run concurrently."""

from concurrent.futures import ThreadPoolExecutor
from typing import Any

from capture import NO_SCHEMAS, Capture, run_case
from certificates import CA
from cluster import free_ports
from pipeline import Servers, expect
from waiting import until


def check(servers: Servers) -> None:
    cases = [rejections, privileges, odd_names, altered_tables, missing_slot, slot_in_use, idle_slot, snapshot_modes]
    with servers.worker("bad-input", False, NO_SCHEMAS) as worker, ThreadPoolExecutor(len(cases)) as pool:
        worker.wait_until_healthy()
        list(pool.map(lambda case: run_case(servers, worker, case), cases))
        expect("the log contains the password", servers.postgres.password in worker.log(), False)


def rejections(capture: Capture) -> None:
    for key, value, text in [
        ("database.targetServerType", "any", "does not support"),
        ("signal.enabled.channels", "kafka", "does not support"),
        ("database.password", "wrong", "password authentication failed"),
        ("database.dbname", "absent", "does not exist"),
        ("database.port", free_ports(1), "refused"),
        ("database.sslmode", "disable", "pg_hba.conf"),
        ("database.sslmode", "verify-full", "TLS"),
    ]:
        capture.expect_rejection({key: value}, text)
    capture.put({"database.sslmode": "verify-full", "database.sslrootcert": CA, "database.server.name": "old"})
    capture.expect_events("r1")
    capture.put({"table.includ.list": "a"})
    capture.expect_log("table.includ.list is unknown (did you mean table.include.list?)")


def privileges(capture: Capture) -> None:
    capture.sql("CREATE USER reader PASSWORD 'reader-password'")
    capture.config |= {"database.user": "reader", "database.password": "reader-password"}
    capture.expect_rejection({}, "42501")
    capture.sql("ALTER USER reader REPLICATION")
    capture.put({"column.exclude.list": "public.t.v", "table.include.list": "public.t"})
    for failure, repair in [
        ('CREATE PUBLICATION "privileges" FOR TABLE ONLY', "CREATE PUBLICATION privileges FOR TABLE t WITH (publish = 'insert')"),
        ("public.t: permission denied", "ALTER TABLE t ENABLE ROW LEVEL SECURITY; GRANT SELECT (id) ON t TO reader"),
        ("row-level security", "ALTER USER reader BYPASSRLS"),
    ]:
        capture.expect_failure(failure)
        capture.sql(repair)
        capture.worker.call("POST", "/connectors/privileges/tasks/0/restart")
    capture.expect_log("publication privileges does not publish delete")
    capture.expect_events("r1")


def odd_names(capture: Capture) -> None:
    table = '''"a ""b"";'/\\c"'''
    insert = f"INSERT INTO {table} VALUES ('2020-01-02 03:04+00', 'a', '1 s');"
    capture.sql(f'CREATE TABLE {table} ("x"" y" timestamptz(0), b bytea, i interval); {insert}')
    for setting in ("datestyle = German", "timezone = 'Asia/Kolkata'", "bytea_output = escape"):
        capture.sql(f"ALTER DATABASE odd_names SET {setting}")
    publication = {"publication.name": """It's, a "p"\\""", "publication.autocreate.mode": "filtered"}
    capture.start(publication | {"replica.identity.autoset.values": "public.a.*:full"})
    capture.sql(f"DELETE FROM {table}")
    read, deleted, _ = (record["value"] for record in capture.records(3, "public.a__b_____c"))
    row = {'x" y': "2020-01-02T03:04:00Z", "b": "YQ==", "i": 1_000_000}
    expect("the rows", [read["after"], deleted["before"]], [row, row])


def inserts(capture: Capture) -> list[dict[str, Any]]:
    return [record for record in capture.records(1) if record["value"]["op"] != "r"]


def altered_tables(capture: Capture) -> None:
    capture.sql("CREATE TABLE keyless (a int)")
    capture.start({"publication.autocreate.mode": "all_tables"})
    capture.expect_log("table public.keyless is in publication altered_tables without a replica identity")
    capture.stop()
    capture.sql("""
        INSERT INTO t VALUES (2);
        ALTER TABLE t ALTER v TYPE text USING 'x', ALTER v SET NOT NULL;
        ALTER TABLE t RENAME id TO number;
        INSERT INTO t VALUES (3, 'y');
        CREATE TYPE color AS ENUM ('red');
        CREATE TABLE gone (id int PRIMARY KEY, c color);
        INSERT INTO gone VALUES (1, 'red');
        DROP TABLE gone;
        DROP TYPE color;
        CREATE TABLE computed (a int, b int, c int GENERATED ALWAYS AS (b) STORED, PRIMARY KEY (a, c));
        INSERT INTO computed VALUES (1, 2);""")
    capture.resume()
    # The converted column starts a snapshot, whose rows can arrive at any time.
    capture.wait("the converted row is read", lambda: {"number": 1, "v": "x"} in [it["value"]["after"] for it in capture.records(3)])
    capture.wait("the last insert is sent", lambda: len(inserts(capture)) >= 2)
    records = inserts(capture) + capture.records(1, "public.gone")
    expect("the keys", [record["key"] for record in records], [{"id": 2}, {"number": 3}, {"id": 1}])
    rows = [{"id": 2, "v": None}, {"number": 3, "v": "y"}, {"id": 1, "c": "red"}]
    expect("the rows", [record["value"]["after"] for record in records], rows)
    expect("a key with a generated column", capture.records(1, "public.computed")[0]["key"], None)


def missing_slot(capture: Capture) -> None:
    capture.start()
    capture.stop()
    capture.sql("SELECT pg_drop_replication_slot('missing_slot'); INSERT INTO t VALUES (2)")
    capture.resume()
    capture.expect_failure("replication slot missing_slot does not exist")
    capture.sql("SELECT pg_create_logical_replication_slot('missing_slot', 'pgoutput')")
    capture.worker.call("POST", "/connectors/missing_slot/tasks/0/restart")
    capture.expect_failure("was recreated or advanced")
    capture.expect_failure("empty the copies of the tables first")
    capture.put({"snapshot.mode": "when_needed"})
    capture.expect_log("the new snapshot does not remove rows")
    capture.expect_events("r1 r1 r2")


def slot_in_use(capture: Capture) -> None:
    capture.worker.put("owner", capture.config | {"topic.prefix": "owner", "snapshot.mode": "never"})
    capture.worker.wait_for("owner")
    capture.put()
    capture.expect_failure("is in use by server process")
    capture.worker.delete("owner")
    capture.expect_events("r1")


def idle_slot(capture: Capture) -> None:
    capture.start({"table.include.list": "public.t"})
    for database in (capture.name, "postgres"):
        lsn = capture.postgres.sql("CREATE TABLE other AS SELECT 1; SELECT pg_current_wal_lsn()", database)
        until("the slot advances", lambda lsn=lsn: capture.slot(f"confirmed_flush_lsn >= '{lsn}'") == "t")
    capture.put({"heartbeat.interval.ms": 3_600_000, "heartbeat.action.query": "INSERT INTO t VALUES (2)"})
    capture.expect_events("r1 c2")


def snapshot_modes(capture: Capture) -> None:
    capture.start({"snapshot.mode": "initial_only"})
    expect("slots", capture.slot("count(*)"), "0")
    capture.stop()
    capture.put({"snapshot.mode": "always", "slot.drop.on.stop": "true"})
    capture.resume()
    capture.expect_events("r1 r1")
    capture.sql("DELETE FROM t")
    capture.expect_events("r1 r1 d1 -1")
    capture.stop()
    until("the slot is dropped", lambda: capture.slot("count(*)") == "0")
