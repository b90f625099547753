"""Migrates between Apache ZooKeeper and Klamm: main.py KLAMM SCRATCH [long | VERSION...].

An ensemble under load moves to Klamm and back. With `long`, it then moves a second time, one server
after another, and changes its size; and the files of each version are imported, intact and damaged.
"""

import shutil
import sys
from pathlib import Path

import versions
from files import checksums, export, fail_to_start, replace_with_export
from load import KEYS, Load, dump, populate
from zookeeper import Apache, Ensemble, Klamm


def move_there_and_back(ensemble: Ensemble, klamm: Klamm, load: Load) -> None:
    load.check()
    ensemble.stop()
    before = [checksums(server.folder, "*/version-2/*") for server in ensemble.servers]
    ensemble.start(klamm)
    load.check()
    assert all("digest verified" in server.log() for server in ensemble.servers)
    ensemble.followers()[0].kill()
    load.check()
    # One server is behind, and the other two do not know their last commit.
    ensemble.kill()
    assert before == [checksums(server.folder, "*/version-2/*") for server in ensemble.servers]
    for server in ensemble.servers:
        replace_with_export(klamm, server)
    ensemble.start(Apache())
    load.check()
    # Apache reports a mismatch when it replays transactions that its leader's fuzzy snapshot already has.
    logs = (server.log().rpartition("digest verified")[2] for server in ensemble.servers)
    assert not any("Digests are not matching" in log.partition("Getting a snapshot from leader")[0] for log in logs)
    print("moved to Klamm and back", flush=True)


def move_one_by_one(ensemble: Ensemble, klamm: Klamm, load: Load) -> None:
    for server in [*ensemble.followers(), ensemble.leader()]:
        server.stop()
        fail_to_start(klamm, server, "have changed since Klamm first started")
        for directory in server.folder.glob("*/klamm"):
            shutil.rmtree(directory)
        server.start(klamm)
        load.check()
    ensemble.wait_until_serving()
    print("moved to Klamm one server after another", flush=True)


def restore_to_other_sizes(ensemble: Ensemble, klamm: Klamm, scratch: Path) -> None:
    with ensemble.client() as client:
        expected = dump(client)
    export(klamm, ensemble.leader(), scratch / "backup")
    ensemble.stop()
    for size in (1, 5):
        restored = Ensemble(klamm, scratch / f"size-{size}", size, KEYS)
        for server in restored.servers:
            server.keys["dataLogDir"] = server.folder / "logs"
            shutil.copytree(scratch / "backup/version-2", server.data / "version-2")
        with restored, restored.client() as client:
            assert dump(client) == expected
    print("restored a backup to one server and to five", flush=True)


def migrate_ensemble(klamm: Klamm, scratch: Path, is_long: bool) -> None:
    ensemble = Ensemble(Apache(), scratch / "ensemble", 3, KEYS | {"klamm.import.skipTornTail": "true"})
    for server, method in zip(ensemble.servers, (None, "gz", "snappy"), strict=True):
        server.keys |= {"snapshot.compression.method": method, "dataLogDir": method and server.folder / "logs"}
    with ensemble:
        with ensemble.client() as client:
            populate(client, 100)
            expected = dump(client, "/fixed")
        with Load(ensemble.hosts) as load:
            move_there_and_back(ensemble, klamm, load)
            if is_long:
                move_one_by_one(ensemble, klamm, load)
        trees = []
        for server in ensemble.servers:
            with server.client() as client:
                assert dump(client, "/fixed") == expected
                trees.append(dump(client, "/load"))
        assert trees[0] == trees[1] == trees[2]
        if is_long:
            restore_to_other_sizes(ensemble, klamm, scratch)


def main(binary: str, scratch: str, *arguments: str) -> None:
    is_long = arguments == ("long",)
    if is_long or not arguments:
        migrate_ensemble(Klamm(binary), Path(scratch), is_long)
    for version in versions.VERSIONS if is_long else arguments:
        versions.check(Klamm(binary), Path(scratch) / version, version)


main(*sys.argv[1:])
