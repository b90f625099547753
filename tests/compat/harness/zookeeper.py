"""A ZooKeeper ensemble on free ports. Each server is Klamm or Apache ZooKeeper, on the same files.

    with Ensemble(Apache(), scratch, 3, {"snapCount": 100}) as ensemble:
        with ensemble.client() as client:
            client.create("/a")
            ensemble.stop()
            ensemble.start(Klamm(klamm))
            ensemble.leader().kill()
"""

import logging
import os
import re
import shutil
import signal
import socket
from collections.abc import Iterable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import maven
from cluster import free_ports
from kazoo.client import KazooClient
from process import Process
from waiting import until

HOST = "127.0.0.1"
VERSION = "3.9.5"
# A JVM that starts with little CPU.
JAVA = ("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")
PORTS_PER_SERVER = 6
WAIT_SECONDS_MAX = 120
DEFAULTS = {
    "tickTime": 2000,
    "initLimit": 10,
    "syncLimit": 5,
    "clientPortAddress": HOST,
    "maxClientCnxns": 0,
    "4lw.commands.whitelist": "*",
    "admin.enableServer": "false",
}

# kazoo warns of every lost connection.
logging.getLogger("kazoo").setLevel(logging.ERROR)


@dataclass(frozen=True)
class Klamm:
    binary: Path | str

    def command(self, server: "Server") -> list[object]:
        return [self.binary, "zookeeper", "start", server.config]


@dataclass(frozen=True)
class Apache:
    version: str = VERSION
    # More Maven coordinates, such as Jetty for the admin server.
    artifacts: tuple[str, ...] = ()
    java: tuple[str, ...] = JAVA

    def class_path(self) -> str:
        """The server, the client and the shell."""
        return maven.class_path(
            f"org.apache.zookeeper:zookeeper:{self.version}",
            "io.dropwizard.metrics:metrics-core:4.1.12.1",
            "org.xerial.snappy:snappy-java:1.1.10.5",
            "commons-cli:commons-cli:1.5.0",
            *self.artifacts,
        )

    def command(self, server: "Server") -> list[object]:
        main = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
        return [*self.java, *server.jvm_options, "-cp", self.class_path(), main, server.config]


Program = Klamm | Apache


class Server(Process):
    """Changes to `program`, `keys`, `environment` and `jvm_options` apply at the next start."""

    def __init__(self, program: Program, folder: Path, number: int, port: int) -> None:
        super().__init__(folder, f"server-{number}", [])
        self.program = program
        self.id = number
        self.port, self.quorum_port, self.election_port = range(port, port + 3)
        # For keys such as secureClientPort and admin.serverPort.
        self.spare_ports = range(port + 3, port + PORTS_PER_SERVER)
        self.address = f"{HOST}:{self.port}"
        self.folder = folder / self.name
        self.config = self.folder / "zoo.cfg"
        self.data = self.folder / "data"
        # The content of zoo.cfg. A key whose value is None is left out.
        self.keys: dict[str, object] = DEFAULTS | {"dataDir": self.data, "clientPort": self.port}
        self.jvm_options: list[str] = []
        self.is_paused = False
        self._create_data()

    def start(self, program: Program | None = None) -> None:
        """Returns at once; see `wait_until_serving`."""
        assert not self.is_running(), f"{self.name} is running"
        self.program = program or self.program
        self.write_config()
        self.command = list(map(str, self.program.command(self)))
        if self.jvm_options:
            self.environment["SERVER_JVMFLAGS"] = " ".join(self.jvm_options)
        self.is_paused = False
        super().start()

    def pause(self) -> None:
        self.child.send_signal(signal.SIGSTOP)
        self.is_paused = True

    def resume(self) -> None:
        self.child.send_signal(signal.SIGCONT)
        self.is_paused = False

    def empty_disk(self) -> None:
        """Leaves only `myid` in the data directory of a stopped server."""
        shutil.rmtree(self.data)
        self._create_data()

    def write_config(self) -> None:
        lines = (f"{key}={value}\n" for key, value in self.keys.items() if value is not None)
        self.config.write_text("".join(lines))

    def wait_until_serving(self) -> None:
        until(f"{self.name} serves", self.mode, WAIT_SECONDS_MAX, poll_seconds=0.1)

    def is_running(self) -> bool:
        return self.child is not None and self.child.poll() is None

    def mode(self) -> str | None:
        """`standalone`, `leader`, `follower`, or None if it does not serve. Fails after a crash."""
        self.check()
        if self.child is None or self.is_paused:
            return None
        try:
            found = re.search(r"^Mode: (\w+)", self.word("srvr"), re.MULTILINE)
        except OSError:
            return None
        return found[1] if found else None

    def word(self, word: str) -> str:
        """The response to a four-letter word."""
        with socket.create_connection((HOST, self.port), timeout=10) as connection:
            connection.sendall(word.encode())
            return b"".join(iter(lambda: connection.recv(65536), b"")).decode()

    def client(self, **options: Any) -> AbstractContextManager[KazooClient]:
        """A client of this server only."""
        return client(self.address, **options)

    def log(self) -> str:
        """The output of all starts."""
        return "".join(path.read_text(errors="replace") for path in (self.output, self.errors))

    def _create_data(self) -> None:
        self.data.mkdir(parents=True, exist_ok=True)
        (self.data / "myid").write_text(f"{self.id}\n")


class Ensemble:
    """Runs in the block that it is used in. Its servers have the ids 1 to `size`.

    A single server is standalone. Klamm gets `jvm_options` in SERVER_JVMFLAGS. Each ensemble needs
    its own `folder`, which is created.
    """

    def __init__(
        self,
        program: Program,
        folder: Path,
        size: int = 1,
        keys: Mapping[str, object] | None = None,
        environment: Mapping[str, str] | None = None,
        jvm_options: Iterable[str] = (),
    ) -> None:
        port = free_ports(size * PORTS_PER_SERVER)
        self.servers = [
            Server(program, folder.resolve(), index + 1, port + index * PORTS_PER_SERVER)
            for index in range(size)
        ]
        # The connect string.
        self.hosts = ",".join(server.address for server in self.servers)
        members = {f"server.{it.id}": f"{HOST}:{it.quorum_port}:{it.election_port}" for it in self.servers}
        options = list(jvm_options)
        for server in self.servers:
            server.keys |= (members if size > 1 else {}) | dict(keys or {})
            server.environment = os.environ | dict(environment or {})
            server.jvm_options += options

    def __enter__(self) -> "Ensemble":
        try:
            self.start()
        except BaseException:
            self.kill()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()

    def start(self, program: Program | None = None) -> None:
        """Starts the servers that were stopped, and waits until all serve."""
        for server in self.servers:
            if server.child is None:
                server.start(program)
        self.wait_until_serving()

    def stop(self) -> list[int]:
        """Sends SIGTERM to all running servers at once. Returns their exit codes."""
        codes = [server.wait(WAIT_SECONDS_MAX) for server in self._signal(signal.SIGTERM)]
        self.kill()
        return codes

    def kill(self) -> None:
        self._signal(signal.SIGKILL)
        for server in self.servers:
            server.kill()

    def wait_until_serving(self) -> None:
        # A list, so that a crash of any server is noticed.
        until("all servers serve", lambda: all([it.mode() for it in self.servers]), WAIT_SECONDS_MAX, 0.1)

    def leader(self) -> Server:
        """Waits until exactly one server is the leader, or is standalone."""

        def find() -> Server | None:
            leaders = [server for server in self.servers if server.mode() in ("leader", "standalone")]
            return leaders[0] if len(leaders) == 1 else None

        return until("one server leads", find, WAIT_SECONDS_MAX, poll_seconds=0.1)

    def followers(self) -> list[Server]:
        leader = self.leader()
        return [server for server in self.servers if server is not leader]

    def client(self, **options: Any) -> AbstractContextManager[KazooClient]:
        return client(self.hosts, **options)

    def _signal(self, number: int) -> list[Server]:
        running = [server for server in self.servers if server.child is not None]
        for server in running:
            server.child.send_signal(number)
        return running


@contextmanager
def client(hosts: str, **options: Any) -> Iterator[KazooClient]:
    """A connected client that reconnects with a short backoff. The options are KazooClient's."""
    backoff = {"max_tries": -1, "delay": 0.05, "max_delay": 0.2}
    defaults = {"timeout": 30, "connection_retry": backoff, "command_retry": backoff | {"deadline": WAIT_SECONDS_MAX}}
    kazoo = KazooClient(hosts, **(defaults | options))
    kazoo.start(WAIT_SECONDS_MAX)
    try:
        yield kazoo
    finally:
        kazoo.stop()
        kazoo.close()
