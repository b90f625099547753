"""One connector with a database of its own, which has the table `t`."""

import subprocess
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from connect_worker import Properties, Worker
from pipeline import Reader, Servers, expect
from waiting import NotYet, until

NO_SCHEMAS = {"key.converter.schemas.enable": "false", "value.converter.schemas.enable": "false"}


class Capture(Reader):
    def __init__(self, servers: Servers, worker: Worker, name: str) -> None:
        super().__init__(servers.bootstrap, f"{name}.")
        self.postgres, self.worker, self.name = servers.postgres, worker, name
        self.config = servers.config(name, name)
        self.postgres.sql(f"CREATE DATABASE {name}")
        self.sql("CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t VALUES (1)")

    def sql(self, statements: str) -> str:
        return self.postgres.sql(statements, self.name)

    @contextmanager
    def transaction(self, statements: str) -> Iterator[None]:
        """Runs statements in another session, which commits at the end of the block."""
        pipe = subprocess.PIPE
        with subprocess.Popen(self.postgres.psql_command(self.name), stdin=pipe, stdout=pipe, text=True) as session:
            print(f"BEGIN; {statements}; SELECT 'open';", file=session.stdin, flush=True)
            expect("the transaction", session.stdout.readline(), "open\n")
            yield
            session.communicate("COMMIT;")

    def put(self, keys: Properties | None = None) -> None:
        self.config |= keys or {}
        self.worker.put(self.name, self.config)

    def start(self, keys: Properties | None = None) -> None:
        """Returns when the snapshot's offset is stored."""
        self.put(keys)
        until(f"{self.name} has an offset", lambda: "snapshot" not in self.offset())

    def stop(self) -> None:
        self.worker.stop_connector(self.name)
        until("the slot is released", lambda: self.slot("active") != "t")

    def resume(self) -> None:
        self.worker.call("PUT", f"/connectors/{self.name}/resume")

    def restart(self) -> None:
        self.worker.call("POST", f"/connectors/{self.name}/tasks/0/restart")

    def slot(self, expression: str) -> str:
        return self.sql(f"SELECT {expression} FROM pg_replication_slots WHERE slot_name = '{self.name}'")

    def offset(self) -> dict[str, Any]:
        for entry in self.worker.offsets(self.name):
            if "server" in entry["partition"]:
                return entry["offset"]
        raise NotYet(self.worker.status(self.name))

    def records(self, count: int, topic: str = "public.t") -> list[dict[str, Any]]:
        topic = self.prefix + topic
        self.wait(f"{count} records in {topic}", lambda: len(self.topics.get(topic, ())) >= count)
        return self.topics[topic]

    def expect_events(self, events: str) -> None:
        """`c2` is the insert of row 2, and `-2` its tombstone."""
        expect(self.name, " ".join(map(event, self.records(len(events.split())))), events)

    def expect_failure(self, text: str) -> None:
        wait_for_text(text, lambda: "".join(task.get("trace", "") for task in self.worker.status(self.name)["tasks"]))

    def expect_log(self, text: str) -> None:
        wait_for_text(text, self.worker.log)

    def expect_rejection(self, keys: Properties, text: str) -> None:
        response = self.worker.request("PUT", f"/connectors/{self.name}/config", self.config | dict(keys))
        expect(f"{keys}: {response.text}", (response.status, text in response.text), (400, True))


def event(record: dict[str, Any]) -> str:
    return f"{record['value']['op'] if record['value'] else '-'}{record['key']['id']}"


def wait_for_text(text: str, read: Callable[[], str]) -> None:
    def is_present() -> bool:
        if text not in (found := read()):
            raise NotYet(found[-1000:])
        return True

    until(text, is_present)


def run_case(servers: Servers, worker: Worker, case: Callable[[Capture], None]) -> None:
    with Capture(servers, worker, case.__name__) as capture:
        case(capture)
        worker.delete(capture.name)
