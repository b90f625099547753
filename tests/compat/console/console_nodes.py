"""The cluster of the tests. Clients of PLAINTEXT are super users; those of SASL need ACLs."""

from functools import cached_property

from link import Link
from node import PLAIN_MODULE, SCRAM_MODULE, STANDARD_AUTHORIZER, prefixed
from nodes import IDS, Nodes

USERS = 'user_alice="alice-secret" user_bob="bob-secret"'


class ConsoleNodes(Nodes):
    LISTENERS = ("PLAINTEXT", "SASL", "DISTANT", "CONTROLLER")

    @cached_property
    def links(self) -> dict[int, Link]:
        """The links through which clients reach the listener DISTANT."""
        return {node: Link(self.port(node, "DISTANT"), 0, 1e9) for node in IDS}

    def properties(self, node: int) -> dict[str, object]:
        properties = super().properties(node)
        link = f"127.0.0.1:{self.links[node].port}"
        protocols = dict.fromkeys(self.LISTENERS, "PLAINTEXT") | {"SASL": "SASL_PLAINTEXT"}
        return properties | {
            "advertised.listeners": properties["listeners"].replace(self.address(node, "DISTANT"), link),
            "listener.security.protocol.map": ",".join(map(":".join, protocols.items())),
            "authorizer.class.name": STANDARD_AUTHORIZER,
            "super.users": "User:ANONYMOUS",
            "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-512",
            **prefixed("SASL", {"plain.sasl.jaas.config": f"{PLAIN_MODULE} {USERS};"}),
            **prefixed("SASL", {"scram-sha-512.sasl.jaas.config": f"{SCRAM_MODULE};"}),
            # Enabled, so that tests can show that the console creates no topic.
            "auto.create.topics.enable": "true",
            "default.replication.factor": 3,
            "group.initial.rebalance.delay.ms": 0,
            "broker.heartbeat.interval.ms": 500,
            "broker.session.timeout.ms": 4000,
        }

    def wait_until_ready(self) -> None:
        """Waits until all brokers are unfenced and all replicas are in sync."""
        self._until_admin("all brokers are up", lambda admin: len(admin.list_topics(timeout=5).brokers) == len(IDS))
        self.wait_until_healthy(["--bootstrap-server", self.addresses("PLAINTEXT")])
