"""The commands that start, show and stop a server."""

import json
import os
import socket
import subprocess
from contextlib import ExitStack
from pathlib import Path

from cluster import free_ports
from process import Process
from zookeeper import HOST, Ensemble, Klamm, client


def run(folder: Path, *command: object, code: int | None = 0, **variables: str) -> str:
    """Standard output, and then standard error."""
    words, environment = list(map(str, command)), os.environ | variables
    ran = subprocess.run(words, cwd=folder, env=environment, capture_output=True, text=True, timeout=120, check=False)
    assert code in (None, ran.returncode), ran
    return ran.stdout + ran.stderr


def check_daemon(klamm: Path, folder: Path) -> None:
    """A server starts from the variables of an image, and is found without a file."""
    port, command = free_ports(1), (folder, klamm, "zookeeper")
    variables = {
        "ZOOKEEPER_CLIENT_PORT": str(port),
        "ZOO_CFG_EXTRA": f"clientPortAddress={HOST} admin.enableServer=false dataDir=data dataLogDir=log",
    }
    assert "klamm zookeeper start" in run(folder, klamm, "zookeeper-server-start", "zoo.cfg")
    assert "no ZooKeeper server is running" in run(*command, "status", code=1)
    assert "observers are not" in run(*command, "start", "--override", "peerType=observer", code=1, **variables)
    assert not (folder / "data").exists()
    try:
        assert f"is ready: {HOST}:{port}" in run(*command, "start", "--daemon", **variables)
        assert "already in use" in run(*command, "start", "--daemon", code=1, **variables)
        status = json.loads(run(*command, "status", "--output", "json"))
        assert status == {"address": f"{HOST}:{port}", "mode": "standalone", "zxid": "0x0", "znodes": 5}, status
        run(*command, "stop", "other.cfg", code=1)
        assert "has stopped" in run(*command, "stop")
        run(*command, "status", code=1)
    finally:
        run(*command, "stop", code=None)


def check_script(klamm: Path, folder: Path) -> None:
    """zkServer.sh has ZooKeeper's verbs, messages and exit codes."""
    server = Ensemble(Klamm(klamm), folder, keys={"4lw.commands.whitelist": None}).servers[0]
    script, pid_file = (folder, folder / "bin/zkServer.sh"), server.data / "zookeeper_server.pid"
    (folder / "bin").mkdir()
    script[1].symlink_to(klamm)
    (folder / "conf").symlink_to(server.folder)
    assert "FAILED TO START" in run(*script, "start", code=1)
    server.write_config()
    (folder / "conf/java.env").write_text('W=ruok\nSERVER_JVMFLAGS="-Xmx1g -Dzookeeper.4lw.commands.whitelist=$W"\n')
    assert "Usage: " in run(*script, code=1)
    assert run(*script, "version").startswith("Apache ZooKeeper, version 3.")
    assert "zkServer.sh start-foreground" in run(*script, "print-cmd")
    assert "no zookeeper to stop" in run(*script, "stop")
    assert "Error contacting service" in run(*script, "status", code=1)
    with Process(folder, "bystander", ["sleep", 600]) as bystander:
        pid_file.write_text(str(bystander.child.pid))
        run(*script, "stop")
        bystander.check()
    try:
        assert run(*script, "start").startswith("Starting zookeeper ... STARTED\nUsing config: ")
        first = pid_file.read_text()
        assert f"already running as process {first}." in run(*script, "start", code=1)
        assert server.word("ruok\n") == "imok"
        assert server.word("dump") == "dump is not executed because it is not in the whitelist.\n"
        assert "STOPPED\nStarting zookeeper ... STARTED" in run(*script, "--config", "conf", "restart", "zoo.cfg")
        assert pid_file.read_text() != first
        assert "Client SSL: false.\nMode: standalone\n" in run(*script, "status", server.config)
        assert "is ready" in next(folder.glob("logs/zookeeper-*.out")).read_text()
        server.config.write_text("tickTime=soon")
        assert "STOPPED" in run(*script, "stop")
        run(folder, klamm, "zookeeper", "status", code=1)
    finally:
        run(folder, klamm, "zookeeper", "stop", code=None)


def check_descriptors(klamm: Path, folder: Path) -> None:
    """Clients cannot take the descriptors that snapshots need."""
    server = Ensemble(Klamm(klamm), folder, keys={"snapCount": 10}).servers[0]
    server.write_config()
    command = ["sh", "-c", 'ulimit -n 128; exec "$@"', "sh", klamm, "zookeeper", "start", server.config]
    with Process(folder, "limited", command) as process, client(server.address) as writer, ExitStack() as stack:
        sockets = [stack.enter_context(socket.create_connection((HOST, server.port), 60)) for _ in range(150)]
        assert sockets[-1].recv(1) == b""
        for _ in range(1000):
            writer.create("/a", sequence=True)
            if any(server.data.rglob("*.checkpoint")):
                break
        assert any(server.data.rglob("*.checkpoint"))
        assert "maxCnxns is 64" in process.output.read_text()
