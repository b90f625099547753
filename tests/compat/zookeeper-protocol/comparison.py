"""Sends the same requests to both servers, and compares each response, event and zxid."""

from collections import Counter
from collections.abc import Callable
from itertools import groupby
from random import Random
from typing import Any

from connection import Connection, Reply, connect
from generator import Generator
from jute import Error, Op, Request, create, set_quota
from waiting import expect
from zookeeper import Server

CLIENTS = 3
STEPS_PER_ROUND = 200
SOFT_LIMITS = b"count=3,bytes=10"
HARD_LIMITS = [b"count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=5", b"count=2,bytes=-1=;byteHardLimit=25"]

# A connection to Apache ZooKeeper, and one to Klamm.
Pair = list[Connection]


class Comparison:
    def __init__(self, servers: list[Server], random: Random) -> None:
        self.servers, self.random = servers, random
        self.responses: Counter[tuple[int, int]] = Counter()
        self.events: Counter[int] = Counter()
        # ZooKeeper deletes the ephemerals of these transactions in the order of a hash set.
        self.closing_zxids: set[int] = set()

    def compare_handshakes(self) -> None:
        observer = self.connect()
        # Old clients omit the last field.
        options = [{"timeout_ms": each} for each in (-1, 0, 3_700_000, 2**31 - 1)] + [{"read_only": True}, {"read_only": ()}]
        for each in options:
            pair = list(map(Connection, self.servers))
            compare(each, pair, Connection.handshake, **each)
            self.close(pair)
            compare("a closed session", list(map(Connection.successor, pair)), Connection.handshake)
        for lead in (0, 1, 1000):
            zxid = self.call(observer, (Op.PING,))[0].zxid + lead
            compare(f"{lead} zxids ahead", list(map(Connection, self.servers)), Connection.handshake, zxid=zxid)
        compare("a session that is ahead", list(map(Connection.successor, observer)), Connection.handshake, zxid=zxid)
        self.close(observer)

    def run_round(self, number: int) -> None:
        """Each round has its own subtree and sessions."""
        generator = Generator(self.random, f"/round-{number}")
        root, pairs = generator.root, [self.connect() for _ in range(CLIENTS)]
        has_hard_quota = number % 4 == 1
        self.call(pairs[0], create(root), create(f"{root}/kept"))
        for step in range(STEPS_PER_ROUND):
            pair = self.random.choice(pairs)
            if step == 20:
                self.call(pair, *set_quota(root, self.random.choice(HARD_LIMITS) if has_hard_quota else SOFT_LIMITS))
            elif step == 100:
                self.call(pair, *set_quota(f"{root}/a", SOFT_LIMITS))
            elif step == 160:
                self.call(pair, (Op.DELETE, f"/zookeeper/quota{root}/a/zookeeper_limits", -1))
            elif generator.is_rare(30):
                self.reconnect(pair, generator)
            else:
                self.send_random(pair, generator, has_hard_quota)
        usage = [f"/zookeeper/quota{path}/zookeeper_stats" for path in (root, f"{root}/a")]
        for pair in pairs:
            self.call(pair, *((Op.GET_DATA, path, True) for path in [root, *generator.paths, *usage]))
            self.close(pair)

    def send_random(self, pair: Pair, generator: Generator, has_hard_quota: bool) -> None:
        # ZooKeeper validates a write against the quota usage and the ACLs before pending writes.
        kinds = {generator.write: 30, generator.read: 25, generator.watch: 8, generator.multi_read: 4}
        kinds[generator.multi] = 0 if has_hard_quota else 15
        count = 8 if not has_hard_quota and generator.is_rare(15) else 1
        if count == 1:
            kinds |= {generator.set_acl: 6, generator.other: 6, generator.odd_create: 2}
        requests = [kind() for kind in self.random.choices(list(kinds), list(kinds.values()), k=count)]
        for request, reply in zip(requests, self.call(pair, *requests), strict=True):
            if request[0] == Op.CREATE and not reply.error and reply.body[0].decode() != request[1]:
                generator.paths.append(reply.body[0].decode())

    def reconnect(self, pair: Pair, generator: Generator) -> None:
        zxid = self.call(pair, (Op.PING,))[0].zxid
        if generator.is_rare(3):
            self.close(pair)
            pair[:] = self.connect()
            return
        if not generator.is_rare(3):
            self.call(pair, generator.last())
            compare("the end of a connection", pair, Connection.receive)
        successors = list(map(Connection.successor, pair))
        compare("a resumed session", successors, Connection.handshake, zxid=zxid)
        compare("the previous connection", pair, Connection.receive)
        pair[:] = successors
        self.call(pair, generator.set_watches(zxid))

    def connect(self) -> Pair:
        return list(map(connect, self.servers))

    def close(self, pair: Pair) -> None:
        self.closing_zxids.add(self.call(pair, (Op.PING,))[0].zxid + 1)
        self.call(pair, (Op.CLOSE_SESSION,))
        compare("the end of a session", pair, Connection.receive)

    def call(self, pair: Pair, *requests: Request) -> list[Reply]:
        apache, klamm = (connection.pipeline(list(requests)) for connection in pair)
        for request, expected, found in zip(requests, apache, klamm, strict=True):
            expect(request, found and self.ordered(found), expected and self.ordered(expected))
            self.responses[request[0], found.error] += 1
            self.events.update(event[1] for event in found.events)
        return klamm

    def ordered(self, reply: Reply) -> Reply:
        groups = groupby(reply.events, lambda event: event[0])
        return reply._replace(events=[(sorted if zxid in self.closing_zxids else list)(it) for zxid, it in groups])

    def check_coverage(self) -> None:
        rejected = {Op.CHECK, Op.RECONFIG, Op.DELETE_CONTAINER, Op.ERROR, Op.CREATE_SESSION}
        expect("opcodes without a success", {it for it in Op if not self.responses[it, Error.OK]}, rejected)
        expect("errors", {error for _, error in self.responses}, set(Error))
        expect("types of events", set(self.events), {1, 2, 3, 4})


def compare(what: object, pair: Pair, action: Callable[..., Any], **arguments: Any) -> None:
    expected, found = (action(connection, **arguments) for connection in pair)
    expect(what, found, expected)
