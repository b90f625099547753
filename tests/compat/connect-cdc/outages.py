"""A paused task, and a server that is busy, restarts, hangs, discards WAL or is misconfigured."""

import dataclasses
import os
import signal
from concurrent.futures import ThreadPoolExecutor

from capture import NO_SCHEMAS, Capture, event, run_case
from pipeline import Servers, expect
from postgres import Postgres
from waiting import until

SWITCH_WAL = "SELECT pg_logical_emit_message(true, '', ''); SELECT pg_switch_wal();"


def check(servers: Servers) -> None:
    hba = ["host all all 127.0.0.1/32 md5"]
    settings = {"wal_level": "replica", "password_encryption": "md5"}
    # Offsets are stored only when a task pauses, stops or fails.
    properties = NO_SCHEMAS | {"offset.flush.interval.ms": 3_600_000}
    with Postgres(servers.scratch, "outages", "password", settings=settings, hba=hba) as postgres:
        servers = dataclasses.replace(servers, postgres=postgres)
        with servers.worker("outages", False, properties) as worker:
            worker.wait_until_healthy()
            cases = [restarted_server, busy_server, silent_server, paused_task]
            cases += [altered_before_snapshot, late_publication, failover, harmless_failover, upgrade, restored_volume, unconfirmed_slot, lost_slot]
            for case in cases:
                run_case(servers, worker, case)


def restarted_server(capture: Capture) -> None:
    capture.expect_rejection({}, "set wal_level=logical")
    capture.expect_rejection({"database.sslmode": "require"}, "does not offer TLS")
    capture.sql("ALTER SYSTEM SET wal_level = logical")
    capture.postgres.restart()
    capture.put({"status.update.interval.ms": 50})
    capture.expect_events("r1")
    start = capture.slot("confirmed_flush_lsn")
    lsn = capture.sql("INSERT INTO t VALUES (2); SELECT pg_current_wal_lsn()")
    capture.expect_events("r1 c2")
    until("a status update", lambda: capture.sql(f"SELECT 1 FROM pg_stat_replication WHERE write_lsn >= '{lsn}'"))
    expect("the slot before an offset is stored", capture.slot("confirmed_flush_lsn"), start)
    capture.postgres.stop()
    capture.expect_failure("connect to PostgreSQL")
    capture.postgres.start()
    capture.sql("INSERT INTO t VALUES (3)")
    capture.expect_events("r1 c2 c3")


def busy_server(capture: Capture) -> None:
    """Each row that is inserted while the task starts is either in the snapshot or in the stream."""
    insert_until_streaming = """SET statement_timeout = '300s'; DO $$ BEGIN
        WHILE NOT EXISTS (SELECT FROM pg_stat_activity WHERE query ~ '^START_REPLICATION SLOT .busy_server') LOOP
            INSERT INTO t SELECT max(id) + 1 FROM t;
            COMMIT;
        END LOOP; END $$; INSERT INTO t SELECT max(id) + 1 FROM t RETURNING id"""
    with ThreadPoolExecutor() as pool:
        last = pool.submit(capture.sql, insert_until_streaming)
        until("the inserts start", lambda: capture.sql("SELECT 1 FROM t WHERE id = 2"))
        capture.put()
    rows = list(range(1, int(last.result()) + 1))
    expect("the rows", sorted(record["key"]["id"] for record in capture.records(len(rows))), rows)


def silent_server(capture: Capture) -> None:
    capture.put({"database.query.timeout.ms": 3000})
    capture.expect_events("r1")
    sender = int(until("the stream starts", lambda: capture.slot("active_pid")))
    os.kill(sender, signal.SIGSTOP)
    try:
        capture.expect_log("no response in 3000 ms")
    finally:
        os.kill(sender, signal.SIGCONT)
    capture.sql("INSERT INTO t VALUES (2)")
    capture.expect_events("r1 c2")


def paused_task(capture: Capture) -> None:
    capture.sql("ALTER DATABASE paused_task SET wal_sender_timeout = '3s'")
    capture.put({"klamm.wal.warning.bytes": 8 << 20, "klamm.wal.check.interval.ms": 500})
    capture.expect_events("r1")
    sender = until("the stream starts", lambda: capture.slot("active_pid"))
    capture.worker.call("PUT", "/connectors/paused_task/pause")
    capture.worker.wait_for(capture.name, "PAUSED")
    # More than the buffers of the sockets hold.
    now = capture.sql("INSERT INTO t SELECT generate_series(2, 10000), repeat('x', 1500); SELECT now()")
    capture.expect_log("replication slot paused_task retains")
    late_update = f"SELECT 1 FROM pg_stat_replication WHERE reply_time - interval '6s' > '{now}'"
    until("a status update after twice wal_sender_timeout", lambda: capture.sql(late_update))
    capture.resume()
    expect("records", len(capture.records(10000)), 10000)
    expect("the server process", capture.slot("active_pid"), sender)


def altered_before_snapshot(capture: Capture) -> None:
    """A change that is older than the snapshot is decoded with the table's definition at its time."""
    capture.put({"snapshot.mode": "always"})
    capture.expect_events("r1")
    capture.stop()
    capture.sql("INSERT INTO t VALUES (2, 'abc'); ALTER TABLE t ALTER v TYPE int USING length(v)")
    capture.resume()
    expect("the streamed row", capture.records(4)[3]["value"]["after"], {"id": 2, "v": "abc"})


def late_publication(capture: Capture) -> None:
    capture.sql("SELECT pg_create_logical_replication_slot('late_publication', 'pgoutput'); INSERT INTO t VALUES (2)")
    capture.put({"snapshot.mode": "no_data"})
    is_skipping = int(capture.sql("SHOW server_version_num")) >= 180000
    capture.expect_log('skipped loading publication' if is_skipping else 'publication "late_publication" does not exist')


def failover(capture: Capture) -> None:
    """The second standby lacks row 3, and then writes more WAL than the old primary had."""
    capture.put()
    capture.expect_events("r1")
    for row, is_lost in ((2, False), (3, True)):
        capture.stop()
        capture.postgres.stop()
        with capture.postgres.standby() as fail_over:
            if is_lost:
                capture.postgres.start()
                capture.resume()
                capture.sql(f"INSERT INTO t VALUES ({row})")
                capture.expect_events("r1 c2 c3")
                capture.stop()
            fail_over()
        capture.sql(f"INSERT INTO t VALUES ({row + 2 * is_lost}); {SWITCH_WAL}")
        capture.resume()
        if not is_lost:
            capture.expect_events("r1 c2")
    capture.expect_failure("which has left timeline 2")
    expect("a restart", "Automatic restart" in str(capture.worker.status(capture.name)), False)
    capture.put({"offset.mismatch.strategy": "trust_slot"})
    capture.expect_events("r1 c2 c3 c5")


def harmless_failover(capture: Capture) -> None:
    """The standby lacks only the changes of a table that is published, but not captured."""
    capture.put({"heartbeat.interval.ms": 100, "topic.heartbeat.prefix": f"{capture.name}.heartbeat", "table.include.list": "public.t"})
    capture.expect_events("r1")
    capture.stop()
    capture.postgres.stop()
    with capture.postgres.standby() as fail_over:
        capture.postgres.start()
        pass_wal(capture, int(capture.sql("CREATE TABLE other AS SELECT generate_series(1, 1000); SELECT pg_current_wal_lsn() - '0/0'")))
        fail_over()
    capture.sql("INSERT INTO t VALUES (2)")
    capture.resume()
    capture.expect_events("r1 c2")


def upgrade(capture: Capture) -> None:
    """As after pg_upgrade, the server has another system identifier and no slot. The error's steps send no row twice."""
    capture.put()
    capture.expect_events("r1")
    capture.stop()
    [position, _] = capture.worker.offsets(capture.name)
    position["offset"]["klamm_system_id"] = "1"
    capture.worker.call("PATCH", "/connectors/upgrade/offsets", {"offsets": [position]})
    capture.sql("SELECT pg_drop_replication_slot('upgrade')")
    capture.resume()
    capture.expect_failure("After pg_upgrade, nothing is lost")
    capture.stop()
    capture.worker.call("DELETE", "/connectors/upgrade/offsets")
    capture.put({"snapshot.mode": "no_data"})
    capture.resume()
    until("the stream starts", lambda: capture.sql("SELECT 1 FROM pg_stat_activity WHERE query ~ '^START_REPLICATION SLOT .upgrade'"))
    capture.sql("INSERT INTO t VALUES (2)")
    capture.expect_events("r1 c2")


def restored_volume(capture: Capture) -> None:
    """The restored server keeps its timeline, and writes more WAL than the offset has passed."""
    capture.put({"heartbeat.interval.ms": 100, "topic.heartbeat.prefix": f"{capture.name}.heartbeat"})
    capture.expect_events("r1")
    for row, is_lost in ((2, False), (4, True)):
        capture.stop()
        capture.postgres.stop()
        with capture.postgres.standby(is_promoted=False) as restore:
            capture.postgres.start()
            if is_lost:
                capture.sql("INSERT INTO t VALUES (3)")
            # Only keepalives cover the WAL of another database.
            end = int(capture.postgres.sql(f"{SWITCH_WAL} SELECT pg_current_wal_lsn() - '0/0'").split()[-1])
            pass_wal(capture, end)
            restore()
        capture.sql(f"INSERT INTO t VALUES ({row})")
        capture.postgres.sql(SWITCH_WAL * 3)
        capture.resume()
        if not is_lost:
            capture.expect_events("r1 c2")
    capture.expect_failure("which lacks the last transaction")
    capture.put({"offset.mismatch.strategy": "trust_slot"})
    # The restored slot may be older than row 2.
    capture.wait("row 4", lambda: event(capture.records(1)[-1]) == "c4")


def pass_wal(capture: Capture, lsn: int) -> None:
    """Runs the connector until it stops with an offset from this LSN on."""
    topic = f"heartbeat.{capture.name}"
    while capture.offset()["lsn"] < lsn:
        count = len(capture.topics.get(capture.prefix + topic, ()))
        capture.resume()
        capture.records(count + 5, topic)
        capture.stop()


def unconfirmed_slot(capture: Capture) -> None:
    """A server that has the last transaction is not taken for a restored one."""
    capture.put({"lsn.flush.mode": "manual"})
    capture.expect_events("r1")
    for row, events in ((2, "r1 c2"), (3, "r1 c2 c3"), (4, "r1 c2 c3 c4")):
        capture.sql(f"INSERT INTO t VALUES ({row})")
        capture.expect_events(events)
        if row == 3:
            capture.sql("SELECT pg_logical_emit_message(false, 'prefix', 'text'); CHECKPOINT")
            capture.records(1, "message")
        capture.stop()
        capture.resume()
    capture.sql("INSERT INTO t VALUES (5)")
    capture.expect_events("r1 c2 c3 c4 c5")
    expect("the messages", len(capture.records(1, "message")), 1)


def lost_slot(capture: Capture) -> None:
    capture.put()
    capture.expect_events("r1")
    capture.stop()
    capture.sql("ALTER SYSTEM SET max_slot_wal_keep_size = '1MB'; SELECT pg_reload_conf(); INSERT INTO t VALUES (2)")
    until("the slot is lost", lambda: capture.sql(f"{SWITCH_WAL} CHECKPOINT") and capture.slot("wal_status") == "lost")
    capture.resume()
    capture.expect_failure("was invalidated")
    capture.put({"snapshot.mode": "when_needed"})
    capture.expect_events("r1 r1 r2")
