"""Features of PostgreSQL 18: `transaction_timeout`, generated columns, and a source on a standby."""

import dataclasses
import os

import incremental
import publishing
from capture import NO_SCHEMAS, Capture, run_case
from pipeline import Servers, expect
from postgres import Postgres, install_recent
from waiting import until

ROW_COUNT = 50_000


def check(servers: Servers) -> None:
    if "POSTGRES_BIN" not in os.environ:
        os.environ["POSTGRES_BIN"] = str(install_recent())
    hba = ["host all all 127.0.0.1/32 trust", "local replication all trust"]
    with Postgres(servers.scratch, "recent", hba=hba) as postgres:
        servers = dataclasses.replace(servers, postgres=postgres)
        with servers.worker("recent", False, NO_SCHEMAS) as worker:
            worker.wait_until_healthy()
            for case in (transaction_timeout, standby, publishing.generated_columns):
                run_case(servers, worker, case)
        with servers.worker("recent_sink", False) as worker:
            run_case(servers, worker, slow_sink)


def transaction_timeout(capture: Capture) -> None:
    """The snapshot, and the decoding of a transaction, take longer than the timeout."""
    insert = "INSERT INTO t SELECT n, md5(n::text) FROM generate_series({}, {}) n"
    capture.sql(insert.format(2, ROW_COUNT))
    capture.sql("ALTER DATABASE transaction_timeout SET transaction_timeout = '100ms'")
    capture.start()
    capture.sql(f"SET transaction_timeout = 0; {insert.format(ROW_COUNT + 1, 2 * ROW_COUNT)}")
    ids = [record["key"]["id"] for record in capture.records(2 * ROW_COUNT)]
    expect("the rows", ids, list(range(1, 2 * ROW_COUNT + 1)))
    expect("a failure", "transaction timeout" in capture.worker.log(), False)


def slow_sink(capture: Capture) -> None:
    capture.sql("CREATE TABLE replica (id int PRIMARY KEY, v text, CHECK (pg_sleep(0.3) IS NOT NULL))")
    capture.start({"table.include.list": "public.t"})
    capture.sql("ALTER DATABASE slow_sink SET transaction_timeout = '100ms'")
    sink = {"connection.url": capture.postgres.jdbc_url(capture.name), "topics": f"{capture.name}.public.t"}
    sink |= {"table.name.format": "replica", "insert.mode": "upsert", "pk.mode": "record_key"}
    sink |= {"transforms": "row", "transforms.row.type": "io.debezium.transforms.ExtractNewRecordState"}
    capture.worker.put("sink", capture.postgres.sink_config() | sink)
    until("the row arrives", lambda: capture.sql("SET transaction_timeout = 0; SELECT id FROM replica"))


def standby(capture: Capture) -> None:
    """The stream, a restart and an incremental snapshot."""
    capture.sql(f"{incremental.SIGNALS}; CREATE PUBLICATION standby FOR ALL TABLES")
    with capture.postgres.replica() as replica:
        capture.put(incremental.KEYS | {"database.port": replica.port, "lsn.flush.mode": "manual"})
        # A standby creates a slot when the primary logs its running transactions.
        is_streaming = "SELECT 1 FROM pg_stat_replication WHERE state = 'streaming'"
        until("the stream starts", lambda: capture.sql("SELECT pg_log_standby_snapshot()") and replica.sql(is_streaming))
        capture.sql("INSERT INTO t SELECT generate_series(2, 5)")
        capture.expect_events("c2 c3 c4 c5")
        capture.stop()
        capture.resume()
        incremental.signal(capture, "execute", "public.t")
        capture.expect_events("c2 c3 c4 c5 r1 r2 r3 r4 r5")
