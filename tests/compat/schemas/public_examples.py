"""Public schemas with records: the project's own examples, or else records that its format's library generates."""

import importlib
import json
import random
import re
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import fastavro
import google.rpc
import jsonschema
import referencing
from fastavro.utils import generate_many
from google.protobuf import message_factory
from google.protobuf.descriptor import FieldDescriptor
from google.protobuf.message import Message

GENERATED_COUNT = 3
DEPTH_MAX = 4


@dataclass
class Example:
    name: str
    # `avro`, `json-schema` or `protobuf`.
    format: str
    # The parsed JSON of the schema, or the class of the message.
    schema: Any
    records: list[Any]


def valid_json(name: str, schema: Any, records: list[Any]) -> Iterator[Example]:
    validator = jsonschema.validators.validator_for(schema, jsonschema.Draft7Validator)(schema, registry=referencing.Registry())
    if valid := [it for it in records if validator.is_valid(it)]:
        yield Example(name, "json-schema", schema, valid)


def github(folder: Path) -> Iterator[Example]:
    definitions = json.loads((folder / "octokit/package/schema.json").read_text())["definitions"]
    for event in json.loads((folder / "octokit/package/api.github.com/index.json").read_text()):
        for name in (it for it in definitions if it.startswith(event["name"] + "$")):
            used = [name]
            for each in used:
                used += sorted(set(re.findall(r'"#/definitions/([^"/]+)', json.dumps(definitions[each]))) - set(used))
            yield from valid_json(name, definitions[name] | {"definitions": {it: definitions[it] for it in used[1:]}}, event["examples"])


def sentry(folder: Path) -> Iterator[Example]:
    root = folder / "sentry_kafka_schemas"
    topics = "".join(path.read_text() for path in sorted(root.glob("topics/*.yaml")))
    for resource, examples in sorted(set(re.findall(r"resource: (\S+\.json)\s+examples:\s+- (\S+)", topics))):
        records = [json.loads(path.read_text()) for path in sorted((root / "examples" / examples).glob("*.json"))]
        # A registry would need a reference for each other file.
        if '"file://' not in (text := (root / "schemas" / resource).read_text()):
            yield from valid_json(resource, json.loads(text), records)


def rubin(folder: Path) -> Iterator[Example]:
    for path in sorted(folder.glob("lsst/alert/packet/schema/*/*/sample_data/*.avro")):
        with path.open("rb") as file:
            reader = fastavro.reader(file)
            yield Example("-".join(path.parts[-4:-2]), "avro", json.loads(reader.metadata["avro.schema"]), list(reader))


def datahub(folder: Path) -> Iterator[Example]:
    for path in sorted(folder.glob("datahub/metadata/schemas/*.avsc")):
        schema = json.loads(path.read_text())
        yield Example(path.stem, "avro", schema, list(generate_many(schema, 1)))


def messages(root: Path, pattern: str) -> Iterator[Example]:
    for path in sorted(root.glob(pattern)):
        file = importlib.import_module(".".join(path.relative_to(root).with_suffix("").parts)).DESCRIPTOR
        for descriptor in (it for it in file.message_types_by_name.values() if it.fields):
            kind = message_factory.GetMessageClass(descriptor)
            yield Example(descriptor.full_name, "protobuf", kind, [fill(kind(), 0) for _ in range(GENERATED_COUNT)])


def opentelemetry(folder: Path) -> Iterator[Example]:
    sys.path.append(str(folder))
    return messages(folder, "opentelemetry/proto/**/*_pb2.py")


def googleapis(_: Path) -> Iterator[Example]:
    root = Path(next(iter(google.rpc.__path__))).parents[1]
    for package in ("rpc", "type", "api", "logging"):
        yield from messages(root, f"google/{package}/**/*_pb2.py")


def fill(message: Any, depth: int) -> Message:
    """Sets most fields, also to values that Connect cannot hold."""
    match message.DESCRIPTOR.full_name:
        case "google.protobuf.Timestamp" | "google.protobuf.Duration":
            message.FromNanoseconds(random.randrange(2**60))
        case "google.protobuf.Struct":
            message.update({"text": "a", "list": [1.5, None, {"flag": True}]})
        case "google.protobuf.Any":
            message.type_url, message.value = "example.org/Other", b"\x08\x01"
        case _:
            for field in message.DESCRIPTOR.fields:
                if random.random() < 0.8 and (depth < DEPTH_MAX or not field.message_type):
                    fill_field(message, field, depth + 1)
    return message


def fill_field(message: Any, field: Any, depth: int) -> None:
    current, kind = getattr(message, field.name), field.message_type
    if kind and kind.GetOptions().map_entry:
        key, value = kind.fields
        if value.message_type:
            fill(current[scalar(key)], depth)
        else:
            current[scalar(key)] = scalar(value)
    elif kind:
        fill(current.add() if field.is_repeated else current, depth)
    elif field.is_repeated:
        current.extend([scalar(field), scalar(field)])
    else:
        setattr(message, field.name, scalar(field))


def scalar(field: Any) -> Any:
    if field.enum_type:
        return random.choice(field.enum_type.values).number
    return {
        FieldDescriptor.CPPTYPE_BOOL: True,
        FieldDescriptor.CPPTYPE_DOUBLE: random.random(),
        FieldDescriptor.CPPTYPE_FLOAT: 0.25,
        FieldDescriptor.CPPTYPE_INT32: random.randrange(1, 13),
        FieldDescriptor.CPPTYPE_INT64: random.randrange(-(2**63), 2**63),
        FieldDescriptor.CPPTYPE_UINT32: random.randrange(2**32),
        FieldDescriptor.CPPTYPE_UINT64: random.randrange(2**64),
        FieldDescriptor.CPPTYPE_STRING: random.randbytes(4) if field.type == field.TYPE_BYTES else f"größe '{random.randrange(100)}\"",
    }[field.cpp_type]


PROJECTS = [github, sentry, rubin, datahub, opentelemetry, googleapis]
