"""The procedures of docs/zookeeper/operate.md."""

import shutil
from pathlib import Path

from commands import run
from waiting import until
from zookeeper import Ensemble, Klamm


def check(klamm: Path, folder: Path) -> None:
    """A disk is replaced, and a backup of one server restores all three."""
    with Ensemble(Klamm(klamm), folder, 3) as ensemble:
        with ensemble.client() as client:
            client.create("/saved")
        server = ensemble.leader()
        assert ": leader, " in run(folder, klamm, "zookeeper", "status", server.config)
        run(folder, klamm, "zookeeper", "export", "backup", server.config)
        run(folder, klamm, "zookeeper", "stop", server.config)
        server.kill()
        shutil.rmtree(server.data)
        assert "myid file is missing" in run(folder, klamm, "zookeeper", "start", server.config, code=1)
        server.data.mkdir()
        (server.data / "myid").write_text(str(server.id % 3 + 1))
        assert "not a duplicate" in run(folder, klamm, "zookeeper", "start", server.config, code=1)
        server.empty_disk()
        server.start()
        until("the server votes", lambda: "this server has caught up, and votes again" in server.log(), 60)
        with server.client() as client:
            client.create("/saved/later")
        ensemble.kill()

        for each in ensemble.servers:
            each.empty_disk()
            shutil.copytree(folder / "backup/version-2", each.data / "version-2")
        server.start()
        assert until("the server runs", lambda: server.word("ruok"), 60) == "imok"
        assert server.word("mntr") == "This ZooKeeper instance is not currently serving requests\n"
        assert "needs a majority" in run(folder, klamm, "zookeeper", "status", code=1)
        ensemble.start()
        with ensemble.client() as client:
            assert client.get_children("/saved") == []
