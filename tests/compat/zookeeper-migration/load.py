"""Znodes of every kind, and clients that write while their servers are replaced."""

import struct
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from threading import Event

import zookeeper
from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import ConnectionLoss, SessionMovedError
from kazoo.protocol.serialization import Create2
from kazoo.security import OPEN_ACL_UNSAFE, make_digest_acl
from waiting import until

SESSION_SECONDS = 40
KEYS = {
    "snapCount": 200,
    "preAllocSize": 1024,
    "extendedTypesEnabled": "true",
    "maxSessionTimeout": SESSION_SECONDS * 1000,
}


class CreateContainer(Create2):
    type = 19


class CreateTtl(Create2):
    type = 21

    def serialize(self) -> bytes:
        return super().serialize() + struct.pack(">q", 3_600_000)


def create_special(client: KazooClient, parent: str) -> None:
    """Creates a container and a znode with a TTL, for which kazoo has no call."""
    for request, name, mode in ((CreateContainer, "container", 4), (CreateTtl, "ttl", 5)):
        result = client.handler.async_result()
        client._call(request(f"{parent}/{name}", b"", OPEN_ACL_UNSAFE, mode), result)
        result.get()


def populate(client: KazooClient, count: int) -> None:
    client.create("/fixed/größe", None, makepath=True)
    create_special(client, "/fixed")
    for first in range(0, count, 100):
        multi = client.transaction()
        for index in range(first, first + 100):
            multi.create(f"/fixed/{index}", bytes(100))
        multi.commit()
    client.create("/load")
    client.create("/zookeeper/quota/load/zookeeper_limits", b"count=1000000,bytes=-1", makepath=True)
    client.create("/zookeeper/quota/load/zookeeper_stats", b"count=0,bytes=0")


def dump(client: KazooClient, root: str = "/") -> dict[str, object]:
    """The data, stat and ACL of each znode, except for the server's own configuration."""
    client.sync(root)
    tree, level = {}, [root]
    while level:
        path = level.pop()
        data, acl = client.get_async(path), client.get_acls_async(path)
        tree[path] = (data.get(), acl.get()[0])
        if data.get()[1].numChildren:
            level += [f"{path.rstrip('/')}/{name}" for name in client.get_children(path)]
    tree.pop("/zookeeper/config", None)
    return tree


class Writer:
    """One session with an ephemeral and a record of its acknowledged writes."""

    def __init__(self, client: KazooClient, path: str) -> None:
        self.client, self.path, self.session = client, path, client.client_id[0]
        self.states: list[str] = []
        self.created: list[str] = []
        self.zxids: list[int] = []
        client.add_listener(self.states.append)
        client.create(f"{path}/alive", ephemeral=True, makepath=True)

    def run(self, stop: Event) -> None:
        while not stop.is_set():
            with suppress(ConnectionLoss, SessionMovedError):
                path, stat = self.client.create(f"{self.path}/n", sequence=True, include_data=True)
                self.created.append(path.rpartition("/")[2])
                self.zxids.append(stat.czxid)
                self.churn(path)

    def churn(self, path: str) -> None:
        """Every kind of transaction, with an ACL that no earlier snapshot has."""
        client = self.client
        client.create(f"{path}/child", acl=[*OPEN_ACL_UNSAFE, make_digest_acl(path, "a", read=True)], ephemeral=True)
        client.set_acls(path, [*OPEN_ACL_UNSAFE, make_digest_acl(path, "b", read=True)])
        create_special(client, path)
        for version in (7, 0):
            multi = client.transaction()
            multi.set_data(self.path, path.encode())
            for name in ("child", "container", "ttl"):
                multi.delete(f"{path}/{name}")
            multi.check(path, version)
            multi.commit()

    def check(self) -> None:
        created, zxids = list(self.created), list(self.zxids)
        missing = set(created) - set(self.client.retry(self.client.get_children, self.path))
        assert not missing, f"{self.path} has lost {missing}"
        assert created == sorted(set(created)) and zxids == sorted(set(zxids)), "a name or a zxid went back"
        assert KazooState.LOST not in self.states, "a session has expired"
        assert self.client.retry(self.client.exists, f"{self.path}/alive").ephemeralOwner == self.session


class Load(ExitStack):
    """Three writers, which run in the block that it is used in."""

    def __init__(self, hosts: str) -> None:
        super().__init__()
        pool, self.stop = self.enter_context(ThreadPoolExecutor()), Event()
        clients = [self.enter_context(zookeeper.client(hosts, timeout=SESSION_SECONDS)) for _ in range(3)]
        self.writers = [Writer(client, f"/load/{index}") for index, client in enumerate(clients)]
        self.runs = [pool.submit(writer.run, self.stop) for writer in self.writers]
        self.callback(self.stop.set)

    def check(self, count: int = 15) -> None:
        """Waits for `count` more rounds of each writer, and checks all their writes."""
        targets = {writer: len(writer.created) + count for writer in self.writers}

        def has_advanced() -> bool:
            for run in self.runs:
                if run.done():
                    run.result()
            return all(len(writer.created) >= target for writer, target in targets.items())

        until("the writers advance", has_advanced, SESSION_SECONDS, 0.05)
        for writer in self.writers:
            writer.check()
