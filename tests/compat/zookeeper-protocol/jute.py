"""Encodes ZooKeeper's requests, valid or not, and decodes its responses.

Decoding removes what differs between two servers: times, session ids, and the order of sets.
"""

import struct
from enum import IntEnum
from typing import Any, NamedTuple

from waiting import Failure


class Op(IntEnum):
    CREATE = 1
    DELETE = 2
    EXISTS = 3
    GET_DATA = 4
    SET_DATA = 5
    GET_ACL = 6
    SET_ACL = 7
    GET_CHILDREN = 8
    SYNC = 9
    PING = 11
    GET_CHILDREN2 = 12
    CHECK = 13
    MULTI = 14
    CREATE2 = 15
    RECONFIG = 16
    CHECK_WATCHES = 17
    REMOVE_WATCHES = 18
    CREATE_CONTAINER = 19
    DELETE_CONTAINER = 20
    CREATE_TTL = 21
    MULTI_READ = 22
    AUTH = 100
    SET_WATCHES = 101
    SASL = 102
    GET_EPHEMERALS = 103
    GET_ALL_CHILDREN_NUMBER = 104
    SET_WATCHES2 = 105
    ADD_WATCH = 106
    WHO_AM_I = 107
    ERROR = -1
    CREATE_SESSION = -10
    CLOSE_SESSION = -11


class Error(IntEnum):
    OK = 0
    MARSHALLING = -5
    UNIMPLEMENTED = -6
    BAD_ARGUMENTS = -8
    NO_NODE = -101
    NO_AUTH = -102
    BAD_VERSION = -103
    NO_CHILDREN_FOR_EPHEMERALS = -108
    NODE_EXISTS = -110
    NOT_EMPTY = -111
    INVALID_ACL = -114
    AUTH_FAILED = -115
    NO_WATCHER = -121
    RECONFIG_DISABLED = -123
    QUOTA_EXCEEDED = -125


class Long(int):
    """A field of 8 bytes."""


class Raw(bytes):
    """Bytes without a length."""


class Stat(NamedTuple):
    czxid: int
    mzxid: int
    has_ctime: bool
    has_mtime: bool
    version: int
    cversion: int
    aversion: int
    owner: int
    data_length: int
    child_count: int
    pzxid: int


# The opcode, and then the fields.
Request = tuple[Any, ...]
OPEN_ACL = [(0x1F, "world", "anyone")]
# The methods of Decoder that read the fields of each response.
RESPONSES = {
    Op.CREATE: "buffer",
    Op.CREATE2: "buffer stat",
    Op.CREATE_CONTAINER: "buffer stat",
    Op.CREATE_TTL: "buffer stat",
    Op.EXISTS: "stat",
    Op.GET_DATA: "buffer stat",
    Op.SET_DATA: "stat",
    Op.GET_ACL: "acl stat",
    Op.SET_ACL: "stat",
    Op.GET_CHILDREN: "names",
    Op.GET_CHILDREN2: "names stat",
    Op.SYNC: "buffer",
    Op.MULTI: "results",
    Op.MULTI_READ: "results",
    Op.SASL: "buffer",
    Op.GET_EPHEMERALS: "names",
    Op.GET_ALL_CHILDREN_NUMBER: "number",
    Op.ADD_WATCH: "number",
    Op.WHO_AM_I: "identities",
    Op.ERROR: "number",
}


def create(path: str | bytes, data: bytes | None = b"", acl: list[Any] = OPEN_ACL) -> Request:
    return (Op.CREATE, path, data, acl, 0)


def multi(operations: list[Request], opcode: Op = Op.MULTI) -> Request:
    return (opcode, *((each[0], False, -1, *each[1:]) for each in operations), (-1, True, -1))


def set_quota(path: str, limits: bytes) -> list[Request]:
    base = f"/zookeeper/quota{path}"
    return [create(base), create(f"{base}/zookeeper_limits", limits), create(f"{base}/zookeeper_stats")]


def packet(*fields: Any) -> bytes:
    return encode(encode(fields))


def encode(value: Any) -> bytes:
    """A tuple is a record, and a list is a vector."""
    match value:
        case None:
            return encode(-1)
        case bool():
            return bytes([value])
        case int():
            return value.to_bytes(8 if isinstance(value, Long) else 4, "big", signed=True)
        case Raw():
            return bytes(value)
        case bytes():
            return encode(len(value)) + value
        case str():
            return encode(value.encode())
        case list():
            return encode((len(value), *value))
        case _:
            return b"".join(map(encode, value))


class Decoder:
    """An owner is decoded as its index in `sessions`."""

    def __init__(self, data: bytes, sessions: list[int]) -> None:
        self.data, self.sessions, self.position = data, sessions, 0

    def unpack(self, layout: str) -> tuple[Any, ...]:
        start = self.position
        self.position += struct.calcsize(">" + layout)
        return struct.unpack_from(">" + layout, self.data, start)

    def response(self, opcode: int) -> list[Any]:
        return [getattr(self, field)() for field in RESPONSES.get(opcode, "").split()]

    def number(self) -> int:
        return self.unpack("i")[0]

    def buffer(self) -> bytes | None:
        size = self.number()
        return None if size == -1 else self.unpack(f"{size}s")[0]

    def stat(self) -> Stat:
        stat = Stat(*self.unpack("qqqqiiiqiiq"))
        owner = self.sessions.index(stat.owner)
        return stat._replace(has_ctime=stat.has_ctime > 0, has_mtime=stat.has_mtime > 0, owner=owner)

    def names(self) -> list[Any]:
        return sorted(self.buffer() for _ in range(self.number()))

    def identities(self) -> list[Any]:
        return sorted((self.buffer(), self.buffer()) for _ in range(self.number()))

    def acl(self) -> list[Any]:
        """Sorted, because ZooKeeper expands `auth` in the order of a hash set."""
        return sorted((self.number(), self.buffer(), self.buffer()) for _ in range(self.number()))

    def results(self) -> list[Any]:
        results = []
        while (header := self.unpack("i?i")) != (-1, True, -1):
            results.append((header[0], header[2], self.response(header[0])))
        return results

    def finish(self) -> None:
        if self.position != len(self.data):
            raise Failure(f"a packet has bytes after position {self.position}: {self.data!r}")
