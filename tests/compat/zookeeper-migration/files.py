"""An operator's steps on the files of a stopped server."""

import hashlib
import subprocess
from pathlib import Path

from zookeeper import WAIT_SECONDS_MAX, Klamm, Server


def export(klamm: Klamm, server: Server, target: Path) -> None:
    command = [klamm.binary, "zookeeper", "export", target, server.config]
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL, timeout=WAIT_SECONDS_MAX)


def replace_with_export(klamm: Klamm, server: Server) -> None:
    for directory in server.folder.glob("*/version-2"):
        directory.rename(directory.with_suffix(".old"))
    export(klamm, server, server.data)


def fail_to_start(klamm: Klamm, server: Server, message: str) -> None:
    """Expects this error, and no change in the server's directories."""
    server.write_config()
    before = checksums(server.folder, "**/*")
    command = list(map(str, klamm.command(server)))
    done = subprocess.run(command, capture_output=True, text=True, timeout=WAIT_SECONDS_MAX)
    assert done.returncode == 1 and message in done.stderr, f"expected {message!r}: {done}"
    assert checksums(server.folder, "**/*") == before


def checksums(folder: Path, pattern: str) -> dict[Path, bytes | None]:
    return {path: hashlib.sha256(path.read_bytes()).digest() if path.is_file() else None for path in folder.glob(pattern)}
