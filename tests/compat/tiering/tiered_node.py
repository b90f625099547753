"""A single node with tiered storage, and topics whose records follow from their offsets."""

import json
import random
import time
from contextlib import closing

from confluent_kafka import Consumer, Producer, TopicPartition

from nodes import Nodes
from waiting import Failure, NotYet, expect, until

MEGABYTE = 1 << 20
VALUE_BYTES = 8192
RECORDS_PER_MEGABYTE = MEGABYTE // VALUE_BYTES
PATIENCE_SECONDS = 90
FIRST_TIMESTAMP = int(time.time() - 86_400) * 1000
# It compresses to about half.
TEXT = random.Random(0).randbytes(MEGABYTE).hex().encode()


class TieredNode(Nodes):
    LISTENERS = ("PLAINTEXT", "CONTROLLER")

    def __init__(self, klamm, scratch, settings, **environment):
        self.settings = settings
        super().__init__(klamm, scratch, ["klamm"], AWS_EC2_METADATA_DISABLED="true", **environment)
        self.process, self.data = self.processes[1], self.folders[1] / "data"
        self.servers = ("--bootstrap-server", self.addresses("PLAINTEXT"))

    def properties(self, node):
        own = {
            "min.insync.replicas": 1,
            "offsets.topic.replication.factor": 1,
            "transaction.state.log.replication.factor": 1,
            "transaction.state.log.min.isr": 1,
            "share.coordinator.state.topic.replication.factor": 1,
            "share.coordinator.state.topic.min.isr": 1,
            "share.coordinator.state.topic.num.partitions": 1,
            "remote.log.manager.task.interval.ms": 200,
            "remote.log.manager.task.retry.backoff.max.ms": 1000,
            "rlmm.config.remote.log.metadata.topic.num.partitions": 2,
        }
        return super().properties(node) | own | self.settings

    def until(self, what, is_true):
        return until(what, lambda: self.check() or is_true(), PATIENCE_SECONDS, poll_seconds=0.1)

    def command(self, name, *arguments):
        """What a tool prints."""
        done = self.run(name, *self.servers, *arguments)
        if done.returncode != 0:
            raise NotYet(str(done))
        return done.stdout

    def log(self):
        return self.process.output.read_text() + self.process.errors.read_text()

    def health(self):
        return self.run("cluster", "health", *self.servers, "--output", "json").stdout

    def finding(self, *words):
        """Waits for a finding of tiered storage that has all these words."""

        def find():
            messages = [it["message"] for it in json.loads(self.health()).get("findings", ()) if it["check"] == "remote-storage"]
            for message in messages:
                if all(word in message for word in words):
                    return message
            raise NotYet(str(messages))

        return self.until(f"a finding has {words}", find)

    def restart(self):
        expect("the exit code after SIGTERM", self.process.stop(), 143)
        self.process.start()

    def consumer(self, starts, **settings):
        """It reads the first partition of each topic from the given offset."""
        own = {"group.id": "readers", "enable.auto.commit": False, "auto.offset.reset": "error", "check.crcs": True}
        consumer = Consumer(self.librdkafka_settings() | own | {"fetch.queue.backoff.ms": 10} | settings)
        consumer.assign([TopicPartition(topic.name, 0, offset) for topic, offset in starts.items()])
        return closing(consumer)


class Topic:
    """It has one partition. Unless `settings` differ, each closed segment leaves the disk once it is copied."""

    def __init__(self, node, name, segment_bytes=MEGABYTE, settings=None):
        self.node, self.name, self.end = node, name, 0
        self.salt = random.randrange(MEGABYTE)
        self.folder = node.data / f"{name}-0"
        tiered = {"remote.storage.enable": "true", "local.retention.bytes": 1, "retention.ms": -1, "file.delete.delay.ms": 0}
        configs = tiered | {"segment.bytes": segment_bytes} | (settings or {})
        options = [word for key, value in configs.items() for word in ("--config", f"{key}={value}")]
        node.until(f"{name} is created", lambda: node.command("topics", "--create", "--topic", name, *options))
        self.producer = self.new_producer()

    def new_producer(self, **settings):
        return Producer(self.node.librdkafka_settings() | {"enable.idempotence": True, "batch.size": 100_000} | settings)

    def value(self, offset):
        start = (self.salt + offset * 7919) % MEGABYTE
        return b"%016d" % offset + TEXT[start : start + VALUE_BYTES - 16]

    def produce(self, megabytes, producer=None):
        """Returns the offsets."""
        producer, errors = self.producer if producer is None else producer, set()
        offsets = range(self.end, self.end + int(megabytes * RECORDS_PER_MEGABYTE))
        for offset in offsets:
            record = {"value": self.value(offset), "timestamp": FIRST_TIMESTAMP + offset}
            producer.produce(self.name, **record, on_delivery=lambda error, _: errors.add(error and str(error)))
        expect(f"unsent records of {self.name}, and errors", (producer.flush(PATIENCE_SECONDS), errors), (0, {None}))
        self.end = offsets.stop
        return offsets

    def local_segments(self):
        return sorted(self.folder.glob("*.log"))

    def wait_until_remote(self):
        self.node.until(f"only the last segment of {self.name} is local", lambda: len(self.local_segments()) == 1)
        expect(f"{self.name} has remote records", int(self.local_segments()[0].stem) > 0, True)

    def compare(self, message, offset):
        found = (message.error(), message.topic(), message.offset(), message.timestamp()[1], message.value())
        expect("a record", found, (None, self.name, offset, FIRST_TIMESTAMP + offset, self.value(offset)))

    def expect_records(self, consumer, offsets):
        for offset in offsets:
            message = consumer.poll(PATIENCE_SECONDS)
            if message is None:
                raise Failure(f"offset {offset} of {self.name} does not arrive")
            self.compare(message, offset)

    def read_all(self):
        with self.node.consumer({self: 0}) as consumer:
            self.expect_records(consumer, range(self.end))

    def read_by_timestamp(self, count):
        for offset in [0, self.end - 1, *random.Random(0).sample(range(self.end), count)]:
            with self.node.consumer({}, **{"queued.max.messages.kbytes": 1024, "fetch.wait.max.ms": 20}) as consumer:
                found = consumer.offsets_for_times([TopicPartition(self.name, 0, FIRST_TIMESTAMP + offset)], PATIENCE_SECONDS)
                expect("the offset of a timestamp", (found[0].error, found[0].offset), (None, offset))
                consumer.assign(found)
                self.expect_records(consumer, [offset])

    def delete(self):
        self.node.command("topics", "--delete", "--topic", self.name)


def base_offset(key):
    """That of the segment which an object belongs to."""
    return int(str(key).rpartition("/")[2][:20])


def flipped(content, position):
    return content[:position] + bytes([content[position] ^ 1]) + content[position + 1 :]
