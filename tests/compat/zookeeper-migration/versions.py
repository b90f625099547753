"""Imports the files of one version from each of its snapshots, and starts it on an export."""

import shutil
import struct
import zlib
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from files import fail_to_start, replace_with_export
from load import KEYS, Load, dump, populate
from zookeeper import JAVA, VERSION, Apache, Ensemble, Klamm, Server

VERSIONS = ("3.5.10", "3.6.4", "3.7.2", "3.8.4", VERSION)
HEADER_SIZE = 16


def check(klamm: Klamm, folder: Path, version: str) -> None:
    apache = Apache(version, java=(*JAVA, "-Dfile.encoding=UTF-8"))
    with Ensemble(apache, folder, 1, KEYS) as ensemble:
        [server] = ensemble.servers
        with server.client() as client:
            populate(client, 1000)
            with Load(server.address) as load:
                load.check(40)
            expected = dump(client)

        def compare(program: Klamm | Apache = klamm) -> None:
            ensemble.start(program)
            with server.client() as client:
                found = dump(client)
            ensemble.stop()
            for path in expected | found:
                assert found.get(path) == expected.get(path), (path, found.get(path), expected.get(path))

        ensemble.stop()
        snapshots = listed(server, "snapshot")
        for index in range(len(snapshots)):
            with restoring(server):
                for later in snapshots[index + 1 :]:
                    later.write_bytes(later.read_bytes()[:1000])
                compare()
        if version == VERSION:
            reject_damage(klamm, ensemble)
        compare()
        assert ("digest verified" in server.log()) != version.startswith("3.5")
        replace_with_export(klamm, server)
        compare(apache)
        assert "Digests are not matching" not in server.log()
    print(f"{version}: imported {len(snapshots)} snapshots, and started on the export", flush=True)


def reject_damage(klamm: Klamm, ensemble: Ensemble) -> None:
    [server] = ensemble.servers
    logs = listed(server, "log")
    header, [*earlier, last] = logs[-1].read_bytes()[:HEADER_SIZE], records(logs[-1])
    [zxid] = struct.unpack_from(">q", last, 12)
    cases = [
        (frame(last)[:-9], f"{zxid - bool(earlier):#x}: torn tail", {"klamm.import.skipTornTail": "true"}),
        (frame(last[:-8] + bytes(8)), f"{zxid:#x}: wrong digest", {"digest.enabled": "false"}),
    ]
    for tail, message, remedy in cases:
        with restoring(server):
            for snapshot in listed(server, "snapshot")[1:]:
                snapshot.unlink()
            logs[-1].write_bytes(header + b"".join(map(frame, earlier)) + tail + bytes(4096))
            fail_to_start(klamm, server, f"{logs[-1]} at zxid {message}")
            server.keys |= remedy
            ensemble.start(klamm)
            ensemble.stop()
    with restoring(server):
        for path in [logs[1], *listed(server, "snapshot")[1:]]:
            path.unlink()
        fail_to_start(klamm, server, f"{logs[2]} at zxid 0x{logs[2].suffix[1:]}: gap")
        server.keys["dataLogDir"] = server.folder / "other"
        fail_to_start(klamm, server, "dataDir has transaction logs")
        for path in listed(server, "log"):
            path.unlink()
        fail_to_start(klamm, server, "the transaction logs are missing")


@contextmanager
def restoring(server: Server) -> Iterator[None]:
    """Undoes the block's changes to the server's files and keys."""
    copy, keys = shutil.copytree(server.data, server.folder.with_name("copy")), dict(server.keys)
    yield
    shutil.rmtree(server.data)
    copy.rename(server.data)
    server.keys = keys


def listed(server: Server, kind: str) -> list[Path]:
    return sorted(server.data.glob(f"version-2/{kind}.*"), key=lambda path: int(path.suffix[1:], 16))


def records(log: Path) -> Iterator[bytes]:
    content, position = log.read_bytes(), HEADER_SIZE
    while size := struct.unpack_from(">qi", content, position)[1]:
        yield content[position + 12 : position + 12 + size]
        position += size + 13


def frame(record: bytes) -> bytes:
    return struct.pack(">qi", zlib.adler32(record), len(record)) + record + b"B"
