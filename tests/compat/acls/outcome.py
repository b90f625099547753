"""The part of a response that authorisation decides: error codes, and which entries it has."""

from wire_format import NO_ID

KEPT = {
    *("Name", "Topic", "TopicName", "GroupId", "TransactionalId", "Key", "ResourceName", "User"),
    *("Index", "Partition", "PartitionIndex", "NumPartitions", "CommittedOffset", "PrincipalName"),
}
KEPT_SUFFIXES = ("ErrorCode", "AuthorizedOperations")
# Their content does not depend on ACLs, and differs between the servers.
IGNORED = {"ApiKeys", "NodeEndpoints", "CurrentLeader", "DivergingEpoch", "SnapshotId"}


def outcome(value):
    """A text without ids, times and messages, in which arrays are sorted."""
    if isinstance(value, list):
        return "[" + " ".join(sorted(filter(None, map(outcome, value)))) + "]"
    if not isinstance(value, dict):
        return ""
    parts = []
    for name, field in value.items():
        if name in KEPT or name.endswith(KEPT_SUFFIXES):
            parts.append(f"{name}={field}")
        elif name in ("TopicId", "Records"):
            parts.append(f"{name}={'none' if field in (NO_ID, b'', None) else 'present'}")
        elif name not in IGNORED and (inner := outcome(field)) not in ("", "[]"):
            parts.append(f"{name}={inner}")
    return "{" + " ".join(parts) + "}"


def error_codes(value):
    """The codes at any depth of a response, without NONE."""
    if isinstance(value, list):
        return set().union(*map(error_codes, value))
    if not isinstance(value, dict):
        return set()
    own = {field for name, field in value.items() if name.endswith("ErrorCode") and field}
    return own | error_codes(list(value.values()))
