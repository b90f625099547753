"""Three nodes as in production-cluster.md, and the operator's access to their machines.

Each node has a loopback address that includes the test's process id, so another cluster cannot take
its ports while it is down.
"""

import os
import re
from collections import namedtuple
from contextlib import closing
from http.client import HTTPConnection

from disks import empty
from node import CLUSTER_ID, quorum_property, write_properties
from nodes import IDS, REQUEST_SECONDS, Nodes
from process import Process
from waiting import SECONDS_MAX, Failure, NotYet

METADATA_LOG = "__cluster_metadata-0"
# No process remains, even if librdkafka aborts the test.
ENDS_WITH_PARENT = ["setpriv", "--pdeathsig", "KILL"]
# Nodes can move from address N to address N + MOVED.
MOVED = 10
# The active controller appends a record at least twice a second, as often as brokers report logs.
SETTLING_APPENDS = 3

Layout = namedtuple("Layout", "name is_static controllers log_dirs metadata_dir")
DYNAMIC = Layout("dynamic", False, IDS, ("data",), "metadata")
STATIC = DYNAMIC._replace(name="static", is_static=True)
DYNAMIC_ONE_DISK = DYNAMIC._replace(name="dynamic-one-disk", metadata_dir="data")
STATIC_ONE_DISK = STATIC._replace(name="static-one-disk", metadata_dir="data")
TWO_DATA_DISKS = DYNAMIC._replace(name="two-data-disks", log_dirs=("data", "more-data"))
ONE_VOTER = STATIC._replace(name="one-voter", controllers=(2,))


class Deployment(Nodes):
    """`layouts` and `HOSTS` may be changed; a node's file is rewritten at each format and start."""

    LISTENERS = ("PLAINTEXT", "CONTROLLER", "METRICS")

    def __init__(self, klamm, scratch, layout):
        self.layouts = dict.fromkeys(IDS, layout)
        self.HOSTS = {node: host(node) for node in IDS}
        super().__init__(klamm, scratch, ["klamm"] * len(IDS))

    def create(self, node, server):
        self.folders[node].mkdir(parents=True)
        self.format(node, *([] if self.layouts[node].is_static else self.format_options()))
        return self._process(node)

    def add_machine(self, node, layout):
        self.layouts[node], self.HOSTS[node] = layout, host(node)
        self.folders[node] = self.scratch / f"node-{node}"
        self.folders[node].mkdir()
        self.processes[node] = self._process(node)

    def change_layout(self, nodes, **changes):
        for node in nodes:
            self.layouts[node] = self.layouts[node]._replace(**changes)

    def listeners(self, node: int) -> tuple[str, ...]:
        return self.LISTENERS[: 2 if node in self.layouts[node].controllers else 1]

    def quorum(self, node: int) -> dict[str, str]:
        layout = self.layouts[node]
        controllers = {each: self.address(each, "CONTROLLER") for each in layout.controllers}
        return quorum_property(controllers, layout.is_static)

    def properties(self, node):
        layout = self.layouts[node]
        is_controller = node in layout.controllers
        return super().properties(node) | {
            "process.roles": "broker,controller" if is_controller else "broker",
            "log.dirs": ",".join(str(self.folders[node] / name) for name in layout.log_dirs),
            "metadata.log.dir": self.metadata_dir(node),
            "default.replication.factor": 3,
            "klamm.metrics.listener": self.address(node, "METRICS"),
        }

    def port(self, node, listener):
        return super().port(IDS[0], listener)

    def addresses(self, listener):
        return ",".join(self.address(node, listener) for node in self.running())

    def running(self):
        return [node for node, process in self.processes.items() if process.child]

    def data_dir(self, node):
        return self.folders[node] / "data"

    def metadata_dir(self, node):
        return self.folders[node] / self.layouts[node].metadata_dir

    def metadata_log(self, node):
        return self.metadata_dir(node) / METADATA_LOG

    def disks(self, node):
        log_dirs = {self.folders[node] / name for name in self.layouts[node].log_dirs}
        return log_dirs | {self.metadata_dir(node)}

    def partition_dir(self, node, name):
        (directory,) = (disk / name for disk in self.disks(node) if (disk / name).exists())
        return directory

    def directory_id(self, node):
        text = (self.metadata_dir(node) / "meta.properties").read_text()
        return re.search(r"directory\.id=(\S+)", text)[1]

    def lose_disks(self, node):
        for disk in self.disks(node):
            empty(disk)

    def format(self, node, *options):
        write_properties(self.config_file(node), self.properties(node))
        self.on_files(node, "storage", "format", "--cluster-id", CLUSTER_ID, *options)

    def on_files(self, node, *arguments):
        """Runs a tool on a node's configuration file, once."""
        return self.tool(*arguments, "--config", self.config_file(node))

    def bootstrap(self):
        return ["--bootstrap-server", self.addresses("PLAINTEXT")]

    def admin(self, name, *arguments):
        """Repeats an idempotent command until it succeeds, and returns its JSON objects."""
        command = [*name.split(), *self.bootstrap(), *arguments]
        return self.until(name, lambda: [self.tool(*command)])[0]

    def until_admin(self, what, is_true):
        """Like `until`, for a predicate that takes librdkafka's admin client."""
        return self._until_admin(what, is_true)

    def launch(self, node):
        """Starts a node, and waits only until it takes part in the quorum's protocol."""
        write_properties(self.config_file(node), self.properties(node))
        self.processes[node].start()
        if node in self.layouts[node].controllers:
            self.until(
                f"node {node} has opened its log", lambda: [self.raft(node, "current_epoch")]
            )
        else:
            self.until(f"node {node} is starting", lambda: self._get(node, "/ready"))

    def start_in_order(self, order, without_vote=()):
        """Starts each node only when the previous nodes have done all that they can without it."""
        for node in order:
            self.launch(node)
            controllers = set(self.layouts[node].controllers)
            voting = controllers.intersection(self.running()).difference(without_vote)
            if 2 * len(voting) > len(controllers) or node == order[-1]:
                self.wait_until_ready()
                if node != order[-1]:
                    self.settle()

    def refused_start(self, node):
        """The output of a start that must fail."""
        known = len(self.log(node))
        write_properties(self.config_file(node), self.properties(node))
        with self.processes[node] as process:
            if process.wait(SECONDS_MAX) != 1:
                raise Failure(f"node {node} has not refused to start: {process.last_words()}")
        return self.log(node)[known:]

    def stop(self, *nodes):
        for node in nodes:
            self.processes[node].check()
            self.processes[node].stop()

    def kill(self, *nodes):
        """All at once, so that no node reacts to the end of another."""
        for node in nodes:
            self.processes[node].check()
            self.processes[node].child.kill()
        for node in nodes:
            self.processes[node].kill()

    def log(self, node):
        return self.processes[node].output.read_text() + self.processes[node].errors.read_text()

    def abstains(self, node):
        return "klammRecovering" in (self.metadata_log(node) / "quorum-state").read_text()

    def active_controller(self):
        return self.admin("metadata-quorum", "describe", "--status")[0]["leader"]

    def raft(self, node, name):
        """A metric of the node's metadata log."""
        _, text = self._get(node, "/metrics")
        if found := re.search(rf"(?m)^kafka_server_raftmetrics_{name} (\S+)", text):
            return int(float(found[1]))
        raise NotYet(f"node {node} has no metric {name}")

    def settle(self):
        """Gives the active controller the opportunity for a premature leader election."""
        node, ends = self.running()[0], set()

        def has_advanced():
            ends.add(self.raft(node, "log_end_offset"))
            return len(ends) > SETTLING_APPENDS

        self.until("the metadata log advances", has_advanced)

    def wait_until_ready(self):
        def is_ready():
            for node in self.running():
                status, reason = self._get(node, "/ready")
                if status != 200:
                    raise NotYet(f"node {node}: {reason}")
            return True

        self.until("the running nodes are ready", is_ready)

    def wait_until_recovered(self):
        self.wait_until_ready()
        self.wait_until_healthy(self.bootstrap())
        voters = [node for node in self.running() if node in self.layouts[node].controllers]
        self.until("all controllers vote", lambda: not any(map(self.abstains, voters)))

    def _process(self, node):
        command = [*ENDS_WITH_PARENT, self.klamm, "server", "start", self.config_file(node)]
        return Process(self.folders[node], "klamm", command)

    def _get(self, node, path):
        address = self.address(node, "METRICS")
        with closing(HTTPConnection(address, timeout=REQUEST_SECONDS)) as connection:
            connection.request("GET", path)
            response = connection.getresponse()
            return response.status, response.read().decode()


def host(number):
    high, low = divmod(os.getpid(), 256)
    return f"127.{high % 254 + 1}.{low}.{number}"
