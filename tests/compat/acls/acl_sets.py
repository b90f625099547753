"""The clients of the matrix, and the sets of ACLs under which they send their requests.

The resources of all types share their names, so that an ACL of the wrong type would show.
"""

import random
from collections import namedtuple

Client = namedtuple("Client", "user host")
SUPER_USER = Client("admin", "127.0.0.2")
ALICE = Client("alice", "127.0.0.1")
REMOTE_ALICE = Client("alice", "127.0.0.2")
BOB = Client("bob", "127.0.0.2")
CLIENTS = [ALICE, REMOTE_ALICE, BOB]

Acl = namedtuple("Acl", "permission principal host operation type pattern name")

PERMISSIONS = {"Deny": 2, "Allow": 3}
PATTERNS = {"literal": 3, "prefixed": 4}
TYPES = {"Topic": 2, "Group": 3, "Cluster": 4, "TransactionalId": 5, "Token": 6, "User": 7}
OPERATIONS = {
    name: code
    for code, name in enumerate(
        "All Read Write Create Delete Alter Describe ClusterAction DescribeConfigs AlterConfigs "
        "IdempotentWrite CreateTokens DescribeTokens TwoPhaseCommit".split(),
        start=2,
    )
}
OPERATIONS_OF = {
    "Topic": "All Read Write Create Delete Alter Describe DescribeConfigs AlterConfigs",
    "Group": "All Read Delete Describe DescribeConfigs AlterConfigs",
    "Cluster": "All Create Alter Describe ClusterAction DescribeConfigs AlterConfigs "
    "IdempotentWrite",
    "TransactionalId": "All Write Describe TwoPhaseCommit",
    "Token": "All Describe",
    "User": "All CreateTokens DescribeTokens",
}
PERMISSIBLE = [(kind, name) for kind, names in OPERATIONS_OF.items() for name in names.split()]

# Hosts that select the first address, the second, both and neither.
HOSTS = ["127.0.0.1", "127.0.0.0/31", "127.0.0.2", "127.0.0.2/32", "127.0.0.0/8", "0.0.0.0/0"]
HOSTS += ["localhost", "10.0.0.0/8", "::/0"]
RANDOM_SET_COUNT = 24


def patterns(kind):
    """A literal name, a prefix and the wildcard, and then patterns that select less or nothing."""
    if kind == "Cluster":
        return [(pattern, "kafka-cluster") for pattern in ("literal", "prefixed", "literal")]
    name = "User:carol" if kind == "User" else "sales"
    others = [("prefixed", "sales-"), ("literal", "audit"), ("prefixed", "*"), ("literal", "Sales")]
    return [("literal", name), ("prefixed", name[:-1]), ("literal", "*"), *others]


def everything(permission, principal="User:*", host="*", operation="All"):
    return {Acl(permission, principal, host, operation, it, *patterns(it)[2]) for it in TYPES}


def single(permission, kind, operation):
    """One operation for each client: on a name, on a prefix and on the wildcard."""
    return {
        Acl(permission, f"User:{client.user}", client.host, operation, kind, *pattern)
        for client, pattern in zip(CLIENTS, patterns(kind), strict=False)
    }


def random_set(seed):
    draw = random.Random(seed)

    def acl():
        kind, operation = draw.choice(PERMISSIBLE)
        permission = draw.choices(["Allow", "Deny"], [4, 1])[0]
        principal = draw.choice(["User:alice", "User:bob", "User:*", "User:Bob", "Group:*"])
        host = draw.choice(["*", draw.choice(HOSTS)])
        return Acl(permission, principal, host, operation, kind, *draw.choice(patterns(kind)))

    return {acl() for _ in range(draw.choice([10, 40, 120]))}


def basic_sets():
    """Under these, each request is allowed and denied as a whole and in part."""
    sales = {it._replace(pattern="prefixed", name="sales") for it in everything("Allow")}
    return {
        "no ACLs": set(),
        "all allowed, but not to bob": everything("Allow") | everything("Deny", "User:bob"),
        "all on the prefix sales": {it for it in sales if it.type != "Cluster"},
        "all denied, to the super user too": everything("Deny") | everything("Deny", "User:admin"),
    }


def further_sets():
    sets = {}
    for kind, operation in PERMISSIBLE:
        sets[f"only {operation} on {kind}"] = single("Allow", kind, operation)
        denied = single("Deny", kind, operation)
        sets[f"all but {operation} on {kind}"] = everything("Allow") | denied
    for operation in OPERATIONS_OF["Topic"].split()[1:]:
        sets[f"{operation} on all types"] = everything("Allow", "User:alice", "*", operation)
    for host in HOSTS:
        denied = everything("Allow", "User:bob") | everything("Deny", "User:bob", host)
        sets[f"host {host}"] = everything("Allow", "User:alice", host) | denied
    for allowed in patterns("Topic")[:3]:
        sets[f"Write on {allowed}, covered by a Deny or not"] = single("Deny", "Topic", "Write") | {
            Acl("Allow", "User:*", "*", "Write", "Topic", *allowed)
        }
    return sets | {f"random {seed}": random_set(seed) for seed in range(RANDOM_SET_COUNT)}


def creation(acl):
    """The ACL as an entry of CreateAcls."""
    return {
        "ResourceType": TYPES[acl.type],
        "ResourceName": acl.name,
        "ResourcePatternType": PATTERNS[acl.pattern],
        "Principal": acl.principal,
        "Host": acl.host,
        "Operation": OPERATIONS[acl.operation],
        "PermissionType": PERMISSIONS[acl.permission],
    }


def acl_filter(name=None):
    """Selects all ACLs, or those with this resource name."""
    anything = ["ResourceTypeFilter", "PatternTypeFilter", "Operation", "PermissionType"]
    names = {"ResourceNameFilter": name, "PrincipalFilter": None, "HostFilter": None}
    return dict.fromkeys(anything, 1) | names
