"""A single node with an authorizer, and the resources that the requests of the matrix refer to.

Every change returns only when the node shows it, so that no outcome depends on timing.
"""

from contextlib import contextmanager

from acl_sets import SUPER_USER, Acl, acl_filter, creation
from cluster import free_ports
from node import PLAIN_MODULE, STANDARD_AUTHORIZER, formatted_node, prefixed, single_properties
from outcome import error_codes
from waiting import Failure, NotYet, until
from wire_format import Connection, batch

BROKER, CONTROLLER = LISTENERS = ["BROKER", "CONTROLLER"]
USERS = ["node", "admin", "alice", "bob"]
# Each is the name of a topic, a group and a transactional id.
EXISTING = ["sales", "audit"]
CONSUMER_GROUP = "sales-members"
DOOMED_TOPIC = "sales-doomed"
HOUR_MS = 3_600_000
POLL_SECONDS = 0.01
UNKNOWN_TOPIC = 3


def password(user):
    return f"{user}-secret"


def properties(ports, allow_everyone):
    users = " ".join(f'user_{user}="{password(user)}"' for user in USERS)
    login = f'username="node" password="{password("node")}"'
    jaas = {"plain.sasl.jaas.config": f"{PLAIN_MODULE} {login} {users};"}
    return single_properties({name: f"127.0.0.1:{port}" for name, port in ports.items()}) | {
        "listener.security.protocol.map": ",".join(f"{name}:SASL_PLAINTEXT" for name in ports),
        "inter.broker.listener.name": BROKER,
        "sasl.enabled.mechanisms": "PLAIN",
        "sasl.mechanism.inter.broker.protocol": "PLAIN",
        "sasl.mechanism.controller.protocol": "PLAIN",
        **prefixed(BROKER, jaas),
        **prefixed(CONTROLLER, jaas),
        "authorizer.class.name": STANDARD_AUTHORIZER,
        "super.users": f"User:node; User:{SUPER_USER.user}",
        "allow.everyone.if.no.acl.found": str(allow_everyone).lower(),
        "offsets.topic.num.partitions": 1,
        "transaction.state.log.num.partitions": 1,
        "transaction.state.log.replication.factor": 1,
        "transaction.state.log.min.isr": 1,
        # The open transaction, the group member and idle connections outlive the run.
        "transaction.max.timeout.ms": HOUR_MS,
        "group.consumer.session.timeout.ms": HOUR_MS,
        "group.consumer.max.session.timeout.ms": HOUR_MS,
        "connections.max.idle.ms": HOUR_MS,
    }


@contextmanager
def running(kind, klamm, folder, allow_everyone):
    """Runs a node of "klamm" or "kafka", and yields it as a Server with its resources."""
    ports = {name: port for port, name in enumerate(LISTENERS, free_ports(len(LISTENERS)))}
    settings = properties(ports, allow_everyone)
    # Kafka would log a stack trace for most denials.
    node = formatted_node(kind, klamm, folder, settings, ["--standalone"], KAFKA_LOG_LEVEL="FATAL")
    server = Server(ports)

    def is_registered():
        node.check()
        return server.send("DescribeCluster", {})["Brokers"]

    with node:
        until("the broker is registered", is_registered)
        server.create_resources()
        yield server
        node.check()
        server.disconnect()


class Server:
    """The connections of all clients to a node, and the changes that a super user makes."""

    def __init__(self, ports):
        self.ports = ports
        self.connections = {}
        self.topic_ids = {}

    def connection(self, client, listener=BROKER):
        if (client, listener) not in self.connections:
            port, (user, host) = self.ports[listener], client
            self.connections[client, listener] = Connection(port, host, user, password(user))
        return self.connections[client, listener]

    def disconnect(self):
        while self.connections:
            self.connections.popitem()[1].close()

    def send(self, api, fields, version=None, listener=BROKER):
        return self.connection(SUPER_USER, listener).send(api, fields, version)

    def expect(self, api, fields, version=None, listener=BROKER):
        """Sends a request that must succeed."""
        response = self.send(api, fields, version, listener)
        if error_codes(response):
            raise NotYet(f"{api}: {response}")
        return response

    def retry(self, api, fields, version=None):
        """Sends a request until it succeeds."""
        return soon(f"{api} succeeds", lambda: self.expect(api, fields, version))

    def set_acls(self, acls):
        """Replaces all ACLs, and waits for the authorizers of the broker and the controller."""
        creations = [creation(acl) for acl in sorted(acls)]
        self.expect("DeleteAcls", {"Filters": [acl_filter()]})
        self.expect("CreateAcls", {"Creations": creations})
        wanted = {tuple(each.values()) for each in creations}
        soon("the ACLs are visible", lambda: all(self._acls(it) == wanted for it in LISTENERS))

    def settled_acls(self):
        """The broker's ACLs, once it has applied all earlier changes and then a marker."""
        marker = creation(Acl("Allow", "User:marker", "*", "Read", "Topic", "literal", "marker"))
        self.expect("CreateAcls", {"Creations": [marker]})
        soon("the marker is visible", lambda: tuple(marker.values()) in self._acls(BROKER))
        return sorted(self._acls(BROKER))

    def _acls(self, listener):
        resources = self.expect("DescribeAcls", acl_filter(), listener=listener)["Resources"]
        return {
            (each["ResourceType"], each["ResourceName"], each["PatternType"], *acl.values())
            for each in resources
            for acl in each["Acls"]
        }

    def create_topic(self, name):
        topic = {"Name": name, "NumPartitions": 2, "ReplicationFactor": 1}
        self.expect("CreateTopics", {"Topics": [topic], "TimeoutMs": HOUR_MS})
        self.await_topic(name, 2)

    def await_topic(self, name, partition_count):
        partitions = [{"PartitionIndex": it, "Timestamp": -1} for it in range(partition_count)]
        topics = [{"Name": name, "Partitions": partitions}]
        self.retry("ListOffsets", {"ReplicaId": -1, "Topics": topics})
        self.topic_ids[name] = self.retry("Metadata", describing(name))["Topics"][0]["TopicId"]

    def delete_topic(self, name):
        self.expect("DeleteTopics", {"Topics": [{"Name": name}], "TimeoutMs": HOUR_MS})
        self.await_no_topic(name)

    def await_no_topic(self, name):
        def is_unknown():
            return error_codes(self.send("Metadata", describing(name))) == {UNKNOWN_TOPIC}

        soon(f"{name} is deleted", is_unknown)

    def create_resources(self):
        """Partition 0 of each topic gets a record, committed offsets and an open transaction."""
        for name in [*EXISTING, DOOMED_TOPIC]:
            self.create_topic(name)
        records = [{"Index": 0, "Records": batch()}]
        topics = [{"TopicId": self.topic_ids[it], "PartitionData": records} for it in EXISTING]
        self.expect("Produce", {"Acks": -1, "TimeoutMs": HOUR_MS, "TopicData": topics})
        for key_type in (0, 1):
            self.retry("FindCoordinator", {"KeyType": key_type, "CoordinatorKeys": EXISTING})
        for name in EXISTING:
            self._commit_offsets(name)
            self._begin_transaction(name)
        assigned = self.join(SUPER_USER, CONSUMER_GROUP, {"SubscribedTopicNames": EXISTING})
        if assigned != sorted(EXISTING):
            raise Failure(f"the member of {CONSUMER_GROUP} has got {assigned}")

    def _commit_offsets(self, group):
        offsets = [{"PartitionIndex": 0, "CommittedOffset": 1}]
        topics = [{"TopicId": self.topic_ids[it], "Partitions": offsets} for it in EXISTING]
        self.retry("OffsetCommit", {"GroupId": group, "Topics": topics})

    def _begin_transaction(self, name):
        init = {"TransactionalId": name, "TransactionTimeoutMs": HOUR_MS}
        producer = self.retry("InitProducerId", init)
        fields = {
            "V3AndBelowTransactionalId": name,
            "V3AndBelowProducerId": producer["ProducerId"],
            "V3AndBelowProducerEpoch": producer["ProducerEpoch"],
            "V3AndBelowTopics": [{"Name": topic, "Partitions": [0]} for topic in EXISTING],
        }
        self.retry("AddPartitionsToTxn", fields, 3)

    def join(self, client, group, subscription):
        """Joins a consumer group, and returns the topics of the first assignment that has any."""
        member = {"GroupId": group, "MemberId": "member"}
        fields = member | subscription | {"RebalanceTimeoutMs": HOUR_MS, "TopicPartitions": []}

        def assigned_topics():
            response = self.connection(client).send("ConsumerGroupHeartbeat", fields)
            if response["ErrorCode"]:
                raise Failure(f"join {group}: {response}")
            fields["MemberEpoch"] = response["MemberEpoch"]
            assigned = (response["Assignment"] or {}).get("TopicPartitions", [])
            ids = {topic["TopicId"] for topic in assigned}
            return sorted(name for name, each in self.topic_ids.items() if each in ids)

        return soon(f"the member of {group} has an assignment", assigned_topics)


def describing(topic):
    return {"Topics": [{"Name": topic}], "AllowAutoTopicCreation": False}


def soon(what, is_true):
    return until(what, is_true, poll_seconds=POLL_SECONDS)
