"""The node configuration after each rolling restart of docs/security/migration.md."""

from enum import IntEnum

from certificates import pem
from node import STANDARD_AUTHORIZER, prefixed, quorum_property, scram_client, write_properties
from nodes import IDS, Nodes

NODE_PASSWORD = "node-secret"
# The principals of the administrator, and of the nodes at brokers and at controllers.
SUPER_USERS = "User:admin;User:node;User:CN=node,O=Klamm"
PROTOCOLS = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER_SSL:SSL"


class Step(IntEnum):
    PLAINTEXT = 0
    LISTENERS_ADDED = 1
    NODES_SWITCHED = 2
    PLAINTEXT_REMOVED = 3


# The first listener of each list is the one that nodes connect to.
BROKER_LISTENERS = {
    Step.PLAINTEXT: ["PLAINTEXT"],
    Step.LISTENERS_ADDED: ["PLAINTEXT", "SASL_SSL"],
    Step.NODES_SWITCHED: ["SASL_SSL", "PLAINTEXT"],
    Step.PLAINTEXT_REMOVED: ["SASL_SSL"],
}
CONTROLLER_LISTENERS = {
    Step.PLAINTEXT: ["CONTROLLER"],
    Step.LISTENERS_ADDED: ["CONTROLLER", "CONTROLLER_SSL"],
    Step.NODES_SWITCHED: ["CONTROLLER_SSL", "CONTROLLER"],
    Step.PLAINTEXT_REMOVED: ["CONTROLLER_SSL"],
}


class MigratingNodes(Nodes):
    LISTENERS = ("PLAINTEXT", "CONTROLLER", "SASL_SSL", "CONTROLLER_SSL")

    def __init__(self, klamm, scratch, has_static_voters):
        self.has_static_voters = has_static_voters
        self.step = Step.PLAINTEXT
        super().__init__(klamm, scratch, ["klamm"] * len(IDS))

    def listeners(self, node: int) -> list[str]:
        return BROKER_LISTENERS[self.step] + CONTROLLER_LISTENERS[self.step]

    def quorum(self, node: int) -> dict[str, str]:
        listener = CONTROLLER_LISTENERS[self.step][0]
        controllers = {each: self.address(each, listener) for each in IDS}
        return quorum_property(controllers, self.has_static_voters)

    def properties(self, node):
        properties = super().properties(node) | {
            "inter.broker.listener.name": BROKER_LISTENERS[self.step][0],
            "controller.listener.names": ",".join(CONTROLLER_LISTENERS[self.step]),
        }
        return properties if self.step == Step.PLAINTEXT else properties | self._security()

    def restart(self, node):
        """Restarts a node with the configuration of the current step."""
        self.processes[node].stop()
        log_directory = {"log.dirs": self.folders[node] / "data"}
        write_properties(self.config_file(node), self.properties(node) | log_directory)
        self.start(node, "klamm")

    def _security(self):
        anonymous = "" if self.step == Step.PLAINTEXT_REMOVED else ";User:ANONYMOUS"
        login = scram_client("node", NODE_PASSWORD)["sasl.jaas.config"]
        return {
            "listener.security.protocol.map": PROTOCOLS,
            **pem("node"),
            **prefixed("CONTROLLER_SSL", {"ssl.client.auth": "required"}),
            "sasl.enabled.mechanisms": "SCRAM-SHA-512",
            "sasl.mechanism.inter.broker.protocol": "SCRAM-SHA-512",
            **prefixed("SASL_SSL", {"scram-sha-512.sasl.jaas.config": login}),
            "authorizer.class.name": STANDARD_AUTHORIZER,
            "super.users": SUPER_USERS + anonymous,
        }
