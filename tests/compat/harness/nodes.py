"""Three combined nodes of Klamm or Apache Kafka, which can be restarted as either server."""

import json
import subprocess

from confluent_kafka import KafkaError, KafkaException
from confluent_kafka.admin import AdminClient, NewTopic

from node import Launcher, write_properties
from waiting import SECONDS_MAX, NotYet, until

IDS = (1, 2, 3)
REQUEST_SECONDS = 10


def is_healthy(output: str) -> bool:
    """Reads the JSON of `klamm cluster health`, and raises NotYet if the report has a problem."""
    report = json.loads(output)
    if report["status"] == "unreachable":
        raise NotYet(report["error"])
    # The free space of the disk is not under test.
    findings = [each for each in report["findings"] if each["check"] != "log-dir-nearly-full"]
    if problems := [each["message"] for each in findings if each["severity"] != "info"]:
        raise NotYet(" ".join(problems))
    return True


class Nodes(Launcher):
    """The test's own clients use the first of LISTENERS."""

    def properties(self, node):
        return super().properties(node) | {
            "min.insync.replicas": 2,
            "auto.create.topics.enable": "false",
            "auto.leader.rebalance.enable": "false",
            "offsets.topic.num.partitions": 3,
            "transaction.state.log.num.partitions": 3,
        }

    def librdkafka_security(self):
        """The settings with which librdkafka connects to the first listener."""
        return {}

    def client(self, name, listener, security):
        """The options with which a tool connects to a listener."""
        file = self.scratch / f"{name}.properties"
        write_properties(file, security)
        return ["--bootstrap-server", self.addresses(listener), "--command-config", file]

    def run(self, *arguments):
        """Runs one of Klamm's tools, which may fail."""
        return subprocess.run(
            [self.klamm, *map(str, arguments)],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=SECONDS_MAX,
        )

    def tool(self, *arguments):
        """The JSON objects that one of Klamm's tools prints."""
        done = self.run(*arguments, "--output", "json")
        if done.returncode != 0:
            raise NotYet(str(done))
        return [json.loads(line) for line in done.stdout.splitlines()]

    def until(self, what, is_true):
        """Like `waiting.until`, but fails as soon as a node has exited."""

        def attempt():
            self.check()
            return is_true()

        return until(what, attempt)

    def wait_until_healthy(self, client):
        """Waits until `klamm cluster health` allows the next restart."""
        arguments = ("cluster", "health", *client, "--output", "json")
        self.until("the cluster is healthy", lambda: is_healthy(self.run(*arguments).stdout))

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

        self._until_admin(f"topic {name} is created", is_created)

    def wait_for_isr(self, topic, isr):
        """Waits until each partition has exactly this ISR, and returns the partitions' leaders."""

        def leaders(admin):
            partitions = admin.list_topics(topic, REQUEST_SECONDS).topics[topic].partitions
            if any(sorted(partition.isrs) != sorted(isr) for partition in partitions.values()):
                raise NotYet(str({index: each.isrs for index, each in partitions.items()}))
            return [partitions[index].leader for index in sorted(partitions)]

        return self._until_admin(f"the ISR of {topic} is {isr}", leaders)

    def librdkafka_settings(self):
        return self.librdkafka_security() | {
            "bootstrap.servers": self.addresses(self.LISTENERS[0]),
            "reconnect.backoff.max.ms": 500,
            "log_level": 0,
        }

    def _until_admin(self, what, is_true):
        admin = AdminClient(self.librdkafka_settings())

        def attempt():
            try:
                return is_true(admin)
            except KafkaException as failure:
                raise NotYet(str(failure)) from failure

        return self.until(what, attempt)
