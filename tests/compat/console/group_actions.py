"""The actions for the tests of groups: members, commits, and records with chosen timestamps."""

import socket
import struct

from confluent_kafka import Consumer, ConsumerGroupTopicPartitions, Producer, TopicPartition
from confluent_kafka.admin import AdminClient

from console_nodes import ConsoleNodes
from nodes import IDS
from waiting import SECONDS_MAX

JOIN_GROUP, JOIN_GROUP_WITH_REASON = 11, 8
STREAMS_GROUP_HEARTBEAT = 88


class GroupActions:
    def __init__(self, nodes: ConsoleNodes) -> None:
        self.nodes = nodes
        self.consumers: dict[str, Consumer] = {}

    def produce_at(self, topic: str, partition: int, timestamps_ms: list[int]) -> None:
        producer = Producer(self.nodes.librdkafka_settings())
        for timestamp in timestamps_ms:
            producer.produce(topic, "x" * 100, partition=partition, timestamp=timestamp)
        assert producer.flush(SECONDS_MAX) == 0

    def commit(self, group: str, topic: str, offsets: list[int]) -> None:
        """Commits an offset for each partition, through the group's consumer if it has one."""
        partitions = [TopicPartition(topic, index, offset) for index, offset in enumerate(offsets)]
        if group in self.consumers:
            self.consumers[group].commit(offsets=partitions, asynchronous=False)
        else:
            self.commit_all({group: partitions})

    def commit_all(self, offsets: dict[str, list[TopicPartition]]) -> None:
        """Commits for groups without members. Retries until the coordinators are ready and know the topics."""

        def is_committed(admin: AdminClient) -> bool:
            futures = [
                admin.alter_consumer_group_offsets([ConsumerGroupTopicPartitions(group, partitions)])[group]
                for group, partitions in offsets.items()
            ]
            return not any(it.error for future in futures for it in future.result().topic_partitions)

        self.nodes._until_admin("the offsets are committed", is_committed)

    def join(self, group: str, topic: str, protocol: str) -> None:
        """Starts a consumer that commits nothing by itself, and waits for its assignment."""
        settings = {"group.id": group, "client.id": f"{group}-1", "group.protocol": protocol}
        consumer = Consumer(self.nodes.librdkafka_settings() | settings | {"enable.auto.commit": False})
        self.consumers[group] = consumer
        consumer.subscribe([topic])

        def is_assigned() -> bool:
            consumer.poll(0.1)
            return bool(consumer.assignment())

        self.nodes.until("the consumer has partitions", is_assigned)

    def leave(self, group: str) -> None:
        self.consumers.pop(group).close()

    def join_with_text(self, text: str) -> None:
        """Joins with a short text as group id, client id, instance id and reason. No library sends such a reason."""
        raw = text.encode()
        header = struct.pack(">hhih", JOIN_GROUP, JOIN_GROUP_WITH_REASON, 0, len(raw)) + raw + b"\0"
        member = struct.pack(">ii", 300_000, 300_000) + compact(b"") + compact(raw)
        protocols = compact(b"consumer") + b"\2" + compact(raw) + compact(b"") + b"\0"
        self._send_to_all(header + compact(raw) + member + protocols + compact(raw) + b"\0")

    def join_streams_group(self, group: str, topic: str) -> None:
        """Sends the first heartbeat of a member whose topology reads one topic (KIP-1071)."""
        null, empty, one, no_tags = b"\0", b"\1", b"\2", b"\0"
        header = struct.pack(">hhih", STREAMS_GROUP_HEARTBEAT, 0, 0, 0) + no_tags
        member = compact(b"member") + struct.pack(">ii", 0, 0) + null * 2 + struct.pack(">i", 300_000)
        subtopology = compact(b"0") + one + compact(topic.encode()) + empty * 5 + no_tags
        topology = struct.pack(">bi", 1, 0) + one + subtopology + no_tags
        process = empty * 3 + compact(b"process") + b"\xff" + empty + null * 2 + b"\0"
        self._send_to_all(header + compact(group.encode()) + member + topology + process + no_tags)

    def _send_to_all(self, request: bytes) -> None:
        """All but the coordinator reject the request."""
        for node in IDS:
            address = (self.nodes.HOSTS[node], self.nodes.port(node, "PLAINTEXT"))
            with socket.create_connection(address, SECONDS_MAX) as connection:
                connection.sendall(struct.pack(">i", len(request)) + request)
                assert connection.recv(4096)


def compact(value: bytes) -> bytes:
    return bytes([len(value) + 1]) + value
