"""Runs tables.sql and changes.sql under one connector for each configuration."""

from pathlib import Path
from typing import Any

from confluent_kafka import TopicPartition

from configurations import CONFIGURATIONS, DEBEZIUM_DEFAULTS, Config
from connect_worker import Worker
from pipeline import Reader, Servers
from waiting import Failure, until

HERE = Path(__file__).parent
# The others write to one topic each, which shows the order of all their records.
KEEP_TOPICS = ("plain", "avro", "unwrap_drop")

Topics = dict[str, list[dict[str, Any]]]


def run(servers: Servers, worker: Worker) -> Topics:
    """The records by topic."""
    postgres, prefix = servers.postgres, f"{worker.name}."
    postgres.sql("CREATE DATABASE shop")
    postgres.sql((HERE / "tables.sql").read_text(), "shop")
    for name, config in CONFIGURATIONS.items():
        topic = prefix + name + (".$0" if name in KEEP_TOPICS else "")
        worker.put(name, servers.config(name, "shop") | routed(topic, config))
    streaming = "SELECT count(*) FROM pg_stat_activity WHERE datname = 'shop' AND query ~ '^START_REPLICATION'"
    until("all connectors stream", lambda: check_tasks(worker) or int(postgres.sql(streaming)) == len(CONFIGURATIONS))
    with Reader(servers.bootstrap, prefix) as reader:
        for step, statements in enumerate((HERE / "changes.sql").read_text().split("\n-- wait\n"), 1):
            postgres.sql(f"{statements}\nINSERT INTO steps VALUES ('step-{step}')", "shop")
            reader.wait(f"step {step}", lambda step=step: check_tasks(worker) or has_step(reader.topics, step))
        for name in CONFIGURATIONS:
            worker.delete(name)
        until("all connectors stop", lambda: postgres.sql(streaming) == "0")
        reader.wait("the last records", lambda: is_at_end(reader))
    postgres.sql("DROP DATABASE shop WITH (FORCE)")
    return {topic.removeprefix(prefix): records for topic, records in sorted(reader.topics.items())}


def routed(topic: str, config: Config) -> Config:
    return DEBEZIUM_DEFAULTS | config | {
        "transforms": f"{config.get('transforms', '')},route".lstrip(","),
        "transforms.route.type": "org.apache.kafka.connect.transforms.RegexRouter",
        "transforms.route.regex": ".*",
        "transforms.route.replacement": topic,
    }


def check_tasks(worker: Worker) -> None:
    for name, connector in worker.call("GET", "/connectors?expand=status").items():
        for task in connector["status"]["tasks"]:
            if task["state"] == "FAILED":
                raise Failure(f"{name}: {task['trace']}")


def has_step(topics: Topics, step: int) -> bool:
    return sum(f"step-{step}" in str(records[-2:]) for records in topics.values()) == len(CONFIGURATIONS)


def is_at_end(reader: Reader) -> bool:
    ends = (reader.consumer.get_watermark_offsets(TopicPartition(topic, 0), cached=True)[1] for topic in reader.topics)
    return all(end == len(records) for end, records in zip(ends, reader.topics.values(), strict=True))
