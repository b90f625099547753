"""A cluster of Klamm on free ports, whose nodes can be killed."""

import os
import random
import signal
import socket
import subprocess
import sys
from collections import deque
from contextlib import ExitStack

from waiting import Failure

os.environ.setdefault("KLAMM_SCOPE", f"compat-{os.getpid()}")
# Leaves all blocks, so that no node and no program goes on running.
signal.signal(signal.SIGTERM, lambda *_: sys.exit("ended by SIGTERM"))
# `cargo xtask rotation` gives each of the scenarios that run at the same time its own ports.
PORTS = range(*map(int, os.environ.get("KLAMM_XTASK_PORTS", "20000..30000").split("..")))
# A port looks free while its server has not started yet or is killed, so recent ports are not reused.
_recent_ports = deque(maxlen=500)


class Cluster:
    """Its nodes are 1, 2 and so on. They run in the block that it is used in."""

    def __init__(self, klamm, scratch, nodes, properties=None):
        self.klamm = klamm
        self.properties = properties or {}
        self.folder = scratch / "cluster"
        self.warnings = scratch / "warnings"
        self.nodes = range(1, nodes + 1)
        self.port = free_ports(2 * nodes) + nodes
        self.bootstrap = ",".join(f"127.0.0.1:{self.port + node}" for node in range(nodes))

    def __enter__(self):
        self._command("start", "--nodes", len(self.nodes), "--port", self.port)
        if self.properties:
            self._command("stop")
            self._configure()
            self._command("start")
        return self

    def __exit__(self, *_):
        self._command("stop")

    def application_properties(self):
        """The properties with which the application under test connects."""
        return {"bootstrap.servers": self.bootstrap}

    def kill(self, node):
        """As by a crash."""
        self._command("kill", node)

    def start(self, node):
        self._command("start", node)

    def tool(self, name, *arguments):
        """What one of Klamm's tools prints. It warns of each broker that is gone."""
        command = [self.klamm, name, "--bootstrap-server", self.bootstrap, *arguments]
        with open(self.warnings, "a") as warnings:
            done = subprocess.run(
                list(map(str, command)), stdout=subprocess.PIPE, stderr=warnings, text=True
            )
        if done.returncode != 0:
            raise Failure(f"{name}: ended with {done.returncode}, see {self.warnings}")
        return done.stdout

    def create_topic(self, name, partitions, *configs):
        options = [word for config in configs for word in ("--config", config)]
        self.tool("topics", "--create", "--topic", name, "--partitions", partitions, *options)

    def _configure(self):
        lines = "".join(f"{key}={value}\n" for key, value in self.properties.items())
        for properties in self.folder.glob("*/server.properties"):
            with open(properties, "a") as file:
                file.write("\n" + lines)

    def _command(self, name, *arguments):
        command = [self.klamm, "cluster", name, "--data", self.folder, *arguments]
        subprocess.run(list(map(str, command)), stdout=subprocess.DEVNULL, check=True)


def free_ports(count):
    """The first of so many ports in a row. The system does not give these to others by itself."""
    while True:
        first = random.randrange(PORTS.start, PORTS.stop - count)
        ports = range(first, first + count)
        if any(port in _recent_ports for port in ports):
            continue
        with ExitStack() as held:
            try:
                for port in ports:
                    held.enter_context(socket.create_server(("127.0.0.1", port)))
            except OSError:
                continue
            _recent_ports.extend(ports)
            return first
