"""The Java and Rust instances of a Streams application, and their group as the brokers see it."""

import json
import shutil
import time
from contextlib import ExitStack
from typing import NamedTuple

from confluent_kafka import (
    Consumer,
    ConsumerGroupState,
    IsolationLevel,
    KafkaException,
    TopicPartition,
)
from confluent_kafka.admin import AdminClient, OffsetSpec

import java_streams
from node import write_properties
from process import Process
from waiting import SECONDS_MAX, Failure, NotYet, until

# The broker properties for short tests.
BROKER = {
    "group.initial.rebalance.delay.ms": 0,
    "group.min.session.timeout.ms": 1000,
    "group.streams.initial.rebalance.delay.ms": 0,
    "group.streams.min.heartbeat.interval.ms": 500,
    "group.streams.heartbeat.interval.ms": 500,
    "group.streams.min.session.timeout.ms": 6000,
    "group.streams.session.timeout.ms": 6000,
    # The open transaction of a killed instance is aborted soon after its timeout.
    "transaction.abort.timed.out.transaction.cleanup.interval.ms": 500,
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
}
# A request to a killed broker only ends by its timeout.
REQUEST_SECONDS = 1.5
REQUEST = {"request_timeout": REQUEST_SECONDS}
STREAMS_PROTOCOL = {"group.protocol": "streams"}


class Member(NamedTuple):
    member_id: str
    client_id: str
    # The input partitions of its active tasks.
    partitions: set


class StreamsGroup(ExitStack):
    """The instances end with the block that it is used in. Their names have no hyphen.

    Partitions are pairs of topic and index.
    """

    def __init__(self, cluster, folder, application_id, properties):
        super().__init__()
        self.cluster = cluster
        self.folder = folder
        self.id = application_id
        self.properties = properties | cluster.application_properties()
        self.instances = []
        self.java_names = set()
        settings = {"reconnect.backoff.max.ms": 500, "log_level": 0}
        settings["bootstrap.servers"] = cluster.bootstrap
        self.settings = settings
        self.admin = AdminClient(settings)
        # librdkafka's admin client crashes if OffsetFetch reaches a former coordinator. This
        # consumer never joins, and with this isolation level it does not wait for transactions.
        reader = {"isolation.level": "read_uncommitted", "enable.auto.commit": False}
        self.offset_reader = Consumer(settings | reader | {"group.id": application_id})
        self.callback(self.offset_reader.close)

    def start(self, name, command, state_of=None):
        """Starts an instance. The last argument of its command is its properties file."""
        file = self.folder / f"{name}.properties"
        own = {"client.id": name, "state.dir": self.state_dir(state_of or name)}
        write_properties(file, self.properties | own)
        instance = self.enter_context(Process(self.folder, name, [*command, file]))
        self.instances.append(instance)
        return instance

    def start_java(self, name, class_name, *arguments):
        java, *rest = java_streams.command(class_name, *arguments)
        self.java_names.add(name)
        # A killed instance leaves temporary files behind.
        return self.start(name, [java, f"-Djava.io.tmpdir={self.folder}", *rest])

    def kill(self, instance, wipes_state=False):
        """Kills an instance. A Java instance always loses its state.

        With exactly-once, Kafka Streams 4.3.1 discards the state of a killed instance anyway. If that
        happens during a rebalance, Kafka Streams also aborts the open transaction of its healthy tasks.
        Those tasks continue, so their output is lost, whichever broker they use.
        """
        instance.kill()
        if wipes_state or instance.name in self.java_names:
            shutil.rmtree(self.state_dir(instance.name))

    def state_dir(self, name):
        return self.folder / f"{name}-state"

    def running(self):
        return [instance for instance in self.instances if instance.child is not None]

    def check(self):
        """Fails if an instance has exited by itself."""
        for instance in self.instances:
            instance.check()

    def check_failure(self, instance, *words):
        """The instance exits with 1, and its last line has these words. Returns its log."""
        code = instance.wait(SECONDS_MAX)
        self.instances.remove(instance)
        log = instance.last_words()
        if code != 1 or not all(word in log.rpartition("\n")[2] for word in words):
            raise Failure(f"{instance.name}: expected an error with {words}, got {code}\n{log}")
        return log

    def until(self, what, is_true):
        """Like `waiting.until`, but retries failed requests, and fails if an instance exits.

        The reason of each failed attempt goes to waits.log, which explains a stall.
        """

        def attempt():
            self.check()
            try:
                return is_true()
            except (KafkaException, NotYet) as failure:
                with open(self.folder / "waits.log", "a") as log:
                    print(time.strftime("%T"), f"{what}: {failure}", file=log)
                if isinstance(failure, KafkaException):
                    # librdkafka's admin client does not recover from a broker failover.
                    self.admin = AdminClient(self.settings)
                raise NotYet(str(failure)) from failure

        return until(what, attempt)

    def members(self):
        """The member of each running instance by name, if the group is stable and has no others."""
        is_stable, members = self._describe()
        # A member's client id starts with the `client.id` of its instance.
        names = [member.client_id.partition("-")[0] for member in members]
        if not is_stable or sorted(names) != sorted(instance.name for instance in self.running()):
            raise NotYet(f"the group is {'stable' if is_stable else 'unstable'} with {names}")
        return dict(zip(names, members, strict=True))

    def tool(self, *arguments):
        """The rows that `streams-groups` prints for this group."""
        text = self.cluster.tool("streams-groups", "--group", self.id, "--output=json", *arguments)
        return [json.loads(line) for line in text.splitlines()]

    def _describe(self):
        """Whether the group is stable, and its members."""
        if self.properties.get("group.protocol") == "streams":
            try:
                rows = self.tool("--describe", "--members")
            except Failure as failure:
                raise NotYet(str(failure)) from failure
            return self.tool("--describe", "--state")[0]["state"] == "Stable", [
                Member(
                    row["memberId"],
                    row["clientId"],
                    {(each["topic"], each["partition"]) for each in row["assignment"]},
                )
                for row in rows
            ]
        group = self.admin.describe_consumer_groups([self.id], **REQUEST)[self.id].result()
        return group.state == ConsumerGroupState.STABLE, [
            Member(
                member.member_id,
                member.client_id,
                {(each.topic, each.partition) for each in member.assignment.topic_partitions},
            )
            for member in group.members
        ]

    def committed(self, partitions):
        """The committed offset of each partition, or 0."""
        request = [TopicPartition(*each) for each in partitions]
        response = self.offset_reader.committed(request, REQUEST_SECONDS)
        if errors := [each.error for each in response if each.error]:
            raise KafkaException(errors[0])
        return {(each.topic, each.partition): max(each.offset, 0) for each in response}

    def has_committed(self, offsets):
        """Whether the committed offsets have reached these."""
        now = self.committed(offsets)
        lags = {each: end - now[each] for each, end in offsets.items()}
        if behind := {each: lag for each, lag in lags.items() if lag > 0}:
            raise NotYet(f"the lags are {behind}")
        return True

    def ends(self, partitions):
        """The high watermark of each partition."""
        latest = {TopicPartition(*each): OffsetSpec.latest() for each in partitions}
        level = IsolationLevel.READ_UNCOMMITTED
        listed = self.admin.list_offsets(latest, isolation_level=level, **REQUEST)
        return {(each.topic, each.partition): end.result().offset for each, end in listed.items()}


def stop_cleanly(instance):
    """Stops a Rust instance with SIGTERM."""
    code = instance.stop()
    if code != 0:
        raise Failure(f"{instance.name} exited with {code} at SIGTERM\n{instance.last_words()}")
