"""The deliberate differences from Apache ZooKeeper, each with the result on both servers.

The comparison ignores three more:
- Children and ephemerals are sorted, and identities are in the order of authentication. ZooKeeper
  has them in the order of hash sets.
- A pipelined write is checked against the ACL of an earlier `setACL`. ZooKeeper uses the old ACL
  until the `setACL` is committed.
- `zookeeper_stats` is always current. ZooKeeper's response cache, which is disabled here, keeps the
  first version that was read.
"""

from collections.abc import Callable
from typing import Any

from connection import Connection, connect
from jute import Error, Op, create, multi, set_quota
from waiting import expect
from zookeeper import Server


def a_wrong_password_does_not_disconnect_the_owner_of_the_session(client: Connection) -> bool:
    other = client.successor()
    other.password = bytes(16)
    expect("the timeout for a wrong password", other.handshake()[0], 0)
    return client.call((Op.PING,)) is not None


def an_unknown_session_expires_even_if_its_client_is_ahead(client: Connection) -> int | None:
    """After the data was deleted, ZooKeeper's clients reconnect in vain."""
    zxid = client.call((Op.CLOSE_SESSION,)).zxid
    response = client.successor().handshake(zxid + 1000)
    return response and response[0]


def a_hard_quota_counts_the_earlier_operations_of_a_multi(client: Connection) -> int:
    client.pipeline([create("/limited"), *set_quota("/limited", b"count=-1,bytes=-1=;countHardLimit=2")])
    return client.call(multi([create("/limited/a"), create("/limited/b")])).body[0][1][1]


def only_the_leader_uses_delete_container(client: Connection) -> int:
    """ZooKeeper checks no ACL for this opcode."""
    client.call(create("/container"))
    return client.call((Op.DELETE_CONTAINER, "/container")).error


def a_null_string_is_empty(client: Connection) -> int:
    return client.call((Op.EXISTS, None, False)).error


def a_null_list_is_empty(client: Connection) -> int:
    return client.call((Op.SET_WATCHES, 0, 0, None, None, None)).error


def an_invalid_path_is_echoed_in_utf8(client: Connection) -> bytes:
    """ZooKeeper encodes each half of a surrogate pair."""
    return client.call((Op.SYNC, "/😀")).body[0]


def the_empty_path_has_the_descendants_of_the_root(client: Connection) -> int:
    empty, root = (client.call((Op.GET_ALL_CHILDREN_NUMBER, path)).body[0] for path in ("", "/"))
    return empty - root


def a_malformed_write_takes_a_zxid_like_any_failed_write(client: Connection) -> int:
    before = client.zxid()
    return client.call((Op.CREATE, "/truncated")).zxid - before


# The results on Apache ZooKeeper and on Klamm.
DIFFERENCES: dict[Callable[[Connection], Any], list[Any]] = {
    a_wrong_password_does_not_disconnect_the_owner_of_the_session: [False, True],
    an_unknown_session_expires_even_if_its_client_is_ahead: [None, 0],
    a_hard_quota_counts_the_earlier_operations_of_a_multi: [Error.OK, Error.QUOTA_EXCEEDED],
    only_the_leader_uses_delete_container: [Error.OK, Error.UNIMPLEMENTED],
    a_null_string_is_empty: [Error.MARSHALLING, Error.OK],
    a_null_list_is_empty: [Error.MARSHALLING, Error.OK],
    an_invalid_path_is_echoed_in_utf8: [b"/\xed\xa0\xbd\xed\xb8\x80", "/😀".encode()],
    the_empty_path_has_the_descendants_of_the_root: [1, 0],
    a_malformed_write_takes_a_zxid_like_any_failed_write: [0, 1],
}


def check(servers: list[Server]) -> None:
    for case, results in DIFFERENCES.items():
        expect(case.__name__, [case(connect(server)) for server in servers], results)
