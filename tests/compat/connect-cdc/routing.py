"""The records of EventRouter, of the logical routers and of an incremental snapshot, for records.py.

Outbox events are compared as text, with the timestamps that come from a column.
"""

import json
from pathlib import Path
from typing import Any

from confluent_kafka import Message

from configurations import Config
from connect_worker import JSON_CONVERTER, Worker
from pipeline import Reader, Servers
from waiting import until
from workload import Topics, check_tasks, routed

EXAMPLE = Path(__file__).resolve().parents[3] / "examples/outbox"
EXAMPLE_KEYS = json.loads((EXAMPLE / "connector.json").read_text())["config"]
PLAIN_CONVERTERS = {
    "key.converter": "org.apache.kafka.connect.storage.StringConverter",
    "value.converter": JSON_CONVERTER,
    "value.converter.schemas.enable": "false",
}
TABLES = """
    CREATE SEQUENCE ids;
    ALTER TABLE outbox ALTER id SET DEFAULT md5(nextval('ids')::text)::uuid,
        ADD at timestamp DEFAULT '2020-01-02 03:04:05.678901', ADD version int DEFAULT 3, ADD part int DEFAULT 0, ADD note text,
        ADD kind text DEFAULT 'any';
    INSERT INTO outbox (aggregatetype, aggregateid, type, payload) VALUES ('order', '1', 'Old', '{"a": 1}');
    CREATE TABLE shard_1 (id int PRIMARY KEY, v text DEFAULT 'none'); CREATE TABLE shard_2 (LIKE shard_1 INCLUDING ALL);
    CREATE TABLE shard_3 (id int, v text); INSERT INTO shard_1 VALUES (1, NULL);
    CREATE TABLE old (a text, b int, v numeric(4, 1), PRIMARY KEY (b, a));
    INSERT INTO old VALUES ('x', 1, 1.5), ('y', 1, NULL), ('a', 2, 0), ('z', 3, 9);
    CREATE TABLE signals (id varchar(42) PRIMARY KEY, type varchar(32) NOT NULL, data varchar(2048));
"""
PAYLOADS = [
    {"text": 'ü"\n', "small": -1, "large": 1 << 40, "float": 0.1, "flag": True, "null": None, "empty": [], "object": {}},
    {"items": [{"id": 1, "tags": ["a", None]}, {"id": 2, "tags": ["b"]}], "grid": [[1], [2, 3]], "in": {"x": {"y": 1.5}}},
    {"mixed": [1, "a"]},
    "text",
    None,
]
SIGNAL = {
    "data-collections": ["public.old"],
    "additional-conditions": [{"data-collection": "public.old", "filter": "b < 3"}],
}
CHANGES = f"""
    UPDATE outbox SET type = 'Changed';
    INSERT INTO outbox (aggregatetype, aggregateid, type, payload)
        SELECT 'customer', '8', 'Moved', nullif(value, 'null') FROM jsonb_array_elements('{json.dumps(PAYLOADS)}');
    INSERT INTO outbox (aggregatetype, aggregateid, type, payload, note) VALUES ('customer', 'last', 'Left', '{{}}', 'n');
    INSERT INTO shard_2 VALUES (1, 'b'); INSERT INTO shard_3 VALUES (1); DELETE FROM shard_1; INSERT INTO shard_1 VALUES (2, 'last');
    INSERT INTO signals VALUES ('1', 'execute-snapshot', '{json.dumps(SIGNAL)}');
"""


def transformed(table: str, kind: str, keys: Config) -> Config:
    keys = {"type": f"io.debezium.transforms.{kind}"} | keys
    return {"table.include.list": f"public.{table}", "transforms": "t"} | {f"transforms.t.{it}": keys[it] for it in keys}


def outbox(keys: Config) -> Config:
    return transformed("outbox", "outbox.EventRouter", keys) | {"extended.headers.enabled": "false"}


SHARDS = {"topic.regex": r"(.*)\.shard_\d", "topic.replacement": "$1.all-shards"}
EVENTS: dict[str, Config] = {
    "example": {it: EXAMPLE_KEYS[it] for it in EXAMPLE_KEYS if it.startswith(("transforms", "table", "extended"))}
    | PLAIN_CONVERTERS,
    "defaults": outbox({}),
    "expanded": outbox({"table.expand.json.payload": "true", "route.tombstone.on.empty.payload": "true"}),
    "nulls": outbox(
        {
            "table.expand.json.payload": "true",
            "table.json.payload.null.behavior": "optional_bytes",
            "table.json.payload.empty.array.behavior": "optional_string",
            "route.topic.regex": "ord(?<rest>.*)",
            "route.topic.replacement": "new.${rest}",
        }
    ),
    "columns": outbox(
        {
            "table.field.event.id": "type",
            "table.field.event.key": "version",
            "table.field.event.timestamp": "at",
            "table.field.event.schema.version": "version",
            "table.fields.additional.placement": "aggregateid:envelope:key,note:envelope,note:header,part:partition,no:header",
            "table.field.additional.missing": "ignore",
            # Debezium names the schemas of all routes after the first, so there is only one.
            "route.by.field": "kind",
        }
    ),
}
CHANGE_EVENTS: dict[str, Config] = {
    "by_table": transformed("shard_.*", "ByLogicalTableRouter", SHARDS),
    "to_topic": transformed(
        "shard_.*",
        "ToLogicalTopicRouter",
        SHARDS | {"key.field.regex": r".*_([12])", "key.field.replacement": "$1", "schema.name.adjustment.mode": "avro"},
    ),
    "same_keys": transformed("shard_.*", "ByLogicalTableRouter", SHARDS | {"key.enforce.uniqueness": "false"}),
    "incremental": {
        "table.include.list": "public.old",
        "snapshot.mode": "no_data",
        "signal.data.collection": "public.signals",
        "incremental.snapshot.chunk.size": "2",
    },
}


class EventReader(Reader):
    def add(self, message: Message, record: dict[str, Any]) -> None:
        super().add(message, record | {"timestamp": message.timestamp()[1] if "columns" in message.topic() else None})


def run(servers: Servers, worker: Worker) -> Topics:
    """The records by topic."""
    postgres, connectors = servers.postgres, EVENTS | CHANGE_EVENTS
    postgres.sql("CREATE DATABASE routing")
    postgres.sql((EXAMPLE / "tables.sql").read_text() + TABLES, "routing")
    for name, config in connectors.items():
        prefix = f"{'events' if name in EVENTS else 'changes'}-{worker.name}.{name}"
        worker.put(f"routing_{name}", servers.config(f"routing_{name}", "routing") | routed(f"{prefix}.$0", config))
    streaming = "SELECT count(*) FROM pg_stat_activity WHERE datname = 'routing' AND query ~ '^START_REPLICATION'"
    until("all connectors stream", lambda: check_tasks(worker) or int(postgres.sql(streaming)) == len(connectors))
    postgres.sql(CHANGES, "routing")
    postgres.sql(example_statements(), "routing")
    with (
        EventReader(servers.bootstrap, f"events-{worker.name}.", bytes.decode) as events,
        Reader(servers.bootstrap, f"changes-{worker.name}.") as changes,
    ):
        for reader, text, count in [(events, "lamp", len(EVENTS)), (changes, "'last'}", 3), (changes, "'a': 'a'", 1)]:
            reader.wait(text, lambda it=(reader, text, count): check_tasks(worker) or has_arrived(*it))
        events.wait("the other route", lambda: has_arrived(events, "last", len(EVENTS)))
    for name in connectors:
        worker.delete(f"routing_{name}")
    until("all connectors stop", lambda: postgres.sql(streaming) == "0")
    postgres.sql("DROP DATABASE routing WITH (FORCE)")
    topics = {name.partition(".")[2]: records for name, records in (events.topics | changes.topics).items()}
    # Debezium also sends the rows of the signal table.
    return {f"routing.{name}": records for name, records in sorted(topics.items()) if not name.endswith(".signals")}


def example_statements() -> str:
    return (EXAMPLE / "README.md").read_text().split("```sql\n")[1].split("```")[0]


def has_arrived(reader: Reader, text: str, topic_count: int) -> bool:
    return sum(text in str(records) for records in reader.topics.values()) >= topic_count
