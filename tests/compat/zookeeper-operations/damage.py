"""A server whose own files have lost acknowledged writes."""

import os
from pathlib import Path

from commands import run
from zookeeper import Ensemble, Klamm


def check_short_log(klamm: Path, folder: Path) -> None:
    """A truncated or deleted segment stops the start, until the operator accepts the loss."""
    with Ensemble(Klamm(klamm), folder) as ensemble:
        server = ensemble.servers[0]
        with server.client() as client:
            client.create("/kept")
            client.create("/lost", b"x" * 10_000)
        ensemble.stop()
        segment = next(server.data.rglob("*.log"))
        os.truncate(segment, segment.stat().st_size - 5000)
        start = (folder, klamm, "zookeeper", "start", server.config)
        for _ in range(2):
            assert "were committed" in run(*start, code=1)
        segment.rename(folder / "segment")
        assert "it ends at offset 0" in run(*start, code=1)
        (folder / "segment").rename(segment)
        for checkpoint in segment.parent.glob("*-offset-checkpoint"):
            checkpoint.unlink()
        ensemble.start()
        with server.client() as client:
            assert client.get_children("/") == ["kept", "zookeeper"]


def check_emptied_log(klamm: Path, folder: Path) -> None:
    """An emptied directory is a lost log, not a new one."""
    with Ensemble(Klamm(klamm), folder) as ensemble:
        server = ensemble.servers[0]
    for file in server.data.glob("klamm/zookeeper-0/*"):
        file.unlink()
    assert "the log is missing" in run(folder, klamm, "zookeeper", "start", server.config, code=1)
