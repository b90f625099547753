"""The requests of the matrix.

A request leaves the node as it was, so that cells do not depend on each other: it only validates,
repeats an earlier change, fails after its authorisation, or has a function that undoes it.
"""

from collections import namedtuple

from acl_sets import SUPER_USER, Acl, acl_filter, creation
from node import CLUSTER_ID
from outcome import error_codes
from server import BROKER, CONSUMER_GROUP, CONTROLLER, DOOMED_TOPIC, EXISTING, UNKNOWN_TOPIC
from wire_format import batch, encode_request

# `is_open`: the request needs no ACL. `undo` gets the server and the response.
Request = namedtuple(
    "Request",
    "api label fields versions is_open undo listener",
    defaults=["0+", False, None, BROKER],
)

MISSING = "sales-missing"
NAMES = [*EXISTING, MISSING]
NEW_TOPIC = "sales-new"
UNKNOWN_ID = bytes(range(16))
UNKNOWN_NODE = 99
UNKNOWN_PRODUCER = {"ProducerId": 9999, "ProducerEpoch": 0}
TIMEOUT = {"TimeoutMs": 60_000}
VALIDATE = {"ValidateOnly": True}
CONFIG_TYPES = {"topic": 2, "broker": 4, "logger": 8, "client metrics": 16, "group": 32}
OTHER_CLUSTER = {"ClusterId": CLUSTER_ID[::-1]}


def requests(topic_ids):
    """All requests, for a node whose topics have these ids."""

    def topics(key, names=NAMES, **fields):
        """Entries that have both the name and the id of a topic."""
        return [{key: it, "TopicId": topic_ids.get(it, UNKNOWN_ID), **fields} for it in names]

    forwarded = [*topic_changes(topic_ids), *cluster_changes(), *config_requests()]
    return [
        *record_requests(topics),
        *partition_requests(),
        *metadata_requests(topics),
        *group_requests(),
        *share_requests(topic_ids[EXISTING[0]]),
        *streams_requests(),
        *offset_requests(topics),
        *transaction_requests(topics),
        *broker_requests(),
        *forwarded,
        *(each._replace(listener=CONTROLLER) for each in [*forwarded, *controller_requests()]),
    ]


def named(key="Name", names=NAMES, **fields):
    return [{key: name, **fields} for name in names]


def record_requests(topics):
    def produce(label, records, names, transactional_id=None):
        data = topics("Name", names, PartitionData=[{"Index": 0, "Records": records}])
        fields = {"TransactionalId": transactional_id, "Acks": -1, "TopicData": data}
        return Request("Produce", label, fields | TIMEOUT, "3+")

    transactional = batch(UNKNOWN_PRODUCER["ProducerId"])
    yield produce("", batch(), NAMES)
    yield produce("in a transaction", transactional, ["sales"], "sales")
    yield produce("with an id but outside a transaction", batch(), ["sales"], "audit")
    partition = {"Partition": 0, "CurrentLeaderEpoch": 0, "PartitionMaxBytes": 1000}
    fetch = {"Topics": topics("Topic", Partitions=[partition])}
    yield Request("Fetch", "", fetch)
    replica = {"ReplicaId": UNKNOWN_NODE}
    # Klamm rejects a follower that sends no leader epoch, which the sweep accepts as a difference.
    yield Request("Fetch", "as a follower", fetch | replica | {"ReplicaState": replica}, "9+")


def partition_requests():
    latest = named(Partitions=[{"PartitionIndex": 0, "Timestamp": -1}])
    yield Request("ListOffsets", "", {"ReplicaId": -1, "Topics": latest})
    yield Request("ListOffsets", "as a follower", {"ReplicaId": UNKNOWN_NODE, "Topics": latest})
    first = [{"PartitionIndex": 0, "Offset": 0}]
    yield Request("DeleteRecords", "", {"Topics": named(Partitions=first)} | TIMEOUT)
    epochs = named("Topic", Partitions=[{"Partition": 0, "LeaderEpoch": 0}])
    yield Request("OffsetForLeaderEpoch", "", {"ReplicaId": -1, "Topics": epochs})
    yield Request("DescribeProducers", "", {"Topics": named(PartitionIndexes=[1])})
    yield Request("DescribeLogDirs", "", {"Topics": named("Topic", Partitions=[0])})
    directory = {"Path": "/missing", "Topics": named(Partitions=[0])}
    yield Request("AlterReplicaLogDirs", "", {"Dirs": [directory]})


def metadata_requests(topics):
    def delete_if_created(server, response):
        if error_codes(response) == {UNKNOWN_TOPIC}:
            server.await_topic(NEW_TOPIC, 1)
            server.delete_topic(NEW_TOPIC)

    describe = {
        "AllowAutoTopicCreation": False,
        "IncludeClusterAuthorizedOperations": True,
        "IncludeTopicAuthorizedOperations": True,
    }
    yield Request("Metadata", "of all topics", describe | {"Topics": None}, "1+")
    yield Request("Metadata", "by name", describe | {"Topics": named()}, "4+")
    by_id = [topic | {"Name": None} for topic in topics("Name")]
    yield Request("Metadata", "by id", describe | {"Topics": by_id}, "12+")
    yield Request("Metadata", "creating an invalid topic", {"Topics": named(names=["sales !"])})
    creating = {"Topics": named(names=[NEW_TOPIC])}
    yield Request("Metadata", "creating a topic", creating, "12+", undo=delete_if_created)
    yield Request("DescribeTopicPartitions", "of all topics", {})
    yield Request("DescribeTopicPartitions", "by name", {"Topics": named()})
    yield Request("DescribeCluster", "", {"IncludeClusterAuthorizedOperations": True})


def group_requests():
    for key_type, label in enumerate(["of groups", "of transactions", "of share partitions"]):
        find = {"Key": "sales", "KeyType": key_type, "CoordinatorKeys": NAMES}
        yield Request("FindCoordinator", label, find, ["0+", "1+", "6+"][key_type])
    for group in ("sales", MISSING):
        member = {"GroupId": group, "MemberId": "unknown"}
        join = {"SessionTimeoutMs": 10_000, "ProtocolType": "consumer", "Protocols": named()}
        yield Request("JoinGroup", group, member | join)
        yield Request("SyncGroup", group, member | {"ProtocolType": "a", "ProtocolName": "a"})
        yield Request("Heartbeat", group, member)
        yield Request("LeaveGroup", group, member | {"Members": [{"MemberId": "unknown"}]})
    describe = {"IncludeAuthorizedOperations": True}
    yield Request("DescribeGroups", "", describe | {"Groups": NAMES})
    yield Request("ConsumerGroupDescribe", "", describe | {"GroupIds": [CONSUMER_GROUP, *NAMES]})
    yield Request("ListGroups", "", {})
    yield Request("DeleteGroups", "", {"GroupsNames": [CONSUMER_GROUP, MISSING, "audit-missing"]})
    member = {"GroupId": CONSUMER_GROUP, "MemberId": "unknown", "MemberEpoch": 5}
    for names in (None, ["sales"], NAMES):
        subscription = {"SubscribedTopicNames": names}
        yield Request("ConsumerGroupHeartbeat", f"for {names}", member | subscription)


def share_requests(topic_id):
    """No share group exists, and none is created: "sales" is a classic group."""
    member = {"GroupId": "sales", "MemberId": "unknown"}
    for names in (None, NAMES):
        subscription = {"MemberEpoch": 5, "SubscribedTopicNames": names}
        yield Request("ShareGroupHeartbeat", f"for {names}", member | subscription)
    yield Request("ShareGroupDescribe", "", {"GroupIds": NAMES})
    partitions = [{"TopicId": topic_id, "Partitions": [{"PartitionIndex": 0}]}]
    yield Request("ShareFetch", "", member | {"Topics": partitions})
    yield Request("ShareAcknowledge", "", member | {"MemberId": "other", "ShareSessionEpoch": 5})
    by_topic = named("TopicName", [MISSING], Partitions=[0])
    for label, selected in [("of all", None), ("by topic", by_topic)]:
        groups = named("GroupId", Topics=selected)
        yield Request("DescribeShareGroupOffsets", label, {"Groups": groups})
    for api in ("AlterShareGroupOffsets", "DeleteShareGroupOffsets"):
        yield Request(api, "", {"GroupId": "sales"})
    state = {"GroupId": "", "Topics": [{"TopicId": topic_id, "Partitions": [{"Partition": 0}]}]}
    for verb in ("Initialize", "Read", "Write", "Delete"):
        yield Request(f"{verb}ShareGroupState", "", state)
    yield Request("ReadShareGroupStateSummary", "", state)


def streams_requests():
    """No streams group is created either."""
    member = {"GroupId": "sales", "MemberId": "unknown"}
    yield Request("StreamsGroupHeartbeat", "of a member", member | {"MemberEpoch": 5})
    topology = {"Subtopologies": [{"SubtopologyId": "0", "SourceTopics": NAMES}]}
    tasks = {f"{role}Tasks": [] for role in ("Active", "Standby", "Warmup")}
    join = member | tasks | {"GroupId": "", "Topology": topology}
    yield Request("StreamsGroupHeartbeat", "of no group", join)
    # Without a rebalance timeout, it is refused after its authorization.
    yield Request("StreamsGroupHeartbeat", "with topics", join | {"GroupId": "sales"})
    yield Request("StreamsGroupDescribe", "", {"GroupIds": NAMES})


def offset_requests(topics):
    offsets = topics("Name", Partitions=[{"PartitionIndex": 0, "CommittedOffset": 1}])
    yield Request("OffsetCommit", "", {"GroupId": "sales", "Topics": offsets})
    for label, old, new in [
        ("of all topics", None, None),
        ("by topic", named(PartitionIndexes=[0]), topics("Name", PartitionIndexes=[0])),
    ]:
        fields = {"GroupId": "sales", "Topics": old, "Groups": named("GroupId", Topics=new)}
        yield Request("OffsetFetch", label, fields, "1+" if old else "2+")
    uncommitted = named(Partitions=[{"PartitionIndex": 1}])
    for group in ("sales", MISSING):
        yield Request("OffsetDelete", group, {"GroupId": group, "Topics": uncommitted})


def transaction_requests(topics):
    yield Request("InitProducerId", "without an id", {"TransactionalId": None})
    for name in ("sales", MISSING):
        # The timeout is invalid.
        yield Request("InitProducerId", name, {"TransactionalId": name, "TransactionTimeoutMs": 0})
        producer = {"TransactionalId": name} | UNKNOWN_PRODUCER
        yield Request("AddOffsetsToTxn", name, producer | {"GroupId": "sales"})
        yield Request("EndTxn", name, producer)
    producer = {"TransactionalId": "sales"} | UNKNOWN_PRODUCER
    for names in (["sales"], EXISTING, NAMES):
        transaction = producer | {"Topics": named(names=names, Partitions=[0])}
        of_client = {f"V3AndBelow{name}": value for name, value in transaction.items()}
        yield Request("AddPartitionsToTxn", f"of a client for {names}", of_client, "0-3")
    yield Request("AddPartitionsToTxn", "of a broker", {"Transactions": [transaction]}, "4+")
    offsets = topics("Name", Partitions=[{"PartitionIndex": 0}])
    yield Request("TxnOffsetCommit", "", producer | {"GroupId": "sales", "Topics": offsets})
    marker = UNKNOWN_PRODUCER | {"Topics": named(names=[MISSING], PartitionIndexes=[0])}
    yield Request("WriteTxnMarkers", "", {"Markers": [marker]})
    yield Request("DescribeTransactions", "", {"TransactionalIds": NAMES})
    yield Request("ListTransactions", "", {})


def broker_requests():
    yield Request("DescribeUserScramCredentials", "", {"Users": named(names=["carol"])})
    yield Request("DescribeClientQuotas", "", {})
    yield Request("ListConfigResources", "", {"ResourceTypes": [2, 4, 16]}, "1+")


def topic_changes(topic_ids):
    def delete_if_created(server, response):
        if not response["Topics"][0]["ErrorCode"]:
            server.await_topic(NEW_TOPIC, 1)
            server.delete_topic(NEW_TOPIC)

    def create_if_deleted(server, response):
        if not error_codes(response):
            server.await_no_topic(DOOMED_TOPIC)
            server.create_topic(DOOMED_TOPIC)
            by_id["TopicId"] = topic_ids[DOOMED_TOPIC]

    def creating(names):
        return {"Topics": named(names=names, NumPartitions=1, ReplicationFactor=1)} | TIMEOUT

    def deleting(topic):
        return {"Topics": [topic], "TopicNames": [topic["Name"]]} | TIMEOUT

    yield Request("CreateTopics", "validated", creating([*NAMES, "audit-missing"]) | VALIDATE)
    yield Request("CreateTopics", "", creating([NEW_TOPIC]), "7+", undo=delete_if_created)
    by_name, by_id = {"Name": DOOMED_TOPIC}, {"Name": None, "TopicId": topic_ids[DOOMED_TOPIC]}
    yield Request("DeleteTopics", "by name", deleting(by_name), "5+", undo=create_if_deleted)
    yield Request("DeleteTopics", "by id", deleting(by_id), "6+", undo=create_if_deleted)
    yield Request("DeleteTopics", "missing", deleting({"Name": MISSING}))
    unknown = deleting({"Name": None, "TopicId": UNKNOWN_ID})
    yield Request("DeleteTopics", "by an unknown id", unknown, "6+", is_open=True)
    grown = named(Count=3, Assignments=None)
    yield Request("CreatePartitions", "", {"Topics": grown} | TIMEOUT | VALIDATE)
    yield Request("ElectLeaders", "", {"TopicPartitions": named("Topic", Partitions=[0])})
    cancelled = named(Partitions=[{"PartitionIndex": 0}])
    yield Request("AlterPartitionReassignments", "", {"Topics": cancelled})
    yield Request("ListPartitionReassignments", "", {})


def cluster_changes():
    yield Request("ApiVersions", "", {}, "0-2", is_open=True)
    unrelated = Acl("Allow", "User:carol", "*", "Read", "Topic", "literal", "unrelated")
    yield Request("CreateAcls", "", {"Creations": [creation(unrelated)]})
    yield Request("CreateAcls", "invalid", {"Creations": [creation(unrelated._replace(name=""))]})
    yield Request("DescribeAcls", "", acl_filter("nothing"))
    yield Request("DeleteAcls", "", {"Filters": [acl_filter("nothing")]})
    quota = {
        "Entity": [{"EntityType": "user", "EntityName": "carol"}],
        "Ops": [{"Key": "producer_byte_rate", "Value": 1000}],
    }
    yield Request("AlterClientQuotas", "", {"Entries": [quota]} | VALIDATE)
    deletions = named(names=["carol"], Mechanism=1)
    yield Request("AlterUserScramCredentials", "", {"Deletions": deletions})
    update = {"Feature": "unknown", "MaxVersionLevel": 1}
    yield Request("UpdateFeatures", "", {"FeatureUpdates": [update]} | TIMEOUT)
    log = named("TopicName", ["__cluster_metadata"], Partitions=[{"PartitionIndex": 0}])
    yield Request("DescribeQuorum", "", {"Topics": log})
    yield Request("UnregisterBroker", "", {"BrokerId": UNKNOWN_NODE})
    yield Request("UnregisterController", "", {"ControllerId": UNKNOWN_NODE})
    yield Request("AddRaftVoter", "", OTHER_CLUSTER | TIMEOUT)
    yield Request("RemoveRaftVoter", "", OTHER_CLUSTER)


def config_requests():
    for label, names, key, value in [
        ("topic", NAMES, "retention.ms", "1000"),
        ("group", NAMES, "consumer.heartbeat.interval.ms", "5000"),
        ("broker", ["1"], "log.retention.ms", "1000"),
        ("broker", [""], "log.retention.ms", "1000"),
        ("client metrics", ["sales"], "interval.ms", "1000"),
        ("logger", ["1"], "unknown", "INFO"),
    ]:
        resources = named("ResourceName", names, ResourceType=CONFIG_TYPES[label])
        described = [each | {"ConfigurationKeys": [key]} for each in resources]
        altered = [each | {"Configs": [{"Name": key, "Value": value}]} for each in resources]
        label = f"of {label} {names}"
        yield Request("DescribeConfigs", label, {"Resources": described})
        yield Request("IncrementalAlterConfigs", label, {"Resources": altered} | VALIDATE)
        if key != "unknown":
            yield Request("AlterConfigs", label, {"Resources": altered} | VALIDATE)


def controller_requests():
    describe = {"IncludeClusterAuthorizedOperations": True, "EndpointType": 2}
    yield Request("DescribeCluster", "", describe, "1+")
    yield Request("Fetch", "", OTHER_CLUSTER, "12+")
    for api in ("Vote", "BeginQuorumEpoch", "EndQuorumEpoch", "FetchSnapshot", "UpdateRaftVoter"):
        yield Request(api, "", OTHER_CLUSTER)
    broker = {"BrokerId": UNKNOWN_NODE}
    yield Request("BrokerRegistration", "", broker | OTHER_CLUSTER)
    for api in ("BrokerHeartbeat", "AlterPartition", "AllocateProducerIds", "AssignReplicasToDirs"):
        yield Request(api, "", broker)
    yield Request("ControllerRegistration", "", {"ControllerId": UNKNOWN_NODE}, undo=unregister)
    user = SUPER_USER.user.encode()
    envelope = {
        "RequestData": encode_request("ListPartitionReassignments", 0, TIMEOUT),
        # Version 0 of Kafka's DefaultPrincipalData.
        "RequestPrincipal": b"\0\0\5User" + bytes([len(user) + 1]) + user + b"\0\0",
        "ClientHostAddress": bytes([127, 0, 0, 1]),
    }
    yield Request("Envelope", "in the name of a super user", envelope)


def unregister(server, response):
    if not error_codes(response):
        server.expect("UnregisterController", {"ControllerId": UNKNOWN_NODE})
