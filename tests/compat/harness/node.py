"""Configures, formats and runs nodes of Klamm or of Apache Kafka."""

import os
import subprocess
from collections.abc import Collection, Sequence

from certificates import PEM_TRUST
from cluster import free_ports
from process import KAFKA, Process, kafka
from waiting import Failure

CLUSTER_ID = "iykqZaBdSNekMPfftoQUpg"
DIRECTORY_IDS = {
    1: "AAAAAAAAAAAAAAAAAAAB6Q",
    2: "AAAAAAAAAAAAAAAAAAAB6g",
    3: "AAAAAAAAAAAAAAAAAAAB6w",
}
# The latest metadata.version that both servers support.
RELEASE = os.environ.get("KAFKA_VERSION", "4.3.1").rpartition(".")[0]
STANDARD_AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
PLAIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule required"
SCRAM_MODULE = "org.apache.kafka.common.security.scram.ScramLoginModule required"


class Launcher:
    """Formats a cluster of combined nodes, which run in the block that it is used in.

    `servers` has "klamm" or "kafka" for each node. A subclass sets LISTENERS, which must include
    CONTROLLER, and extends `properties`.
    """

    LISTENERS = ()
    HOSTS = dict.fromkeys((1, 2, 3), "127.0.0.1")
    has_static_voters = False

    def __init__(self, klamm, scratch, servers, **environment):
        self.klamm = klamm
        self.scratch = scratch
        self.environment = environment
        self.ids = range(1, len(servers) + 1)
        self.first_port = free_ports(len(self.ids) * len(self.LISTENERS))
        self.folders = {node: scratch / f"node-{node}" for node in self.ids}
        self.processes = {node: self.create(node, servers[node - 1]) for node in self.ids}

    def __enter__(self):
        for process in self.processes.values():
            process.start()
        return self

    def __exit__(self, *_):
        for process in self.processes.values():
            process.kill()

    def create(self, node, server):
        """Formats a node, and returns its process, which is not started yet."""
        folder, properties = self.folders[node], self.properties(node)
        options = self.format_options()
        return formatted_node(server, self.klamm, folder, properties, options, **self.environment)

    def properties(self, node):
        listeners = {name: self.address(node, name) for name in self.listeners(node)}
        return combined_properties(node, listeners, self.quorum(node))

    def listeners(self, node: int) -> Sequence[str]:
        return self.LISTENERS

    def quorum(self, node: int) -> dict[str, str]:
        """The property with which a node finds the controllers."""
        controllers = {each: self.address(each, "CONTROLLER") for each in self.ids}
        return quorum_property(controllers, self.has_static_voters)

    def format_options(self):
        if self.has_static_voters:
            return []
        voters = (
            f"{node}@{self.address(node, 'CONTROLLER')}:{DIRECTORY_IDS[node]}" for node in self.ids
        )
        return ["--initial-controllers", ",".join(voters)]

    def port(self, node, listener):
        return self.first_port + (node - 1) * len(self.LISTENERS) + self.LISTENERS.index(listener)

    def address(self, node, listener):
        return f"{self.HOSTS[node]}:{self.port(node, listener)}"

    def addresses(self, listener):
        return ",".join(self.address(node, listener) for node in self.ids)

    def config_file(self, node):
        return self.folders[node] / "server.properties"

    def start(self, node, server):
        """Starts a stopped node on its configuration file and its log directory."""
        file = self.config_file(node)
        self.processes[node] = node_process(server, self.klamm, file, **self.environment)
        self.processes[node].start()

    def check(self) -> None:
        """Fails if a node has exited."""
        for process in self.processes.values():
            process.check()


def free_addresses(listeners: Collection[str]) -> dict[str, str]:
    first = free_ports(len(listeners))
    return {name: f"127.0.0.1:{port}" for port, name in enumerate(listeners, first)}


def single_properties(listeners: dict[str, str]) -> dict[str, object]:
    """The only node of a cluster, with these listener addresses. Format it with `--standalone`."""
    quorum = quorum_property({1: listeners["CONTROLLER"]}, is_static=False)
    return combined_properties(1, listeners, quorum) | {"offsets.topic.replication.factor": 1}


def combined_properties(
    node: int, listeners: dict[str, str], quorum: dict[str, str]
) -> dict[str, object]:
    return quorum | {
        "process.roles": "broker,controller",
        "node.id": node,
        "listeners": ",".join(f"{name}://{address}" for name, address in listeners.items()),
        "controller.listener.names": "CONTROLLER",
    }


def quorum_property(controllers: dict[int, str], is_static: bool) -> dict[str, str]:
    if is_static:
        voters = (f"{node}@{address}" for node, address in controllers.items())
        return {"controller.quorum.voters": ",".join(voters)}
    return {"controller.quorum.bootstrap.servers": ",".join(controllers.values())}


def formatted_node(server, klamm, folder, properties, format_options, **environment):
    """Formats a node in a new folder, and returns its process, which is not started yet.

    `server` is "klamm" or "kafka".
    """
    folder.mkdir(parents=True)
    file = folder / "server.properties"
    write_properties(file, properties | {"log.dirs": folder / "data"})
    storage = [klamm, "storage"] if server == "klamm" else [KAFKA, "kafka-storage"]
    options = ["--cluster-id", CLUSTER_ID, "--release-version", RELEASE, "--config", file]
    done = subprocess.run(
        [*storage, "format", *options, *format_options],
        env=os.environ | environment,
        capture_output=True,
        text=True,
    )
    if done.returncode != 0:
        raise Failure(f"format {folder}: {done.stdout}{done.stderr}")
    return node_process(server, klamm, file, **environment)


def node_process(server, klamm, file, **environment):
    """The process of a node with this configuration file. Its output goes next to the file."""
    if server == "klamm":
        return Process(file.parent, server, [klamm, "server", "start", file], **environment)
    return kafka(file.parent, server, "kafka-server-start", file, heap="512m", **environment)


def write_properties(file, properties):
    """Writes a properties file in Java's default encoding."""
    lines = (f"{key}={value}\n" for key, value in properties.items())
    file.write_text("".join(lines), encoding="latin-1")


def prefixed(listener, properties):
    """The properties as overrides for one listener."""
    return {f"listener.name.{listener.lower()}.{key}": value for key, value in properties.items()}


def plain_client(user, password):
    """The properties of a Java client or a tool that logs in with PLAIN."""
    return {
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": "PLAIN",
        "sasl.jaas.config": f'{PLAIN_MODULE} username="{user}" password="{password}";',
    }


def scram_client(user, password, mechanism="SCRAM-SHA-512", options=""):
    """The properties of a Java client or a tool that logs in with SCRAM over TLS."""
    return PEM_TRUST | {
        "security.protocol": "SASL_SSL",
        "sasl.mechanism": mechanism,
        "sasl.jaas.config": f'{SCRAM_MODULE} username="{user}" password="{password}" {options};',
    }
