"""Debezium takes over Klamm's slots and offsets, and Klamm takes them back.

A row above a worker's request size stops the connector `middle` among the rows of a COPY, which share an
LSN with a logical message. The connector `boundary` changes hands while a transaction is open in the database.
"""

from contextlib import ExitStack
from typing import Any

from capture import NO_SCHEMAS, Capture
from connect_worker import Worker
from pipeline import Servers, expect
from waiting import until

KEYS = {"provide.transaction.metadata": "true", "max.batch.size": 1}


def check(servers: Servers) -> None:
    first, java, last = (
        servers.worker("takeover", is_java, NO_SCHEMAS | {"producer.max.request.size": size})
        for is_java, size in ((False, 20_000), (True, 50_000), (False, 500_000))
    )
    with ExitStack() as stack:
        middle, boundary = (stack.enter_context(Capture(servers, first, name)) for name in ("middle", "boundary"))

        def hand_over(worker: Worker) -> None:
            middle.worker.stop()
            middle.worker = boundary.worker = stack.enter_context(worker)

        stack.enter_context(first)
        middle.start(KEYS)
        boundary.start()
        middle.sql("SELECT pg_create_logical_replication_slot('reference', 'pgoutput')")
        rows = "".join(f"{row}\t{'x' * {5: 30_000, 8: 60_000}.get(row, 1)}\n" for row in range(3, 10))
        message = "DO $$ BEGIN PERFORM pg_logical_emit_message(true, '', ''); END $$"
        with middle.transaction(f"{message}; COPY t FROM STDIN;\n{rows}\\.\nDELETE FROM t WHERE id = 1"):
            middle.sql("INSERT INTO t VALUES (2)")
        with boundary.transaction("INSERT INTO t VALUES (3)"):
            boundary.sql("INSERT INTO t VALUES (2)")
            until("Klamm stops in the COPY", lambda: middle.offset().get("lsn_events_processed") == 2)
            boundary.expect_events("r1 c2")
            hand_over(java)
        with boundary.transaction("INSERT INTO t VALUES (5)"):
            boundary.sql("INSERT INTO t VALUES (4)")
            until("Debezium stops in the COPY", lambda: middle.offset().get("lsn_events_processed") == 5)
            boundary.expect_events("r1 c2 c3 c4")
            hand_over(last)
        boundary.expect_events("r1 c2 c3 c4 c5")
        middle.expect_events("r1 c2 c3 c4 c5 c6 c7 c8 c9 d1 -1")
        reference = {"slot.name": "reference", "topic.prefix": "middle.reference", "snapshot.mode": "no_data"}
        last.put("reference", middle.config | reference)
        uninterrupted = middle.records(10, "reference.public.t")
        expect("the positions", positions(middle.records(11)[1:]), positions(uninterrupted))


def positions(records: list[dict[str, Any]]) -> list[Any]:
    values = (record["value"] for record in records if record["value"])
    return [(value["transaction"], *map(value["source"].get, ("lsn", "txId", "ts_us"))) for value in values]
