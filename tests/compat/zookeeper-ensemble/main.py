"""Sessions and membership on three servers: run zookeeper-ensemble KLAMM SCRATCH [CHECK...]"""

import shutil
import sys
import threading
from pathlib import Path

from kazoo.client import KazooClient
from waiting import expect, until
from zookeeper import WAIT_SECONDS_MAX, Ensemble, Klamm
from zookeeper_network import Network


def session_moves(ensemble: Ensemble) -> None:
    """A session keeps its ephemeral on each server in turn, and its end deletes the ephemeral."""
    first, second, third = ensemble.servers
    with ensemble:
        with first.client() as client:
            session = create_ephemeral(client)
            for source, target in (first, second), (second, third), (third, first):
                client.set_hosts(target.address)
                source.kill()
                expect_session(client, session)
                ensemble.start()
        with second.client() as client:
            expect("the ephemeral of a closed session", client.exists("/ephemeral"), None)


def full_restart(ensemble: Ensemble) -> None:
    """A session survives a stop and a crash of all servers."""
    with ensemble, ensemble.client() as client:
        session = create_ephemeral(client)
        for end in ensemble.stop, ensemble.kill:
            end()
            ensemble.start()
            expect_session(client, session)


def other_ensemble(ensemble: Ensemble) -> None:
    """A server with the longer log of another ensemble neither serves nor changes any data."""
    stranger = ensemble.servers[2]
    other = Ensemble(stranger.program, stranger.folder.with_name("other"), 3)
    with other, other.servers[2].client() as client:
        client.ensure_path("/theirs" * 20)
    with ensemble, ensemble.servers[0].client() as client:
        client.create("/ours")
        stranger.kill()
        shutil.rmtree(stranger.data)
        other.servers[2].data.rename(stranger.data)
        stranger.start()
        until("the server reports its rejection", lambda: "another ensemble" in stranger.log(), WAIT_SECONDS_MAX)
        expect("the mode of the rejected server", stranger.mode(), None)
        client.retry(client.sync, "/")
        expect("the ensemble's znodes", sorted(client.get_children("/")), ["ours", "zookeeper"])
        stranger.kill()
    stranger.data.rename(other.servers[2].data)
    with other, other.servers[2].client() as client:
        expect("the rejected server's znodes", sorted(client.get_children("/")), ["theirs", "zookeeper"])


def slow_links(ensemble: Ensemble) -> None:
    """With 200 ms each way, servers found an ensemble, replicate, fail over and fill an empty disk."""
    Network(ensemble).delay(0.4)
    with ensemble, ensemble.followers()[0].client() as client:
        session = create_ephemeral(client)
        for write in [client.create_async(f"/{number}", bytes(3000)) for number in range(1000)]:
            write.get(timeout=WAIT_SECONDS_MAX)
        leader = ensemble.leader()
        leader.kill()
        expect_session(client, session)
        leader.empty_disk()
        ensemble.start()
        with leader.client() as reader:
            expect("the root on the emptied server", reader.exists("/"), client.exists("/"))


def lost_replication(ensemble: Ensemble) -> None:
    """A follower that reaches only the second port of its peers does not serve stale data forever."""
    network = Network(ensemble)
    with ensemble, (follower := ensemble.followers()[0]).client(timeout=10) as client:
        is_disconnected = threading.Event()
        client.add_listener(lambda _: is_disconnected.set())
        for route, (first_port, _) in network.routes.items():
            if follower in route:
                first_port.is_up.clear()
        with ensemble.leader().client() as writer:
            writer.create("/new")
        until("the follower disconnects its client", is_disconnected.is_set, WAIT_SECONDS_MAX)
        network.heal()
        client.retry(client.get, "/new")


def create_ephemeral(client: KazooClient) -> int:
    """Returns the id of the session."""
    client.create("/ephemeral", ephemeral=True)
    return client.client_id[0]


def expect_session(client: KazooClient, session: int) -> None:
    stat = client.retry(client.set, "/ephemeral", b"")
    expect("the session and the ephemeral's owner", (client.client_id[0], stat.ephemeralOwner), (session, session))


CHECKS = {check.__name__: check for check in (session_moves, full_restart, other_ensemble, slow_links, lost_replication)}

if __name__ == "__main__":
    klamm, scratch, *names = sys.argv[1:]
    for check in [CHECKS[name] for name in names] or CHECKS.values():
        check(Ensemble(Klamm(klamm), Path(scratch) / check.__name__, 3))
        print(f"ok {check.__name__}", flush=True)
