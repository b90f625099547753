"""Three combined nodes of Klamm or Apache Kafka, with mutual TLS on every listener."""

from confluent_kafka import KafkaError, KafkaException
from confluent_kafka.admin import AdminClient, NewTopic

from certificates import CA, FOLDER, JKS, PKCS12, pem
from cluster import free_ports
from node import formatted_node, prefixed
from waiting import NotYet, until

IDS = (1, 2, 3)
LISTENERS = ("CLIENT", "REPLICATION", "CONTROLLER")
# The key and trust stores of each node, in the order of the listeners.
STORES = {
    1: (pem("node"), JKS, PKCS12),
    2: (JKS, PKCS12, pem("node")),
    3: (pem("v1"), pem("v1"), pem("v1")),
}
# The X.509 version 1 certificate has no SAN, only a host name in its CN.
HOSTS = {1: "127.0.0.1", 2: "127.0.0.1", 3: "localhost"}
DIRECTORY_IDS = {
    1: "AAAAAAAAAAAAAAAAAAAB6Q",
    2: "AAAAAAAAAAAAAAAAAAAB6g",
    3: "AAAAAAAAAAAAAAAAAAAB6w",
}
REQUEST_SECONDS = 10


class Nodes:
    """Formats the nodes. `servers` has "klamm" or "kafka" for each of them."""

    def __init__(self, klamm, scratch, servers):
        self.first_port = free_ports(len(IDS) * len(LISTENERS))
        self.bootstrap = ",".join(self.address(node, "CLIENT") for node in IDS)
        voters = (
            f"{node}@{self.address(node, 'CONTROLLER')}:{DIRECTORY_IDS[node]}" for node in IDS
        )
        options = ["--initial-controllers", ",".join(voters)]
        self.folders = {node: scratch / f"node-{node}" for node in IDS}
        self.processes = {
            node: formatted_node(server, klamm, self.folders[node], self._properties(node), options)
            for node, server in zip(IDS, servers, strict=True)
        }

    def port(self, node, listener):
        return self.first_port + (node - 1) * len(LISTENERS) + LISTENERS.index(listener)

    def address(self, node, listener):
        return f"{HOSTS[node]}:{self.port(node, listener)}"

    def create_topic(self, name, assignment):
        """Retries until a controller is active and the brokers of the assignment are unfenced.

        The first replica of each partition is then its leader.
        """

        def is_created(admin):
            unfenced = admin.list_topics(timeout=REQUEST_SECONDS).brokers
            fenced = set().union(*assignment) - set(unfenced)
            if fenced:
                raise NotYet(f"brokers {fenced} are fenced")
            topic = NewTopic(name, len(assignment), replica_assignment=assignment)
            created = admin.create_topics([topic], request_timeout=REQUEST_SECONDS)[name]
            failure = created.exception()
            if failure and failure.args[0].code() != KafkaError.TOPIC_ALREADY_EXISTS:
                raise failure
            return True

        self._until(f"topic {name} is created", is_created)

    def wait_for_isr(self, topic, isr):
        """Waits until each partition has exactly this ISR, and returns the partitions' leaders."""

        def leaders(admin):
            partitions = admin.list_topics(topic, REQUEST_SECONDS).topics[topic].partitions
            if any(sorted(partition.isrs) != sorted(isr) for partition in partitions.values()):
                raise NotYet(str({index: each.isrs for index, each in partitions.items()}))
            return [partitions[index].leader for index in sorted(partitions)]

        return self._until(f"the ISR of {topic} is {isr}", leaders)

    def _until(self, what, is_true):
        admin = AdminClient(
            {
                "bootstrap.servers": self.bootstrap,
                "security.protocol": "SSL",
                "ssl.ca.location": str(CA),
                "ssl.certificate.location": str(FOLDER / "alice.pem"),
                "ssl.key.location": str(FOLDER / "alice.pem"),
                "reconnect.backoff.max.ms": 500,
                "log_level": 0,
            }
        )

        def attempt():
            for process in self.processes.values():
                process.check()
            try:
                return is_true(admin)
            except KafkaException as failure:
                raise NotYet(str(failure)) from failure

        return until(what, attempt)

    def _properties(self, node):
        properties = {
            "process.roles": "broker,controller",
            "node.id": node,
            "listeners": ",".join(
                f"{name}://127.0.0.1:{self.port(node, name)}" for name in LISTENERS
            ),
            "advertised.listeners": ",".join(
                f"{name}://{self.address(node, name)}" for name in LISTENERS
            ),
            "listener.security.protocol.map": ",".join(f"{name}:SSL" for name in LISTENERS),
            "inter.broker.listener.name": "REPLICATION",
            "controller.listener.names": "CONTROLLER",
            "controller.quorum.bootstrap.servers": ",".join(
                self.address(each, "CONTROLLER") for each in IDS
            ),
            "min.insync.replicas": 2,
            "auto.create.topics.enable": "false",
            "auto.leader.rebalance.enable": "false",
            "ssl.client.auth": "required",
        }
        for listener, stores in zip(LISTENERS, STORES[node], strict=True):
            properties |= prefixed(listener, stores)
        return properties
