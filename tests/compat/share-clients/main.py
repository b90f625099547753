"""Four share consumers see the same on Klamm as on Apache Kafka: main.py KLAMM SCRATCH

KAFKA_VERSION must be 4.4.0 or later.

Each worker takes BOOTSTRAP and NAME, which is its group and its topic. It prints the offset, the
value and the delivery count of each record, and each refused acknowledgement. It rejects "invalid",
releases "poison" always and "flaky" once, and accepts the rest. It ends two seconds after its last
record. Then its dead letters are compared.
"""

import subprocess
import sys
from pathlib import Path

from confluent_kafka import Consumer, Producer, TopicPartition

from drivers import CLIENTS, java
from node import Launcher
from waiting import SECONDS_MAX, Failure, until

HERE = Path(__file__).parent
JOBS = ("good", "invalid", "flaky", "poison", "good")
DELIVERIES = [
    *("0 good 1", "1 invalid 1", "2 flaky 1", "2 flaky 2"),
    *("3 poison 1", "3 poison 2", "3 poison 3", "4 good 1"),
]


class Node(Launcher):
    LISTENERS = ("PLAINTEXT", "CONTROLLER")

    def properties(self, node):
        internal = ("offsets.topic", "share.coordinator.state.topic")
        keys = [f"{topic}.{key}" for topic in internal for key in ("replication.factor", "num.partitions")]
        intervals = ("group.share.heartbeat.interval.ms", "group.share.min.heartbeat.interval.ms")
        own = dict.fromkeys([*keys, "share.coordinator.state.topic.min.isr"], 1)
        # A worker ends after two idle seconds, which a backoff could use up. Kafka ignores the key.
        own["klamm.share.release.backoff.ms"] = 0
        return super().properties(node) | own | dict.fromkeys(intervals, 500)

    def tool(self, name, *arguments):
        command = [self.klamm, name, "--bootstrap-server", self.addresses("PLAINTEXT"), *arguments]
        return subprocess.run(command, capture_output=True, check=False).returncode == 0


def prepare(node, name):
    settings = [
        "share.auto.offset.reset=earliest",
        "share.delivery.count.limit=3",
        f"errors.deadletterqueue.topic.name=dlq.{name}",
        "errors.deadletterqueue.copy.record.enable=true",
    ]
    enabled = ("--config", "errors.deadletterqueue.group.enable=true")
    for command in (
        ("topics", "--create", "--topic", name),
        ("topics", "--create", "--topic", f"dlq.{name}", *enabled),
        ("configs", "--alter", "--group", name, "--add-config", ",".join(settings)),
    ):
        if not node.tool(*command):
            raise Failure(f"{command} has failed")
    producer = Producer({"bootstrap.servers": node.addresses("PLAINTEXT")})
    for job in JOBS:
        producer.produce(name, key=name, value=job)
    producer.flush(SECONDS_MAX)


def dead_letters(node, name):
    consumer = Consumer({"bootstrap.servers": node.addresses("PLAINTEXT"), "group.id": "reader"})
    consumer.assign([TopicPartition(f"dlq.{name}", 0, 0)])
    letters = consumer.consume(2, SECONDS_MAX)
    consumer.close()
    return sorted((letter.value(), letter.key(), sorted(letter.headers())) for letter in letters)


def observe(klamm, scratch, server, workers):
    """Checks the deliveries, and returns the dead letters of each worker."""
    letters = {}
    with Node(klamm, scratch / server, [server]) as node:
        until("the node has started", lambda: node.tool("topics", "--list"))
        for name, command in workers.items():
            prepare(node, name)
            command = [*command, node.addresses("PLAINTEXT"), name]
            printed = subprocess.check_output(command, text=True, timeout=SECONDS_MAX)
            if sorted(printed.splitlines()) != DELIVERIES:
                raise Failure(f"{name} on {server} has printed\n{printed}")
            letters[name] = dead_letters(node, name)
    return letters


def main():
    klamm, scratch = sys.argv[1], Path(sys.argv[2])
    subprocess.run([CLIENTS / "go/run", "--prepare"], check=True)
    workers = {
        **{f"java-{it}": java(HERE / "Worker.java", it, scratch) for it in ("4.3.1", "4.4.0")},
        "librdkafka": [sys.executable, HERE / "worker.py"],
        "franz-go": [CLIENTS / "go/run", "worker"],
    }
    ours, theirs = (observe(klamm, scratch, server, workers) for server in ("klamm", "kafka"))
    for name in workers:
        if ours[name] != theirs[name] or len(ours[name]) != 2:
            raise Failure(f"the dead letters of {name}:\nKlamm {ours[name]}\nKafka {theirs[name]}")
    print(f"{len(workers)} clients see the same deliveries and dead letters")


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(f"{failure}\nmore is in {Path(sys.argv[2]).resolve()}")
