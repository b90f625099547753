"""Clients that pipeline random requests, move between servers, and record their history."""

import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from random import Random
from typing import Any

from connection import Connection, SetWatches
from history import ANY_VERSION, JOURNAL, MEMBERS, REGISTERS, Call, History, Session, require
from kazoo.client import KazooClient
from kazoo.exceptions import NodeExistsError
from kazoo.protocol.serialization import Close, Connect, Create, GetChildren, GetData, SetData, Sync, Transaction
from kazoo.security import OPEN_ACL_UNSAFE
from waiting import until
from zookeeper import WAIT_SECONDS_MAX, Ensemble

EPHEMERAL, SEQUENTIAL = 0x1, 0x2
# A long session must survive every fault. A short session is soon closed, neglected or abandoned.
LONG_SESSION_MS, SHORT_SESSION_MS = 300_000, 1000
# Some clients leave a silent server at once, and others wait there for the failover.
RESPONSE_TIMEOUTS_SECONDS = (0.5, 1, 4)
PAUSE_SECONDS_MAX = 0.06


class Workload:
    """Runs in the block that it is used in."""

    def __init__(self, ensemble: Ensemble, seed: int) -> None:
        self.ensemble = ensemble
        self.is_over = threading.Event()
        timeouts = [LONG_SESSION_MS] * 4 + [SHORT_SESSION_MS] * 2
        self.clients = [Client(self, f"{seed}.{index}", timeout) for index, timeout in enumerate(timeouts)]
        self.threads = ThreadPoolExecutor(len(self.clients))
        self.journal: dict[bytes, int] = {}

    def __enter__(self) -> "Workload":
        with self.ensemble.client() as kazoo:
            for path in (*REGISTERS, JOURNAL, MEMBERS):
                kazoo.create(path)
        self.runs = [self.threads.submit(client.run) for client in self.clients]
        return self

    def __exit__(self, *_: object) -> None:
        self.is_over.set()
        self.threads.shutdown()

    def wait_for_progress(self) -> None:
        """Waits until each long session has had responses to more writes."""
        goals = {it: it.write_count + 5 for it in self.clients if it.timeout_ms == LONG_SESSION_MS}

        def is_reached() -> bool:
            self._raise_failures()
            return all(client.write_count >= goal for client, goal in goals.items())

        until("all clients write", is_reached, WAIT_SECONDS_MAX, poll_seconds=0.05)

    def drain_journal(self) -> None:
        """Keeps the tree small, so that snapshots stay frequent."""
        with self.ensemble.client() as kazoo:
            kazoo.retry(self._drain_journal, kazoo)

    def finish(self) -> History:
        """Stops the clients, and waits until every server has only the long sessions' ephemerals."""
        self.__exit__()
        self._raise_failures()
        expected = {str(it.sessions[0].id) for it in self.clients if it.timeout_ms == LONG_SESSION_MS}
        for server in self.ensemble.servers:
            with server.client() as kazoo:
                until(
                    f"only the long sessions have ephemerals on {server.name}",
                    lambda: set(kazoo.retry(kazoo.get_children, MEMBERS)) == expected,
                    WAIT_SECONDS_MAX,
                )
        self.drain_journal()
        return History([client.sessions for client in self.clients], self.journal)

    def _drain_journal(self, kazoo: KazooClient) -> None:
        kazoo.sync(JOURNAL)
        paths = [f"{JOURNAL}/{name}" for name in kazoo.get_children(JOURNAL)]
        deletion = kazoo.transaction()
        for path, read in [(path, kazoo.get_async(path)) for path in paths]:
            value, stat = read.get()
            require(self.journal.setdefault(value, stat.czxid) == stat.czxid, "a write took effect twice", value)
            deletion.delete(path)
        deletion.commit()

    def _raise_failures(self) -> None:
        for server in self.ensemble.servers:
            server.check()
        for run in self.runs:
            if run.done():
                run.result()


class Client:
    def __init__(self, workload: Workload, name: str, timeout_ms: int) -> None:
        self.servers, self.is_over = workload.ensemble.servers, workload.is_over
        self.name = name
        self.random = Random(name)
        self.timeout_ms = timeout_ms
        self.sessions: list[Session] = []
        self.session: Session | None = None
        self.watches: dict[str, int] = {}
        self.versions = dict.fromkeys(REGISTERS, 0)
        self.zxid = self.value_count = self.write_count = 0

    def run(self) -> None:
        while self._pause():
            self.server = self.random.choice(self.servers)
            timeout = self.random.choice(RESPONSE_TIMEOUTS_SECONDS)
            with suppress(OSError), closing(Connection(self.server.port, timeout, self._note_event)) as self.connection:
                self._handshake()
                if self.session:
                    self._use_session()

    def _handshake(self) -> None:
        identity = (self.session.id, self.session.password) if self.session else (0, bytes(16))
        sent_at = time.monotonic()
        response = self.connection.handshake(Connect(0, self.zxid, self.timeout_ms, *identity, False))
        if self.session is None:
            self.session = Session(response.session_id, response.passwd, response.time_out / 1000, sent_at)
            self.sessions.append(self.session)
            self.watches = {}
        elif response.time_out <= 0:
            self._note_end()
        else:
            require(response.session_id == self.session.id, "a session was replaced silently", self.session)
            self.session.renewed_at = sent_at

    def _use_session(self) -> None:
        self._call(SetWatches(self.zxid, list(self.watches)))
        if not self.session.has_ephemeral:
            self._call(Create(f"{MEMBERS}/{self.session.id}", b"", OPEN_ACL_UNSAFE, EPHEMERAL))
            self.session.has_ephemeral = True
        is_short = self.timeout_ms == SHORT_SESSION_MS
        for _ in range(self.random.randrange(20 if is_short else 100)):
            if not self._pause():
                return
            self._call(*(request for _ in range(self.random.randint(1, 4)) for request in self._requests()))
        match self.random.choice(["close", "neglect", "abandon"]) if is_short else "move":
            case "close":
                self._call(Close())
                self._note_end()
            case "neglect":
                self.is_over.wait(self.random.uniform(0.7, 1.3) * self.session.timeout_seconds)
            case "abandon":
                self.session = None
            case "move":
                # These writes race with the handshake on the next server.
                self._send(*map(self._write, REGISTERS))

    def _requests(self) -> list[Any]:
        path = self.random.choice(REGISTERS)
        read = GetData(path, self.random.random() < 0.5)
        choices = [
            [self._write(path)],
            [self._write(path, self.versions[path])],
            [read],
            [Sync(path), read],
            [Sync(MEMBERS), GetChildren(MEMBERS, False)],
        ]
        return self.random.choices(choices, weights=[2, 2, 4, 2, 1])[0]

    def _write(self, path: str, version: int = ANY_VERSION) -> Transaction:
        self.value_count += 1
        value = f"{self.name}.{self.value_count}".encode()
        return Transaction([SetData(path, value, version), Create(f"{JOURNAL}/", value, OPEN_ACL_UNSAFE, SEQUENTIAL)])

    def _call(self, *requests: Any) -> None:
        for call in self._send(*requests):
            header, call.result = self.connection.receive()
            is_repeated = call.is_a(Create) and header.err == NodeExistsError.code
            require(header.err == 0 or is_repeated, "a request failed", call, header)
            call.received_at, call.zxid, call.watches = time.monotonic(), header.zxid, dict(self.watches)
            self.zxid = header.zxid
            self.write_count += call.is_a(Transaction)
            if call.is_a(Transaction, Sync, Create):
                self.session.renewed_at = call.sent_at
            if call.is_a(GetData):
                self.versions[call.request.path] = call.result[1].version
                if call.request.watcher:
                    self.watches.setdefault(call.request.path, call.zxid)

    def _send(self, *requests: Any) -> list[Call]:
        now = time.monotonic()
        calls = [Call(request, self.server.id, now) for request in requests]
        self.session.calls += calls
        for request in requests:
            self.connection.send(request)
        return calls

    def _note_event(self, path: str) -> None:
        require(self.watches.pop(path, None) is not None, "an event has no watch", path, self.session)

    def _note_end(self) -> None:
        self.session.ended_at = time.monotonic()
        self.session = None

    def _pause(self) -> bool:
        """Returns false at the end of the run."""
        return not self.is_over.wait(self.random.uniform(0, PAUSE_SECONDS_MAX))
