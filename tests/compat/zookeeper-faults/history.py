"""The records of clients, and the checks of ZooKeeper's guarantees on them.

A write is a multi that sets a register and creates a sequential znode in the journal. The journal
therefore has the zxid of every write that took effect, acknowledged or not. That gives the state
at each zxid, so linearizability needs no search: each response must match the state at its zxid,
and the order of zxids must agree with real time.
"""

import math
from bisect import bisect_left, bisect_right
from dataclasses import dataclass, field
from itertools import accumulate, pairwise
from typing import Any

from kazoo.exceptions import BadVersionError
from kazoo.protocol.serialization import Close, Create, GetChildren, GetData, Sync, Transaction
from waiting import Failure

REGISTERS = ("/a", "/b", "/c")
JOURNAL = "/journal"
# Has an ephemeral znode for each session, named after its id.
MEMBERS = "/members"
ANY_VERSION = -1
# Servers round their clocks to milliseconds.
CLOCK_ERROR_SECONDS = 0.002


@dataclass
class Call:
    request: Any
    server_id: int
    sent_at: float
    # The other fields keep their defaults if the connection is lost before the response.
    received_at: float = math.inf
    zxid: int | None = None
    result: Any = None
    # The watches that had not fired before the response, each with the zxid at which it was set.
    watches: dict[str, int] = field(default_factory=dict)

    def is_a(self, *kinds: type) -> bool:
        return isinstance(self.request, kinds)


@dataclass
class Session:
    id: int
    password: bytes = field(repr=False)
    timeout_seconds: float
    # The start of the last handshake, write or sync that is known to have reached the leader.
    renewed_at: float
    calls: list[Call] = field(default_factory=list, repr=False)
    has_ephemeral: bool = False
    # The time at which a server reported the session as closed or expired.
    ended_at: float = math.inf


class History:
    """`clients` has each client's sessions, and `journal` the zxid of each written value."""

    def __init__(self, clients: list[list[Session]], journal: dict[bytes, int]) -> None:
        self.journal = journal
        self.sessions = [session for sessions in clients for session in sessions]
        self.clients = [[call for session in sessions for call in session.calls] for sessions in clients]
        self.calls = [call for calls in self.clients for call in calls]
        self.responses = sorted(with_response(self.calls), key=lambda call: call.received_at)
        # The zxid and the value of each version of each register.
        self.versions = {path: [(0, b"")] for path in REGISTERS}
        for call in sorted(filter(self.effect, self.calls), key=self.effect):
            write = call.request.operations[0]
            self.versions[write.path].append((self.effect(call), write.data))

    def check(self) -> None:
        self.check_writes()
        self.check_reads()
        self.check_real_time()
        self.check_client_order()
        self.check_events()
        self.check_ephemerals()

    def check_writes(self) -> None:
        for call in (call for call in self.calls if call.is_a(Transaction)):
            write, zxid = call.request.operations[0], self.effect(call)
            if zxid:
                version = self.version(write.path, zxid)
                require(write.version in (ANY_VERSION, version - 1), "a write ignored its version", call)
            if call.zxid is None:
                continue
            if isinstance(result := call.result[0], Exception):
                is_stale = write.version not in (ANY_VERSION, self.version(write.path, call.zxid))
                require(is_stale and isinstance(result, BadVersionError), "a valid write was rejected", call)
                require(not zxid, "a rejected write took effect", call)
            else:
                require(zxid == call.zxid == result.mzxid, "an acknowledged write is lost or has moved", call, zxid)
                require(result.version == version, "a write has the wrong version", call, version)

    def check_reads(self) -> None:
        for call in (call for call in self.responses if call.is_a(GetData)):
            path, (data, stat) = call.request.path, call.result
            version = self.version(path, call.zxid)
            expected = (version, self.versions[path][version][1])
            require((stat.version, data) == expected, "a read differs from the state at its zxid", call, expected)

    def check_real_time(self) -> None:
        """A write or a sync follows everything that any client had seen when it was sent."""
        seen = list(accumulate((call.zxid for call in self.responses), max, initial=0))
        for call in (call for call in self.calls if call.is_a(Transaction, Sync, Create, Close)):
            floor = seen[bisect_left(self.responses, call.sent_at, key=lambda it: it.received_at)]
            require(self.follows(call, floor), "a write or a sync is not linearizable", call, floor)

    def check_client_order(self) -> None:
        for calls in self.clients:
            for first, second in pairwise(with_response(calls)):
                require(first.zxid <= second.zxid, "a client saw an older state", first, second)
        for session in self.sessions:
            floor = 0
            for call in session.calls:
                require(self.follows(call, floor), "a session's requests were reordered", call, floor)
                floor = self.effect(call) or call.zxid or floor

    def check_events(self) -> None:
        for call in self.responses:
            for path, zxid in call.watches.items():
                is_unchanged = self.version(path, zxid) == self.version(path, call.zxid)
                require(is_unchanged, "a response overtook an event", path, call)

    def check_ephemerals(self) -> None:
        listings = sorted((call for call in self.responses if call.is_a(GetChildren)), key=lambda it: it.zxid)
        for session in self.sessions:
            closes = [call.sent_at for call in session.calls if call.is_a(Close)]
            earliest_end = min([session.renewed_at + session.timeout_seconds - CLOCK_ERROR_SECONDS, *closes])
            require(session.ended_at >= earliest_end, "a session expired early", session)
            if session.has_ephemeral:
                check_ephemeral(session, earliest_end, listings)

    def follows(self, call: Call, zxid: int) -> bool:
        """Whether a call ran on a state that included `zxid`, as far as that is known."""
        effect = self.effect(call)
        return effect > zxid if effect else call.zxid is None or call.zxid >= zxid

    def effect(self, call: Call) -> int | None:
        """The zxid of a write that took effect."""
        return self.journal.get(call.request.operations[0].data) if call.is_a(Transaction) else None

    def version(self, path: str, zxid: int) -> int:
        return bisect_right(self.versions[path], zxid, key=lambda version: version[0]) - 1


def check_ephemeral(session: Session, earliest_end: float, listings: list[Call]) -> None:
    """`listings` are in the order of their zxids, and each was sent together with a sync."""
    responses = with_response(session.calls)
    created = next(call.zxid for call in responses if call.is_a(Create))
    last_alive = max(call.zxid for call in responses if not call.is_a(Close))
    name, is_deleted = str(session.id), False
    for listing in listings[bisect_left(listings, created, key=lambda it: it.zxid) :]:
        if name in listing.result:
            require(not is_deleted, "an ephemeral came back", session, listing)
            require(listing.sent_at < session.ended_at, "an ephemeral outlived its session", session, listing)
        else:
            is_deleted = True
            may_have_ended = listing.zxid > last_alive and listing.received_at >= earliest_end
            require(may_have_ended, "a live session lost its ephemeral", session, listing)


def with_response(calls: list[Call]) -> list[Call]:
    return [call for call in calls if call.zxid is not None]


def require(holds: bool, violation: str, *evidence: object) -> None:
    if not holds:
        raise Failure("\n  ".join([violation, *map(str, evidence)]))
