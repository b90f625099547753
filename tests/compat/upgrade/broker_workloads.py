"""The workloads that need only brokers: transactions, a queue and a tiered topic."""

import random
from collections.abc import Iterator
from contextlib import closing, contextmanager
from functools import partial

from confluent_kafka import AcknowledgeType, Consumer, KafkaException, Producer, ShareConsumer, TopicPartition

from machines import Cluster
from topics import read
from waiting import SECONDS_MAX, Failure, expect
from workload import Workload, expect_same, send

PARTITIONS = 3


class Transactions(Workload):
    """A producer aborts every third transaction, and a group reads the committed records."""

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster)
        for topic in ("payments", "held"):
            cluster.command(f"topics --create --topic {topic} --partitions {PARTITIONS}")
        self.committed: dict[str, list[str]] = {"payments": [], "held": []}
        self.transaction_count = self.aborted_count = self.held_count = 0
        self.received: dict[tuple[int, int], str] = {}
        self.payer, self.holder = self.transactional("payer"), self.transactional("holder")
        self.consumer = Consumer(self.settings(group_id="payments", isolation_level="read_committed", auto_offset_reset="earliest"))
        self.consumer.subscribe(["payments"])
        self.writer, self.reader = self.repeat(self.pay, 0.1), self.repeat(self.receive, 0)

    def transactional(self, name: str) -> Producer:
        producer = Producer(self.settings(transactional_id=name, transaction_timeout_ms=900_000))
        producer.init_transactions(SECONDS_MAX)
        return producer

    def pay(self) -> None:
        self.transaction_count += 1
        values = begin(self.payer, "payments", self.transaction_count)
        if end(self.payer, commit=self.transaction_count % 3 != 0):
            self.committed["payments"] += values
        else:
            self.aborted_count += 1

    @contextmanager
    def held_open(self) -> Iterator[None]:
        """Keeps a transaction open during the block. Commits and aborts alternate."""
        self.held_count += 1
        values = begin(self.holder, "held", self.held_count)
        yield
        commit = self.held_count % 2 == 1
        expect("the long transaction has committed", end(self.holder, commit), commit)
        if commit:
            self.committed["held"] += values

    def receive(self) -> None:
        for message in self.consumer.consume(1000, 0.5):
            if not message.error():
                value = message.value().decode()
                # A rebalance may repeat an offset, but never with another record.
                expect("a repeated offset", self.received.setdefault((message.partition(), message.offset()), value), value)

    def progress(self) -> dict[str, int]:
        return {"received": len(self.received), "aborted": self.aborted_count}

    def compare(self) -> str:
        self.writer.stop()
        payments = self.committed["payments"]
        self.until("the group has read all records", lambda: len(self.received) >= len(payments))
        self.reader.stop()
        self.consumer.close()
        expect_same("the records that the group has received", self.received.values(), payments)
        for topic, values in self.committed.items():
            records = read(self.cluster.bootstrap, topic)
            expect_same(f"the committed records of {topic}", (record.value for record in records), values)
            for partition in range(PARTITIONS):
                found = [record.value for record in records if record.partition == partition]
                expect(f"the order of {topic}-{partition}", found, values[partition::PARTITIONS])
        return (
            f"{len(payments)} committed records arrived once and in order, and none of {self.aborted_count} aborted "
            f"transactions; {self.held_count} transactions stayed open during a restart"
        )


def begin(producer: Producer, topic: str, number: int) -> list[str]:
    """Writes two records to each partition, and returns their values."""
    values = [f"{number}.{index}" for index in range(2 * PARTITIONS)]
    producer.begin_transaction()
    for index, value in enumerate(values):
        producer.produce(topic, value, partition=index % PARTITIONS)
    # Otherwise an abort would discard the records before they reach a broker.
    expect(f"the unsent records of {topic}", producer.flush(SECONDS_MAX), 0)
    return values


def end(producer: Producer, commit: bool) -> bool:
    """Returns whether the transaction has committed. An error can turn a commit into an abort."""
    while True:
        try:
            (producer.commit_transaction if commit else producer.abort_transaction)()
            return commit
        except KafkaException as failure:
            if failure.args[0].txn_requires_abort():
                commit = False
            elif not failure.args[0].retriable():
                raise


class Queue(Workload):
    """Two workers release every tenth job once. No job may return after its acceptance was confirmed."""

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster)
        cluster.command(f"topics --create --topic jobs --partitions {PARTITIONS}")
        cluster.command("configs --alter --group workers --add-config share.auto.offset.reset=earliest,share.delivery.count.limit=10")
        self.count = 0
        self.accepted: list[int] = []
        self.confirmed: list[int] = []
        self.workers = [ShareConsumer(self.settings(group_id="workers", share_acknowledgement_mode="explicit")) for _ in range(2)]
        self.writer = self.repeat(partial(self.submit, self.producer()), 0.1)
        for worker in self.workers:
            worker.subscribe(["jobs"])
            self.repeat(partial(self.work, worker), 0)

    def submit(self, producer: Producer) -> None:
        send(producer, "jobs", (b"%d" % job for job in range(self.count, self.count + 5)))
        self.count += 5

    def work(self, worker: ShareConsumer) -> None:
        accepted = []
        for record in worker.poll(0.5):
            job = int(record.value())
            if job % 10 == 0 and record.delivery_count() == 1:
                worker.acknowledge(record, AcknowledgeType.RELEASE)
            else:
                worker.acknowledge(record, AcknowledgeType.ACCEPT)
                accepted.append((record.partition(), job))
        confirmed = {each.partition for each, error in worker.commit_sync().items() if error is None}
        self.accepted.extend(job for _, job in accepted)
        self.confirmed.extend([job for partition, job in accepted if partition in confirmed])

    def progress(self) -> dict[str, int]:
        return {"confirmed": len(self.confirmed)}

    def compare(self) -> str:
        self.writer.stop()

        def has_no_lag() -> bool:
            rows = self.cluster.command("share-groups --describe --group workers")
            return [row["lag"] for row in rows] == [0] * PARTITIONS

        self.until("the group has no lag", has_no_lag)
        for loop in self.loops:
            loop.stop()
        for worker in self.workers:
            worker.close()
        expect_same("the accepted jobs", set(self.accepted), range(self.count))
        expect_same("the jobs whose acceptance was confirmed", self.confirmed, set(self.confirmed))
        repeated = len(self.accepted) - self.count
        return f"{self.count} jobs were accepted; {repeated} ran again, but none after a confirmation"


class Tier(Workload):
    """A topic keeps its segments locally for a second, and a reader reads its history again and again."""

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster)
        configs = "remote.storage.enable=true retention.ms=-1 local.retention.ms=1000 segment.ms=3000 file.delete.delay.ms=0"
        cluster.command(f"topics --create --topic history --partitions 1 --config {' --config '.join(configs.split())}")
        self.count = self.remote_read_count = 0
        self.writer = self.repeat(partial(self.append, self.producer()), 0.2)
        self.reader = self.repeat(self.read_remote, 2)

    def append(self, producer: Producer) -> None:
        send(producer, "history", map(value_at, range(self.count, self.count + 5)))
        self.count += 5

    def local_start(self) -> int:
        rows = self.cluster.command("get-offsets --topic history --time earliest-local")
        return rows[0]["offset"] if rows else 0

    def read_remote(self) -> None:
        count = self.local_start()
        self.read_first(count)
        self.remote_read_count += count

    def read_first(self, count: int) -> None:
        settings = self.settings(group_id="history", enable_auto_commit=False, auto_offset_reset="error", check_crcs=True)
        with closing(Consumer(settings)) as consumer:
            consumer.assign([TopicPartition("history", 0, 0)])
            for offset in range(count):
                message = consumer.poll(SECONDS_MAX)
                if message is None:
                    raise Failure(f"offset {offset} of the tiered topic does not arrive")
                expect("a tiered record", (message.error(), message.offset(), message.value()), (None, offset, value_at(offset)))

    def progress(self) -> dict[str, int]:
        return {"only remote": self.local_start(), "read remotely": self.remote_read_count}

    def compare(self) -> str:
        self.writer.stop()
        self.reader.stop()
        expect("the end of the tiered topic", self.cluster.command("get-offsets --topic history")[0]["offset"], self.count)
        self.read_first(self.count)
        return f"{self.count} records are intact, {self.local_start()} of them only remote; {self.remote_read_count} remote reads matched"


def value_at(offset: int) -> bytes:
    return random.Random(offset).randbytes(500)
