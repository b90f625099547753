"""Cases of several requests, in which the node remembers something between two checks."""

from acl_sets import ALICE, Acl
from outcome import outcome
from server import EXISTING

READ_SALES, READ_AUDIT = (
    Acl("Allow", "User:alice", "*", "Read", "Topic", "literal", name) for name in EXISTING
)


def fetch_session(server, version):
    """Yields the outcomes of the fetches of one idle session, while its ACLs change."""
    empty = [{"Partition": 1, "PartitionMaxBytes": 1000}]
    ids = server.topic_ids
    topics = [{"Topic": it, "TopicId": ids[it], "Partitions": empty} for it in EXISTING]
    # It keeps allow.everyone.if.no.acl.found from applying.
    of_bob = READ_SALES._replace(principal="User:bob", name="*")
    steps = {
        "opened": {READ_SALES, READ_AUDIT},
        "an Allow removed": {READ_AUDIT},
        "the Allow restored": {READ_SALES, READ_AUDIT},
        "a Deny added": {READ_SALES, READ_AUDIT, READ_AUDIT._replace(permission="Deny")},
        "all removed": set(),
    }
    fetch = {"SessionId": 0, "SessionEpoch": 0, "Topics": topics}
    for step, acls in steps.items():
        server.set_acls(acls | {of_bob})
        for number in range(3):
            response = server.connection(ALICE).send("Fetch", fetch, version)
            yield f"fetch session v{version}, {step}, fetch {number}", outcome(response)
            fetch = {"SessionId": response["SessionId"], "SessionEpoch": fetch["SessionEpoch"] + 1}


def regex_subscription(server):
    """A pattern selects only the topics that its subscriber may describe."""
    group = "subscribers"
    denied = READ_AUDIT._replace(permission="Deny", operation="Describe")
    server.set_acls({READ_SALES, denied, READ_SALES._replace(type="Group", name=group)})
    topics = server.join(ALICE, group, {"SubscribedTopicRegex": "|".join(EXISTING)})
    yield "the assignment for a pattern", str(topics)


def sequences(server):
    yield from fetch_session(server, 12)
    yield from fetch_session(server, server.connection(ALICE).versions["Fetch"][-1])
    yield from regex_subscription(server)
