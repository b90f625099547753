"""A client on a raw socket, which checks nothing that it sends."""

import socket
from collections import defaultdict
from contextlib import suppress
from typing import Any, NamedTuple

from jute import Decoder, Long, Op, Request, packet
from waiting import Failure
from zookeeper import HOST, WAIT_SECONDS_MAX, Server

# No session expires during the test, because an expiry takes a zxid.
SESSION_TIMEOUT_MS = 3_600_000
EVENT_XID = -1
# The ids of each server's sessions in the order of their creation, after 0.
SESSIONS: dict[Server, list[int]] = defaultdict(lambda: [0])


class Reply(NamedTuple):
    # The zxid, type, state and path of each event before this response.
    events: list[tuple[int, int, int, bytes]]
    xid: int
    zxid: int
    error: int
    body: list[Any]


class Connection:
    def __init__(self, server: Server) -> None:
        self.server, self.session, self.password, self.xid = server, 0, bytes(16), 0
        self.socket = socket.create_connection((HOST, server.port), WAIT_SECONDS_MAX)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = self.socket.makefile("rb")

    def handshake(self, zxid: int = 0, timeout_ms: int = SESSION_TIMEOUT_MS, read_only: Any = False) -> Any:
        """The response, which starts with the timeout; None if the server closes the connection."""
        self.send(packet(0, Long(zxid), timeout_ms, Long(self.session), self.password, read_only))
        if (decoder := self.receive()) is None:
            return None
        version, timeout_ms, self.session = decoder.unpack("iiq")
        self.password, sessions = decoder.buffer(), SESSIONS[self.server]
        if self.session not in sessions:
            sessions.append(self.session)
        return timeout_ms, version, sessions.index(self.session), len(self.password), decoder.data[decoder.position :]

    def successor(self) -> "Connection":
        """A new connection whose handshake resumes this session."""
        connection = Connection(self.server)
        connection.session, connection.password = self.session, self.password
        return connection

    def call(self, request: Request) -> Reply | None:
        return self.pipeline([request])[0]

    def pipeline(self, requests: list[Request]) -> list[Reply | None]:
        self.send(b"".join(packet(xid, request) for xid, request in enumerate(requests, self.xid + 1)))
        self.xid += len(requests)
        return [self.reply(request[0]) for request in requests]

    def send(self, data: bytes) -> None:
        """The next read shows whether the server has closed the connection."""
        with suppress(ConnectionError):
            self.socket.sendall(data)

    def reply(self, opcode: int) -> Reply | None:
        events = []
        while decoder := self.receive():
            xid, zxid, error = decoder.unpack("iqi")
            if error:
                # No client reads the body, which ZooKeeper sends for a malformed multiRead.
                return Reply(events, xid, zxid, error, [])
            if xid != EVENT_XID:
                body = decoder.response(opcode)
                decoder.finish()
                return Reply(events, xid, zxid, error, body)
            events.append((zxid, *decoder.unpack("ii"), decoder.buffer()))
            decoder.finish()
        return None

    def receive(self) -> Decoder | None:
        """The next packet; None if the server has closed the connection."""
        with suppress(ConnectionError):
            if size := self.input.read(4):
                return Decoder(self.input.read(int.from_bytes(size, "big")), SESSIONS[self.server])
        return None

    def zxid(self) -> int:
        return self.call((Op.PING,)).zxid


def connect(server: Server) -> Connection:
    """A connection with a new session."""
    connection = Connection(server)
    if connection.handshake() is None:
        raise Failure(f"{server.folder} rejects a handshake")
    return connection
