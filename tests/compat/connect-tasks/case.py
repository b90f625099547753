"""One connector of a scenario, with a file and a topic of the same name."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic

import topics
from cluster import Cluster
from connect_worker import Properties, Worker, connector_path, file_sink, file_source
from waiting import Failure, NotYet, until

TRANSFORMS = "org.apache.kafka.connect.transforms."
TIMESTAMP_MS = 1_790_000_000_000


@dataclass
class Case:
    name: str
    cluster: Cluster
    worker: Worker
    folder: Path
    # Results that must be equal for Klamm's worker and for Kafka's.
    observations: list[str] = field(default_factory=list)

    @property
    def file(self) -> Path:
        return self.folder / f"{self.name}.txt"

    def source(self, config: Properties) -> None:
        self.worker.put(self.name, {**file_source(self.file, self.name), **config})

    def sink(self, config: Properties) -> None:
        self.worker.put(self.name, {**file_sink(self.file, self.name), **config})

    def call(self, method: str, suffix: str, body: Any = None) -> Any:
        return self.worker.call(method, connector_path(self.name, suffix), body)

    def observe(self, result: object) -> None:
        self.observations.append(repr(result).replace(str(self.folder), "FOLDER"))

    def observe_patch(self, partition: object, offset: object, status: int) -> None:
        def patch() -> Any:
            body = {"offsets": [{"partition": partition, "offset": offset}]}
            response = self.worker.request("PATCH", connector_path(self.name, "/offsets"), body)
            if response.status != status:
                raise NotYet(response.text)
            return response.json()

        self.observe(until(f"{self.name}: status {status} for {partition} at {offset}", patch))

    def append(self, text: str) -> None:
        with self.file.open("ab") as file:
            file.write(text.encode())

    def create_topic(self, suffix: str = "", partitions: int = 1, **config: str) -> None:
        admin = AdminClient({"bootstrap.servers": self.cluster.bootstrap, "log_level": 0})
        topic = NewTopic(self.name + suffix, partitions, config={"retention.ms": "-1", **config})
        admin.create_topics([topic])[topic.topic].result()

    def produce(self, values: Iterable[str | None], suffix: str = "", partition: int = 0) -> None:
        producer = Producer({"bootstrap.servers": self.cluster.bootstrap, "enable.idempotence": True, "log_level": 0})
        for value in values:
            producer.produce(self.name + suffix, value, "key", partition, timestamp=TIMESTAMP_MS, headers={"h": "1"})
        producer.flush()

    def read(self, suffix: str = "") -> list[topics.Record]:
        return topics.read(self.cluster.bootstrap, self.name + suffix)

    def lines(self) -> list[str]:
        return self.file.read_text().splitlines()

    def expect(self, what: str, actual: object, expected: object) -> None:
        if actual != expected:
            raise Failure(f"{self.name}: {what}: {actual!r:.2000} instead of {expected!r:.2000}")

    def wait(self, what: str, actual: Callable[[], object], expected: object) -> None:
        def is_reached() -> bool:
            if (found := actual()) != expected:
                raise NotYet(f"{found!r:.2000}; {self.worker.status(self.name)}")
            return True

        until(f"{self.name}: {what} {expected!r:.200}", is_reached)

    def wait_for_offsets(self, *expected: int) -> None:
        def numbers() -> list[int]:
            # Kafka shows null for an offset that is not in the connector's own topic yet.
            offsets = [entry["offset"] or {} for entry in self.worker.offsets(self.name)]
            return sorted(number for offset in offsets for number in offset.values())

        self.wait("offsets", numbers, list(expected))

    def expect_sent(self, values: list[str], suffix: str = "") -> None:
        """Waits until the whole file is committed, and checks the topic."""
        self.wait_for_offsets(self.file.stat().st_size)
        self.expect("values", [record.value for record in self.read(suffix)], values)

    def expect_failure(self, *parts: str) -> str:
        trace = self.worker.wait_for(self.name, "FAILED")["tasks"][0]["trace"]
        self.expect(f"missing in {trace}", [part for part in parts if part not in trace], [])
        return trace

    def pause(self) -> None:
        self.call("PUT", "/pause")
        self.worker.wait_for(self.name, "PAUSED")


def transforms(**settings: dict[str, object]) -> dict[str, object]:
    """The keys for a chain of Kafka's transforms, by alias."""
    config: dict[str, object] = {"transforms": ",".join(settings)}
    for alias, keys in settings.items():
        for key, value in keys.items():
            config[f"transforms.{alias}.{key}"] = f"{TRANSFORMS}{value}" if key == "type" else value
    return config
