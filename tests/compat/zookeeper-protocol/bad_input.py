"""Bad input gets an error or a closed connection, changes no znode, and takes little memory."""

import re
import resource
from pathlib import Path

from connection import Connection, connect
from jute import OPEN_ACL, Error, Long, Op, Raw, create, encode, multi, packet
from waiting import Failure, expect, until
from zookeeper import Server

DEFAULT_MAXBUFFER = 0xFFFFF
INT_MAX = 2**31 - 1
CONNECTIONS = 2000
GROWTH_MIB_MAX = 64


def check(server: Server) -> None:
    client = connect(server)
    client.call(create("/bad", b"kept"))
    reads = [(Op.GET_DATA, "/bad", False), (Op.GET_ALL_CHILDREN_NUMBER, "/")]
    before = [reply.body for reply in client.pipeline(reads)]
    check_packet_lengths(server)
    check_opcodes(server)
    check_fields(client)
    check_paths(client)
    check_announcements(server)
    expect("the tree after bad input", [reply.body for reply in client.pipeline(reads)], before)


def check_maxbuffer(server: Server, limit: int) -> None:
    """A packet of `limit` bytes is the largest. A larger one ends the connection, not the session."""
    client, path = connect(server), f"/limit-{limit}"
    client.call(create(path))
    data = bytes(limit - len(encode((0, Op.SET_DATA, path, b"", -1))))
    expect("the largest packet", client.call((Op.SET_DATA, path, data, -1)).error, Error.OK)
    expect("a larger packet", client.call((Op.SET_DATA, path, data + b"x", -1)), None)
    client = client.successor()
    client.handshake()
    expect("the data after a larger packet", client.call((Op.GET_DATA, path, False)).body[0], data)
    until("the log names the limit", lambda: re.search(rf"{limit + 1}.*jute\.maxbuffer", server.log()))


def check_packet_lengths(server: Server) -> None:
    for opening in (Connection, connect):
        for length in (-1, -INT_MAX - 1, 0, 7, DEFAULT_MAXBUFFER + 1, INT_MAX):
            client = opening(server)
            client.send(encode(length) + bytes(7))
            expect(f"a packet of {length} bytes", client.receive(), None)
    for length in (-2, INT_MAX):
        client = Connection(server)
        client.send(packet(0, Long(0), 10_000, Long(0), length))
        expect(f"a password of {length} bytes", client.receive(), None)
    until("the log names the length", lambda: f"announces {INT_MAX} bytes" in server.log())


def check_opcodes(server: Server) -> None:
    """Includes the opcodes that only the log has. The request after it is not executed."""
    for opcode in (0, 999, INT_MAX, Op.ERROR, Op.CREATE_SESSION, Op.DELETE_CONTAINER, -1000):
        rejected, following = connect(server).pipeline([(opcode, "/bad"), create("/bad/following")])
        expect(f"opcode {opcode}", (rejected.error, following), (Error.UNIMPLEMENTED, None))
    until("the log names the opcode", lambda: "opcode 999" in server.log())


def check_fields(client: Connection) -> None:
    requests = []
    for length in (-2, -INT_MAX - 1, 1000, INT_MAX):
        requests += [(Op.GET_DATA, length, True), (Op.SET_DATA, "/bad", length, -1)]
        requests += [(Op.CREATE, "/bad/a", b"", length, 0), (Op.SET_WATCHES, Long(0), length, [], [])]
    for opcode, *fields in (create("/bad/a"), multi([create("/bad/a"), (Op.DELETE, "/bad/a", -1)])):
        body = encode(tuple(fields))
        requests += [(opcode, Raw(body[:size])) for size in range(len(body))]
    requests += [(opcode, Raw(encode((opcode, False, -1)) * 100_000)) for opcode in (Op.MULTI, Op.MULTI_READ)]
    for request, reply in zip(requests, client.pipeline(requests), strict=True):
        expect(request, reply and reply.error, Error.MARSHALLING)


def check_paths(client: Connection) -> None:
    for path in ("", "bad", "/bad/", "/bad/.", "/bad/..", "//bad", "/bad\0", "\0bad", "/bad/a\0b", b"/bad/\xff", "/😀"):
        for request in (create(path), (Op.SET_DATA, path, b"", -1), (Op.SET_ACL, path, OPEN_ACL, -1)):
            expect(request, client.call(request).error, Error.BAD_ARGUMENTS)
    for path in ("/bad/../bad", "/./bad", "/bad" * 250_000):
        for request in (create(path), (Op.GET_DATA, path, True), (Op.DELETE, path, -1)):
            expect(request, client.call(request).error, Error.NO_NODE)


def check_announcements(server: Server) -> None:
    """Connections announce the largest packet, as their handshake and after it, and send one byte."""
    descriptors_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (descriptors_max, descriptors_max))
    before = allocated_mib(server)
    for opening in (Connection, connect):
        clients = []
        for _ in range(CONNECTIONS):
            clients.append(opening(server))
            clients[-1].send(encode(DEFAULT_MAXBUFFER) + b"\0")
        expect("a write beside them", connect(server).call((Op.SET_DATA, "/", b"", -1)).error, Error.OK)
        growth = allocated_mib(server) - before
        if growth > GROWTH_MIB_MAX:
            raise Failure(f"{CONNECTIONS} announcements take {growth} MiB")
    print(f"{CONNECTIONS} sessions that announce 1 MiB take {growth} MiB")


def allocated_mib(server: Server) -> int:
    """Unlike the resident size, this includes buffers that were never written."""
    return int(re.search(r"VmData:\s*(\d+)", Path(f"/proc/{server.child.pid}/status").read_text())[1]) >> 10
