"""Other libraries write and decode the public records: python_public.py KLAMM FOLDER SERVERS REGISTRY WORKER JDBC PSQL PROJECTS

A record arrives whole if the PostgreSQL sink's row has all its values, and if the console producer writes an equal record for the line
that the console consumer prints.
"""

import base64
import io
import json
import random
import struct
import subprocess
import sys
from dataclasses import dataclass
from datetime import UTC, date, datetime, time
from pathlib import Path
from typing import Any

import fastavro
import requests
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import json_format
from public_examples import PROJECTS, Example
from waiting import until

KLAMM, FOLDER, SERVERS, URL, WORKER, JDBC, PSQL, SELECTED = sys.argv[1:]
CLIENT = SchemaRegistryClient({"url": URL})
PRODUCER = Producer({"bootstrap.servers": SERVERS, "message.max.bytes": 10_000_000})
CONVERTERS = {"avro": "avro.AvroConverter", "protobuf": "protobuf.ProtobufConverter", "json-schema": "json.JsonSchemaConverter"}
WHOLE_SHARE_MIN = 0.99


@dataclass
class AnyOf:
    """The forms that a value may have in the sink."""

    forms: list[Any]


def encode(topic: str, example: Example) -> list[bytes]:
    if example.format == "protobuf":
        serializer = ProtobufSerializer(example.schema, CLIENT)
        return [serializer(it, SerializationContext(topic, MessageField.VALUE)) for it in example.records]
    kind = "AVRO" if example.format == "avro" else "JSON"
    head = struct.pack(">bi", 0, CLIENT.register_schema(f"{topic}-value", Schema(json.dumps(example.schema), kind)))
    buffers = [io.BytesIO() for _ in example.records]
    for buffer, record in zip(buffers, example.records, strict=True):
        if kind == "AVRO":
            fastavro.schemaless_writer(buffer, example.schema, record)
        else:
            buffer.write(json.dumps(record).encode())
    return [head + buffer.getvalue() for buffer in buffers]


def decode(example: Example, value: bytes) -> Any:
    if example.format == "avro":
        return fastavro.schemaless_reader(io.BytesIO(value[5:]), example.schema)
    if example.format == "json-schema":
        return json.loads(value[5:])
    # The index of a top-level message takes one byte if it is 0, and else two.
    return example.schema.FromString(value[7 if value[5] else 6 :])


def plain(value: Any, field: Any = None) -> Any:
    """A Protobuf message as its fields, or in its JSON mapping."""
    if field is not None and field.is_repeated:
        if not hasattr(value, "items"):
            return [single(it, field) for it in value]
        inner = field.message_type.fields_by_name["value"]
        return {str(key): single(it, inner) for key, it in value.items()}
    if field is not None:
        return single(value, field)
    forms: list[Any] = [{each.name: plain(it, each) for each, it in value.ListFields()}]
    try:
        forms.append(json_format.MessageToDict(value, preserving_proto_field_name=True))
        if value.DESCRIPTOR.full_name == "google.type.Date":
            forms.append(date(value.year, value.month, value.day))
        if value.DESCRIPTOR.full_name == "google.protobuf.Timestamp":
            forms.append(value.ToDatetime(UTC) if value.nanos % 1_000_000 == 0 else forms[1])
    except (TypeError, ValueError):
        # The message has no such form.
        pass
    return AnyOf(forms)


def single(value: Any, field: Any) -> Any:
    return plain(value) if field.message_type else field.enum_type.values_by_number[value].name if field.enum_type else value


def matches(expected: Any, found: Any, extra: dict[str, Any], pointer: str = "") -> bool:
    """Whether the sink has a value, either in its place or among the `extra` values."""
    if pointer in extra:
        return matches(expected, extra[pointer], {})
    if isinstance(expected, AnyOf):
        return any(matches(it, found, extra, pointer) for it in expected.forms)
    if isinstance(expected, dict) and isinstance(found, dict):
        step = {name: f"{pointer}/{name.replace('~', '~0').replace('/', '~1')}" for name in expected}
        is_equal = all(matches(it, found.get(name), extra, step[name]) for name, it in expected.items())
    elif isinstance(expected, list) and isinstance(found, list):
        is_equal = len(expected) == len(found) and all(matches(it, found[at], extra, f"{pointer}/{at}") for at, it in enumerate(expected))
    else:
        is_equal = is_same_scalar(expected, found)
    if is_equal:
        return True
    if isinstance(found, dict):
        # A union is a struct with one branch that is not null.
        branches = [it for it in found.values() if it is not None]
        return len(branches) == 1 and matches(expected, branches[0], extra, pointer)
    try:
        return isinstance(found, str) and matches(expected, json.loads(found), extra, pointer)
    except ValueError:
        return False


def is_same_scalar(expected: Any, found: Any) -> bool:
    if isinstance(expected, bytes):
        return found in ("\\x" + expected.hex(), base64.b64encode(expected).decode(), expected.decode("latin1"))
    if isinstance(expected, date) and not isinstance(expected, datetime):
        expected = datetime.combine(expected, time(), UTC)
    if isinstance(expected, datetime):
        if isinstance(found, str):
            return datetime.fromisoformat(found).replace(tzinfo=UTC) == expected
        return any(found == round(expected.timestamp() * unit) for unit in (1 / 86400, 1e3, 1e6))
    if isinstance(expected, float) and isinstance(found, int | float):
        # The shortest digits of a 32-bit float are not those of its double.
        return expected == found or abs(found) < 1e38 and expected == struct.unpack("f", struct.pack("f", found))[0]
    return expected == found or isinstance(expected, float) and expected != expected and found == "NaN"


def console(topic: str, example: Example, values: list[bytes]) -> list[bytes]:
    """The records that the console producer writes for the consumer's lines."""

    def run(tool: str, *options: str, lines: bytes = b"") -> bytes:
        command = [KLAMM, f"{example.format}-console-{tool}", "--bootstrap-server", SERVERS, "--topic", topic]
        done = subprocess.run([*command, "--property", f"schema.registry.url={URL}", *options], input=lines, capture_output=True)
        if done.returncode:
            raise ValueError(done.stderr.decode()[-400:])
        return done.stdout

    lines = run("consumer", "--partition", "0", "--offset", "0", "--max-messages", str(len(values)))
    given = [f"value.schema.id={struct.unpack_from('>i', values[0], 1)[0]}"]
    if example.format == "protobuf":
        text = requests.get(f"{URL}/subjects/{topic}-value/versions/latest").json()
        given = [f"value.schema={text['schema']}", f"value.refs={json.dumps(text.get('references', []))}"]
        given.append(f"value.schema.full.name={example.schema.DESCRIPTOR.full_name}")
    run("producer", *(word for it in given for word in ("--property", it)), lines=lines)
    consumer = Consumer({"bootstrap.servers": SERVERS, "group.id": "unused", "fetch.wait.max.ms": 10})
    consumer.assign([TopicPartition(topic, 0, len(values))])
    copies = [it.value() for it in consumer.consume(len(values), 60)]
    consumer.close()
    return copies


def sink(topic: str, example: Example, config: dict[str, str]) -> list[dict[str, Any]]:
    """The rows of a sink with the converter's defaults."""
    config |= {"connector.class": "io.confluent.connect.jdbc.JdbcSinkConnector", "topics": topic, "connection.url": JDBC}
    config |= {"connection.user": "postgres", "auto.create": "true", "auto.evolve": "true", "pk.mode": "kafka"}
    config |= {"value.converter": f"io.confluent.connect.{CONVERTERS[example.format]}", "value.converter.schema.registry.url": URL}
    path = f"{WORKER}/connectors/{topic}"
    requests.put(f"{path}/config", json=config).raise_for_status()

    def rows() -> list[dict[str, Any]]:
        query = f"SELECT to_jsonb(t) - '{{__connect_topic,__connect_partition,__connect_offset}}'::text[] FROM {topic} t ORDER BY __connect_offset"
        found = subprocess.run([*PSQL.split(), "-c", query], capture_output=True, text=True).stdout.split("\n")[:-1]
        if trace := "".join(task.get("trace", "") for task in requests.get(f"{path}/status").json().get("tasks", [])):
            raise ValueError(trace[-400:])
        return [json.loads(it) for it in found] if len(found) == len(example.records) else []

    try:
        return until("the sink writes", rows, poll_seconds=0.05)
    finally:
        requests.delete(path)


def whole_count(topic: str, example: Example) -> int:
    values = encode(topic, example)
    for value in values:
        PRODUCER.produce(topic, value)
    PRODUCER.flush()
    try:
        count, rows = 0, sink(topic, example, {})
    except ValueError as error:
        if "is not a struct" not in str(error):
            raise
        # A table needs columns, so an array or a scalar gets one.
        hoist = {"transforms": "h", "transforms.h.type": "org.apache.kafka.connect.transforms.HoistField$Value", "transforms.h.field": "v"}
        count, rows = 0, sink(topic, example, hoist)
    for value, row, copy in zip(values, rows, console(topic, example, values), strict=True):
        expected, extra = decode(example, value), row.pop("_klamm_extra", None) or {}
        if not matches(plain(expected) if example.format == "protobuf" else expected, row, extra):
            print(f"{example.name}: the sink's row in {topic} differs", flush=True)
            Path(f"{topic}.txt").write_text(f"{expected!r}\n{row!r}\n{extra!r}\n")
        elif decode(example, copy) != expected and copy != value:
            print(f"{example.name}: the console's record in {topic} differs", flush=True)
        else:
            count += 1
    return count


def main() -> None:
    random.seed(0)
    total = whole = 0
    for project in (it for it in PROJECTS if not SELECTED or it.__name__ in SELECTED.split(",")):
        examples, count = list(project(Path(FOLDER))), 0
        for index, example in enumerate(examples):
            try:
                count += whole_count(f"{project.__name__}_{index}", example)
            except Exception as error:
                print(f"{example.name}: {error!r:.600}", flush=True)
        record_count = sum(len(it.records) for it in examples)
        print(f"{project.__name__}: {len(examples)} schemas; {count} of {record_count} records are whole", flush=True)
        total, whole = total + record_count, whole + count
    if whole < WHOLE_SHARE_MIN * total:
        sys.exit(f"only {whole} of {total} records are whole")


main()
