"""A connection that shows the zxid of each response, and the order of responses and events.

kazoo's client hides both, so only its encoding is used.
"""

import socket
import struct
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from kazoo.protocol.serialization import Connect, ReplyHeader, Watch, write_string
from waiting import Failure
from zookeeper import HOST

EVENT_XID = -1


@dataclass
class SetWatches:
    """Restores data watches after a reconnect."""

    type = 101
    zxid: int
    paths: list[str]

    def serialize(self) -> bytes:
        return struct.pack("!qi", self.zxid, len(self.paths)) + b"".join(map(write_string, self.paths)) + bytes(8)


class Connection:
    """Any method raises OSError when the server closes the connection or does not respond."""

    def __init__(self, port: int, timeout_seconds: float, on_event: Callable[[str], None]) -> None:
        self.socket = socket.create_connection((HOST, port), timeout_seconds)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = self.socket.makefile("rb")
        self.on_event = on_event
        self.pending: deque[tuple[int, Any]] = deque()
        self.xid = 0

    def close(self) -> None:
        self.input.close()
        self.socket.close()

    def handshake(self, request: Connect) -> Connect:
        self._write(request.serialize())
        return Connect.deserialize(self._packet(), 0)[0]

    def send(self, request: Any) -> None:
        self.xid += 1
        self.pending.append((self.xid, request))
        self._write(struct.pack("!ii", self.xid, request.type) + request.serialize())

    def receive(self) -> tuple[ReplyHeader, Any]:
        """The response to the oldest request. Events before it go to `on_event`."""
        while True:
            packet = self._packet()
            header, offset = ReplyHeader.deserialize(packet, 0)
            if header.xid != EVENT_XID:
                break
            self.on_event(Watch.deserialize(packet, offset)[0].path)
        xid, request = self.pending.popleft()
        if header.xid != xid:
            raise Failure(f"per-client order: {header} is not the response to xid {xid}")
        return header, request.deserialize(packet, offset) if offset < len(packet) else None

    def _write(self, packet: bytes) -> None:
        self.socket.sendall(struct.pack("!i", len(packet)) + packet)

    def _packet(self) -> bytes:
        return self._read(int.from_bytes(self._read(4), "big"))

    def _read(self, size: int) -> bytes:
        if len(data := self.input.read(size)) < size:
            raise ConnectionResetError("the server has closed the connection")
        return data
