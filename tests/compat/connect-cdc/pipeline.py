"""What the checks share: a connector's configuration, workers, and a reader of its topics."""

import json
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from confluent_kafka import OFFSET_BEGINNING, Consumer, Message, TopicPartition

import java_plugins
from connect_worker import JSON_CONVERTER, Properties, Worker
from postgres import Postgres
from waiting import Failure, until

CLASS = "io.debezium.connector.postgresql.PostgresConnector"


@dataclass
class Servers:
    klamm: str
    scratch: Path
    bootstrap: str
    postgres: Postgres

    def worker(self, name: str, is_java: bool, properties: Properties | None = None) -> Worker:
        """Workers with the same name share their connectors and offsets."""
        defaults = {
            "bootstrap.servers": self.bootstrap,
            "group.id": name,
            "key.converter": JSON_CONVERTER,
            "value.converter": JSON_CONVERTER,
            "scheduled.rebalance.max.delay.ms": 0,
            "offset.flush.interval.ms": 200,
            "plugin.path": java_plugins.debezium().parent if is_java else None,
        }
        program, kind = (None, "java") if is_java else (self.klamm, "klamm")
        return Worker(program, self.scratch, f"{name}-{kind}", defaults | dict(properties or {}))

    def config(self, name: str, database: str) -> dict[str, Any]:
        return {
            "connector.class": CLASS,
            "plugin.name": "pgoutput",
            "database.hostname": self.postgres.host,
            "database.port": self.postgres.port,
            "database.user": self.postgres.user,
            "database.password": self.postgres.password,
            "database.dbname": database,
            "topic.prefix": name,
            "slot.name": name,
            "publication.name": name,
        }


class Reader:
    """Collects the committed records of the topics with a prefix, which have one partition each."""

    def __init__(self, bootstrap: str, prefix: str, parse: Callable[[bytes], Any] = json.loads) -> None:
        options = {"group.id": "readers", "enable.auto.commit": False, "fetch.wait.max.ms": 50, "log_level": 0}
        self.consumer = Consumer({"bootstrap.servers": bootstrap, **options})
        self.prefix, self.parse = prefix, parse
        self.topics: dict[str, list[dict[str, Any]]] = {}

    def __enter__(self) -> "Reader":
        return self

    def __exit__(self, *_: object) -> None:
        self.consumer.close()

    def wait(self, what: str, is_true: Callable[[], object]) -> None:
        until(what, lambda: self.poll() or is_true(), poll_seconds=0.05)

    def poll(self) -> None:
        for topic in self.consumer.list_topics().topics:
            if topic.startswith(self.prefix) and topic not in self.topics:
                self.topics[topic] = []
                self.consumer.incremental_assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
        for message in self.consumer.consume(100_000, 0.05):
            if message.error() is None:
                key, value = (part if part is None else self.parse(part) for part in (message.key(), message.value()))
                headers = [[name, data and data.decode()] for name, data in message.headers() or ()]
                self.add(message, {"key": key, "value": value, "headers": headers})

    def add(self, message: Message, record: dict[str, Any]) -> None:
        self.topics[message.topic()].append(record)


def expect(what: str, actual: object, expected: object) -> None:
    if actual != expected:
        raise Failure(f"{what}: {str(actual)[:2000]}, expected {str(expected)[:2000]}")
