"""A restart with many remote segments.

Each has one offset, and records in the metadata topic, but no objects. In each partition a real segment follows them, which is read.
"""

import base64
import os
import re
import socket
import struct
import time
from collections.abc import Iterator
from contextlib import closing

from confluent_kafka import Consumer, KafkaError, TopicPartition
from measured_node import MIB, MeasuredNode, Setup
from measuring import Figures, resident_mib
from takeover import METADATA_TOPIC
from waiting import SECONDS_MAX, Failure, expect, until

TOPIC = "many"
PARTITIONS = 100
# It needs a segment of its own.
LARGE_VALUE = bytes(MIB - 100)
# The usual heap is too small for a million segments.
KAFKA_HEAP = "4G"
BROKER = 1
COPY_STARTED, COPY_FINISHED = 0, 1


def partition_key(topic_id: bytes, partition: int) -> bytes:
    """Its murmur2 hash selects the partition of the metadata topic; see `tier::metadata_partition`."""
    a, b, c, d = struct.unpack(">4I", topic_id)
    return ((((31 + (c ^ d)) * 31 + (a ^ b)) * 31 + partition) % 2**32).to_bytes(4, "big")


def metadata_values(topic_id: bytes, partition: int, count: int) -> Iterator[bytes]:
    """A RemoteLogSegmentMetadataRecord and a RemoteLogSegmentMetadataUpdateRecord for each segment."""
    name = bytes([len(TOPIC) + 1]) + TOPIC.encode() + topic_id + struct.pack(">ix", partition)
    now_ms = time.time_ns() // 1_000_000
    for offset in range(count):
        segment = name + os.urandom(16) + b"\0"
        # One leader epoch, no custom metadata, and no tagged fields.
        started = struct.pack(">qqiqqBiqxixBx", offset, offset, BROKER, now_ms, now_ms, 2, 0, offset, MIB, COPY_STARTED)
        yield b"\1\0\0" + segment + started
        yield b"\1\1\0" + segment + struct.pack(">iqxBx", BROKER, now_ms, COPY_FINISHED)


def prepare(node: MeasuredNode, count: int) -> None:
    settings = {"remote.storage.enable": "true", "remote.log.copy.disable": "true", "segment.bytes": MIB}
    node.create_topic_with(TOPIC, PARTITIONS, settings)
    node.until("the metadata topic exists", lambda: METADATA_TOPIC in node.command("topics", "--list"))
    described = str(node.until("the broker knows the topic", lambda: node.command("topics", "--describe", "--topic", TOPIC)))
    topic_id = base64.urlsafe_b64decode(re.findall(r"TopicId: (\S+)", described)[0] + "==")
    with node.producer() as send:
        for partition in range(PARTITIONS):
            for value in [b""] * count + [LARGE_VALUE] * 2:
                send(TOPIC, value, partition=partition)
    with node.producer() as send:
        for partition in range(PARTITIONS):
            key = partition_key(topic_id, partition)
            for value in metadata_values(topic_id, partition, count):
                send(METADATA_TOPIC, value, key)
    node.alter([TOPIC], {"remote.log.copy.disable": "false", "local.retention.bytes": "1"})
    for partition in range(PARTITIONS):
        node.wait_until_remote(TOPIC, partition)
        expect("the real segment is only remote", node.first_local_offset(TOPIC, partition) > count, True)


def read_times(node: MeasuredNode, offset: int) -> list[float]:
    """When each partition has delivered the record at `offset`, in ascending order."""
    address = ("127.0.0.1", node.port(1, "PLAINTEXT"))
    until("the node listens", lambda: node.check() or [socket.create_connection(address).close()], poll_seconds=0.01)
    settings = {"group.id": "readers", "enable.auto.commit": False, "auto.offset.reset": "error", "fetch.wait.max.ms": 50}
    settings |= dict.fromkeys(("fetch.error.backoff.ms", "fetch.queue.backoff.ms", "retry.backoff.ms", "reconnect.backoff.ms"), 20)
    settings |= {"retry.backoff.max.ms": 100, "reconnect.backoff.max.ms": 100, "topic.metadata.refresh.interval.ms": 200}
    times, deadline = {}, time.monotonic() + SECONDS_MAX
    with closing(Consumer(node.librdkafka_settings() | settings)) as consumer:
        consumer.assign([TopicPartition(TOPIC, it, offset) for it in range(PARTITIONS)])
        while len(times) < PARTITIONS:
            node.check()
            message = consumer.poll(1)
            error = None if message is None else message.error()
            if time.monotonic() > deadline or (error and error.code() == KafkaError._AUTO_OFFSET_RESET):
                raise Failure(f"only {len(times)} partitions have delivered a remote record: {error}")
            if message is not None and not error and message.offset() == offset:
                times[message.partition()] = time.monotonic()
    return sorted(times.values())


def restart(setup: Setup) -> Figures:
    count = max(setup.records // PARTITIONS, 20)
    with setup.on_directory(KAFKA_HEAP) as node:
        prepare(node, count)
        # The defaults, because each round of Kafka's tasks walks through all segments.
        node.stop_and_change({"remote.log.manager.task.interval.ms": 30_000, "log.retention.check.interval.ms": 300_000})
        os.sync()
        started = time.monotonic()
        node.process.start()
        times = read_times(node, count)
        return {"first_s": times[0] - started, "all_s": times[-1] - started, "resident_mib": resident_mib([node.process])}
