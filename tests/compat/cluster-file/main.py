"""Rebuilds a generated cluster from its export: main.py KLAMM SCRATCH [SEED]

Apache Kafka gets random topics, settings, ACLs, quotas and users. Klamm applies the export of that
cluster, and a second Klamm node applies the export of the first. Kafka's own tools must then
describe the three clusters alike.
"""

import os
import random
import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from confluent_kafka import admin

from node import STANDARD_AUTHORIZER, formatted_node, free_addresses, single_properties
from process import KAFKA
from waiting import SECONDS_MAX, Failure, expect, until

NAMES = ["orders", "007", "true", "null", "1e3", "a.b", "-x", "shop-connect-status", "app-store-changelog", "_own"]
# These are legal outside the names of topics.
ODD_NAMES = ["a b", "x: y", "#1", "shop.*", "${var.x}", "é€", "it's", "[a]"]
TOPIC_SETTINGS = {
    "cleanup.policy": ["compact", "compact,delete"],
    "retention.ms": ["-1", "7", "86400001", "7776000000"],
    "retention.bytes": ["0", "1073741824", "1000"],
    "min.cleanable.dirty.ratio": ["0.25", "1"],
    "compression.type": ["zstd", "producer"],
    "message.timestamp.type": ["LogAppendTime"],
}
SETTINGS = [
    "--entity-type brokers --entity-default --add-config log.retention.ms=7776000000,compression.type=lz4",
    "--entity-type groups --entity-name mail --add-config share.record.lock.duration.ms=45000",
    "--entity-type client-metrics --entity-name all --add-config interval.ms=60000,metrics=org.apache",
    "--entity-type users --entity-name 007 --add-config SCRAM-SHA-256=[iterations=8192,password=secret]",
    "--entity-type users --entity-default --add-config producer_byte_rate=1048577",
    "--entity-type users --entity-name a --entity-type clients --entity-default --add-config request_percentage=12.5",
    "--entity-type ips --entity-name 10.0.0.1 --add-config connection_creation_rate=9",
]
DESCRIPTIONS = [
    "kafka-topics --describe --exclude-internal",
    "kafka-acls --list",
    "kafka-configs --describe --entity-type brokers --entity-default",
    "kafka-configs --describe --entity-type users --entity-type clients",
    "kafka-configs --describe --entity-type groups --entity-name mail",
    *(f"kafka-configs --describe --entity-type {kind}" for kind in ("topics", "users", "ips", "client-metrics")),
]


def main(klamm: Path, scratch: Path, seed: int) -> None:
    with (
        node("kafka", klamm, scratch / "source") as source,
        node("klamm", klamm, scratch / "first") as first,
        node("klamm", klamm, scratch / "second") as second,
    ):
        generate(klamm, source, random.Random(seed))
        expected = describe(source)
        for exported, applied in (source, first), (first, second):
            file = scratch / "cluster.yaml"
            file.write_text(run(klamm, "export", "-b", exported))
            secrets = dict.fromkeys(re.findall(r"\{env: (\w+)\}", file.read_text()), "secret")
            run(klamm, "apply", file, "-b", applied, **secrets)
            expect(f"the differences with seed {seed}", sorted(describe(applied) ^ expected), [])
        print(f"{len(expected)} facts are equal in all three clusters")


@contextmanager
def node(server: str, klamm: Path, folder: Path) -> Iterator[str]:
    """Runs a cluster of one node, and yields its address."""
    listeners = free_addresses(["PLAINTEXT", "CONTROLLER"])
    access = {"authorizer.class.name": STANDARD_AUTHORIZER, "super.users": "User:ANONYMOUS"}
    process = formatted_node(server, klamm, folder, single_properties(listeners) | access, ["--standalone"])
    process.start()
    try:
        listing = [klamm, "topics", "list", "-b", listeners["PLAINTEXT"]]
        until(f"{server} responds", lambda: subprocess.run(listing, capture_output=True).returncode == 0)
        yield listeners["PLAINTEXT"]
    finally:
        process.kill()


def generate(klamm: Path, address: str, chance: random.Random) -> None:
    client = admin.AdminClient({"bootstrap.servers": address})
    topics = []
    for name in NAMES:
        keys = chance.sample(list(TOPIC_SETTINGS), chance.randrange(4))
        config = {key: chance.choice(TOPIC_SETTINGS[key]) for key in keys}
        topics.append(admin.NewTopic(name, chance.randint(1, 5), 1, config=config))
    acls = {
        admin.AclBinding(
            chance.choice(["TOPIC", "GROUP", "TRANSACTIONAL_ID"]),
            chance.choice([*NAMES, *ODD_NAMES, "*"]),
            chance.choice(["LITERAL", "PREFIXED"]),
            chance.choice(["User:", "user:"]) + chance.choice([*ODD_NAMES, "007", "*"]),
            chance.choice(["*", "10.0.0.1"]),
            chance.choice(["READ", "WRITE", "DESCRIBE", "ALL"]),
            chance.choice(["ALLOW", "DENY"]),
        )
        for _ in range(200)
    }
    for future in [*client.create_topics(topics).values(), *client.create_acls(list(acls)).values()]:
        future.result(SECONDS_MAX)
    for options in SETTINGS:
        run(klamm, "configs", "--bootstrap-server", address, "--alter", *options.split())


def describe(address: str) -> set[tuple[str, str]]:
    """Returns each fact that Kafka's tools print, with the heading that it belongs to."""
    facts = set()
    for command in DESCRIPTIONS:
        heading, found = command, set()
        for line in run(KAFKA, *command.split(), "--bootstrap-server", address, LC_ALL="C.UTF-8").splitlines():
            # The ids differ, and the settings of topics come from kafka-configs, without inherited values.
            line = re.sub(r"TopicId: \S+|\tConfigs:.*| synonyms=.*", "", line).rstrip()
            heading = heading if line[:1].isspace() or not line else line
            found.add((heading, line))
        if not found:
            raise Failure(f"{command} prints nothing")
        facts |= found
    return facts


def run(*arguments: object, **variables: str) -> str:
    words = list(map(str, arguments))
    environment = os.environ | variables
    done = subprocess.run(words, env=environment, capture_output=True, encoding="utf-8", timeout=SECONDS_MAX)
    if done.returncode != 0:
        raise Failure(f"{' '.join(words)}: {done.stdout}{done.stderr}")
    return done.stdout


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve(), int(sys.argv[3]) if sys.argv[3:] else 1)
