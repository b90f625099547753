"""One application of tally.rs, with topics of its own."""

from confluent_kafka import Producer
from confluent_kafka.admin import NewTopic

from process import Process
from secured_cluster import USER
from streams_group import StreamsGroup, stop_cleanly
from topics import read
from waiting import SECONDS_MAX, Failure

PARTITIONS = 2
# All input has this partition.
PARTITION = 1
INSTANCE = {
    "commit.interval.ms": 100,
    "consumer.heartbeat.interval.ms": 200,
    "statestore.cache.max.bytes": 0,
}


class Tally(StreamsGroup):
    """Topics are named by their suffix, such as `.input`. All runs share one state directory."""

    def __init__(self, cluster, folder, program, guarantee):
        folder.mkdir()
        properties = INSTANCE | {"processing.guarantee": guarantee}
        super().__init__(cluster, folder, folder.name, properties)
        self.program = program
        self.is_exactly_once = guarantee == "exactly_once_v2"
        self.producer = Producer({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
        self.input = (f"{self.id}.input", PARTITION)
        self.input_count = self.run_count = 0

    def create(self, *suffixes, partitions=PARTITIONS):
        topics = [NewTopic(self.id + suffix, partitions) for suffix in suffixes]
        for created in self.admin.create_topics(topics).values():
            created.result()

    def delete(self, suffix):
        self.cluster.tool("topics", "--delete", "--topic", self.id + suffix)

    def alter(self, suffix, config):
        self.cluster.tool("configs", "--alter", "--topic", self.id + suffix, "--add-config", config)

    def deny(self, action, options):
        """Adds or removes an ACL that denies the application something."""
        principal = ["--deny-principal", f"User:{USER}"]
        self.cluster.tool("acls", action, "--force", *principal, *options.split())

    def write(self, *values, key="key", **options):
        """Writes sizes, or raw bytes."""
        for value in values:
            data = value.to_bytes(4, "big", signed=True) if isinstance(value, int) else value
            self.producer.produce(f"{self.id}.input", data, key, PARTITION, **options)
        self.producer.flush(SECONDS_MAX)
        self.input_count += len(values)

    def read(self, suffix):
        return read(self.cluster.bootstrap, self.id + suffix)

    def run(self, handler="fail"):
        """Runs an instance until it has committed all input."""
        instance, end = self.launch(handler), {self.input: self.input_count}
        self.until("the input is committed", lambda: self.has_committed(end))
        stop_cleanly(instance)

    def fail(self, *words, handler="fail"):
        """Runs an instance, which must exit with an error that has these words."""
        self.check_failure(self.launch(handler), "Error: ", *words)

    def fail_at(self, offset, *words, handler="fail"):
        """The error also names an input record, and that record is not committed."""
        record = f"topic {self.id}.input, partition {PARTITION}, offset {offset}:"
        self.fail(f"task 0_{PARTITION}, processor ", record, *words, handler=handler)
        offsets = self.until("offsets are fetched", lambda: self.committed([self.input]))
        if offsets[self.input] > offset:
            raise Failure(f"the failed record at offset {offset} is committed: {offsets}")

    def check_output(self, sizes, count):
        """Compares the results and the counts of `key`. At-least-once may repeat records."""
        results = sorted(len(record.value) for record in self.read(".results"))
        counts = [int(record.value) for record in self.read(".counts") if record.key == "key"]
        if not self.is_exactly_once:
            results, counts = sorted(set(results)), sorted(set(counts))[:count]
        expect("the sizes of the results", results, sorted(sizes))
        expect("the counts", counts, list(range(1, count + 1)))

    def check_log(self, words: str, is_expected: bool = True) -> None:
        """Searches the log of the last instance."""
        log = self.instances[-1].errors.read_text()
        if (words in log) != is_expected:
            raise Failure(f"the log {'lacks' if is_expected else 'has'} {words!r}\n{log}")

    def check_dead_letters(self, values):
        """Compares the dead letters with their expected values by input offset."""
        found = []
        for record in self.read(".dead"):
            headers = dict(record.headers)
            names = ("topic", "partition", "offset")
            topic, partition, offset = (headers[f"__streams.errors.{name}"] for name in names)
            found.append((int(offset), topic.decode(), int(partition), record.value))
        expected = [(at, f"{self.id}.input", PARTITION, value) for at, value in values.items()]
        expect("the dead letters", sorted(found), expected)

    def launch(self, handler: str = "fail") -> Process:
        self.run_count += 1
        command = [self.program, "tally", self.id, handler]
        return self.start(f"run{self.run_count}", command, "tally")


def expect(what, found, expected):
    if found != expected:
        raise Failure(f"{what} are {found}, not {expected}")
