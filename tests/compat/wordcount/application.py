"""The instances of the word count, with their input and output."""

from pathlib import Path

from confluent_kafka import TopicPartition
from confluent_kafka.admin import OffsetSpec

from process import Process
from streams_group import StreamsGroup
from waiting import NotYet, until
from words import PARTITIONS, Counts, Lines

REPARTITION_TOPIC = "wordcount-counts-repartition"
INSTANCE = {
    "commit.interval.ms": 200,
    "repartition.purge.interval.ms": 500,
    "consumer.session.timeout.ms": 6000,
    "consumer.heartbeat.interval.ms": 500,
}


class Application(StreamsGroup):
    def __init__(self, cluster, program, folder, properties):
        super().__init__(cluster, folder, "wordcount", INSTANCE | properties)
        self.program = program
        self.lines = self.counts = None

    def start_input(self):
        """Creates the topics, and starts to write lines and to read counts."""
        for topic in ("lines", "words"):
            self.cluster.create_topic(topic, PARTITIONS)
        self.lines = self.enter_context(Lines(self.cluster.bootstrap))
        self.counts = self.enter_context(Counts(self.cluster.bootstrap))

    def rust(self, name, state_of=None):
        """Starts a Rust instance, with its own state directory or that of another instance."""
        return self.start(name, [self.program], state_of)

    def rust_service(self, name: str, host: str) -> Process:
        """Starts a Rust instance that serves queries and metrics at this `application.server`."""
        self.properties["application.server"] = host
        return self.start(name, [Path(self.program).with_name("word_service")])

    def java_service(self, name: str, host: str) -> Process:
        self.properties["application.server"] = host
        return self.start_java(name, "WordCount")

    def await_work_of(self, *instances):
        """Waits until exactly these instances share the counting tasks and have caught up."""
        names = {instance.name for instance in instances}
        self.until(f"{sorted(names)} share the tasks", lambda: self._is_shared_by(names))
        self.await_counts()

    def await_counts(self):
        """Waits until all lines written so far are counted."""
        totals = until("lines are written", self.lines.totals)
        self.until("the lines are counted", lambda: self.counts.has_reached(totals))

    def await_purge(self):
        self.until("repartition records are deleted", self._is_purged)

    def _is_shared_by(self, names):
        tasks = {
            name: [index for topic, index in member.partitions if topic == REPARTITION_TOPIC]
            for name, member in self.members().items()
        }
        is_complete = sorted(sum(tasks.values(), [])) == list(range(PARTITIONS))
        if tasks.keys() != names or not all(tasks.values()) or not is_complete:
            raise NotYet(f"the counting tasks are assigned as {tasks}")
        return True

    def _is_purged(self):
        partitions = [TopicPartition(REPARTITION_TOPIC, each) for each in range(PARTITIONS)]
        starts = self.admin.list_offsets({each: OffsetSpec.earliest() for each in partitions})
        return all(start.result().offset > 0 for start in starts.values())
