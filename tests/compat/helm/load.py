"""A steady idempotent producer with acks=all, and the check of what it wrote."""

import itertools
import threading

from confluent_kafka import KafkaError, Message, Producer

import topics
from containers.pod import Object
from release import BOOTSTRAP, REQUEST_SECONDS
from waiting import expect, until

TOPIC = "orders"
BURST_RECORDS = 20


class Load:
    """Writes during its block. Then every record must be acknowledged, and be in the topic once, at its acknowledged offset."""

    def __init__(self, bootstrap: str = BOOTSTRAP, security: Object | None = None, records_per_second: int = 1000) -> None:
        self._bootstrap = bootstrap
        self._security = security or {}
        self._burst_interval_seconds = BURST_RECORDS / records_per_second
        settings = {"acks": "all", "enable.idempotence": True, "reconnect.backoff.max.ms": 500, "log_level": 0}
        self._producer = Producer({"bootstrap.servers": bootstrap} | settings | self._security)
        self._acknowledged: list[tuple[int, int, str]] = []
        self._errors: list[KafkaError] = []
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._produce, daemon=True)

    def __enter__(self) -> "Load":
        self._thread.start()
        self.wait_for_progress()
        return self

    def __exit__(self, failure: type | None, *_: object) -> None:
        self._stop.set()
        self._thread.join()
        if failure:
            return
        expect("unacknowledged records", (self._producer.flush(REQUEST_SECONDS), self._errors), (0, []))
        records = topics.read(self._bootstrap, TOPIC, security=self._security)
        expect("records", sorted((each.partition, each.offset, each.key) for each in records), sorted(self._acknowledged))
        print(f"  {len(records)} records, none lost or duplicated")

    def wait_for_progress(self) -> None:
        goal = len(self._acknowledged) + 5 * BURST_RECORDS
        until("records are acknowledged", lambda: len(self._acknowledged) >= goal, REQUEST_SECONDS)

    def _produce(self) -> None:
        numbers = itertools.count()
        while not self._stop.wait(self._burst_interval_seconds):
            for number in itertools.islice(numbers, BURST_RECORDS):
                self._producer.produce(TOPIC, bytes(200), str(number), on_delivery=self._record)
            self._producer.poll(0)

    def _record(self, error: KafkaError | None, message: Message) -> None:
        if error:
            self._errors.append(error)
        else:
            self._acknowledged.append((message.partition(), message.offset(), message.key().decode()))
