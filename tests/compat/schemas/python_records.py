"""Confluent's serializers against Klamm's tools and broker: python_records.py KLAMM SERVERS URL tools|contexts|validation"""

import json
import subprocess
import sys
from datetime import date
from decimal import Decimal
from urllib.request import Request, urlopen
from uuid import UUID

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from python_client import message_class

KLAMM, SERVERS, URL, CHECK = sys.argv[1:]
CLIENT = SchemaRegistryClient({"url": URL})
TYPES = {
    "long": "long",
    "float": "float",
    "bytes": "bytes",
    "union": ["null", "string", {"type": "enum", "name": "E", "symbols": ["X", "Y"]}],
    "map": {"type": "map", "values": {"type": "array", "items": ["null", "a.All"]}},
    "fixed": {"type": "fixed", "name": "F", "size": 2},
    "date": {"type": "int", "logicalType": "date"},
    "decimal": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2},
}
AVRO = json.dumps({"type": "record", "name": "a.All", "fields": [{"name": n, "type": t} for n, t in TYPES.items()]})
LEAF = {"long": -(2**63), "float": 0.5, "bytes": bytes(range(256)), "union": "ü\n😀", "map": {}, "fixed": b"\xff\0"}
LEAF |= {"date": date(1969, 12, 31), "decimal": Decimal("-1.28")}
JSON = json.dumps({"title": "T", "type": "object", "properties": {"n": {"type": "integer"}}})


def klamm(tool, topic, *options, lines=None):
    command = [KLAMM, tool, "--bootstrap-server", SERVERS, "--topic", topic, *options]
    return subprocess.run(command, input=lines, stdout=subprocess.PIPE, encoding="utf-8", check=True).stdout


def encoded(serializer, topic, value, field=MessageField.VALUE):
    context = SerializationContext(topic, field, [])
    return {field: serializer(value, context), "headers": context.headers}


def send(topic, *records, **settings):
    """Writes the records in one batch, and returns their errors."""
    producer, errors = Producer({"bootstrap.servers": SERVERS, "linger.ms": 5000} | settings), []
    producer.list_topics(topic)
    for record in records:
        producer.produce(topic, **record, on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    return errors


def tools():
    """A value passes from Python to the console consumer, to the console producer, and back."""
    user = message_class("int64 big_n = 3; repeated bytes b = 4;")
    formats = [
        ("avro", AvroSerializer, AVRO, AvroDeserializer(CLIENT), LEAF | {"map": {"k": [None, LEAF]}}),
        ("json-schema", JSONSerializer, JSON, JSONDeserializer(None, schema_registry_client=CLIENT), {"n": 2**63 - 1}),
        ("protobuf", ProtobufSerializer, user, ProtobufDeserializer(user, schema_registry_client=CLIENT), user(big_n=-1, b=[b"\xff"])),
    ]
    for topic, kind, schema, deserializer, value in formats:
        arguments = (CLIENT, schema) if topic == "avro" else (schema, CLIENT)
        serializers = [kind(*arguments, conf=conf) for conf in ({}, {"schema.id.serializer": header_schema_id_serializer})]
        assert send(topic, *(encoded(it, topic, value) for it in serializers)) == [None, None]
        url = ("--property", f"schema.registry.url={URL}")
        lines = klamm(f"{topic}-console-consumer", topic, *url, "--from-beginning", "--max-messages", "2")
        latest = ("--property", "use.latest.version=true", "--property", "auto.register.schemas=false")
        if topic == "protobuf":
            # A client caches the text in place of the descriptor that its deserializer needs.
            text = SchemaRegistryClient({"url": URL}).get_latest_version("protobuf-value").schema
            references = json.dumps([it.to_dict() for it in text.references])
            given = [f"value.schema={text.schema_str}", f"value.refs={references}", "value.schema.full.name=User"]
            latest = tuple(word for it in given for word in ("--property", it))
        klamm(f"{topic}-console-producer", topic, *url, *latest, lines=lines)
        consumer = Consumer({"bootstrap.servers": SERVERS, "group.id": "unused"})
        consumer.assign([TopicPartition(topic, 0, 0)])
        original, _, *copies = consumer.consume(4, 60)
        assert [deserializer(it.value(), SerializationContext(topic, MessageField.VALUE, [])) for it in copies] == [value] * 2
        assert topic == "json-schema" or copies[0].value() == original.value()
        assert CLIENT.get_versions(f"{topic}-value") == [1]


def contexts():
    """Each context counts its ids from 1, so the topic's subject must choose among them."""
    for context, field in (("left", "page"), ("right", "account")):
        schema = json.dumps({"type": "record", "name": "R", "fields": [{"name": field, "type": "string"}]})
        serializer = AvroSerializer(SchemaRegistryClient({"url": f"{URL}/contexts/.{context}"}), schema)
        record = encoded(serializer, context, {field: "a"})
        assert record["value"][:5] == b"\0\0\0\0\1" and send(context, record) == [None]
        theirs = AvroDeserializer(SchemaRegistryClient({"url": URL}))(record["value"], SerializationContext(context, MessageField.VALUE, []))
        ours = klamm("avro-console-consumer", context, "--property", f"schema.registry.url={URL}", "--from-beginning", "--max-messages", "1")
        assert json.loads(ours) == theirs == {field: "a"}


def validation():
    def create(topic, *configs):
        klamm("topics", topic, "--create", *(word for it in configs for word in ("--config", it)))

    def reason(topic, line, *options):
        """Python's client does not show the broker's message."""
        command = [KLAMM, "console-producer", "--bootstrap-server", SERVERS, "--topic", topic, *options]
        return subprocess.run(command, input=line, capture_output=True, check=True).stderr.decode()

    serializer, switch = AvroSerializer(CLIENT, AVRO), "confluent.value.schema.validation=true"
    create("ids", switch)
    good, foreign = encoded(serializer, "ids", LEAF), encoded(AvroSerializer(CLIENT, '"int"'), "other", 1)
    truncated = {"value": good["value"][:-1]}
    in_header = AvroSerializer(CLIENT, AVRO, conf={"schema.id.serializer": header_schema_id_serializer})
    assert send("ids", good, {"key": "plain"}, truncated, encoded(in_header, "ids", LEAF)) == [None] * 4
    for codec in ("none", "zstd"):
        errors = send("ids", good, {"value": "plain" * 99}, good, {"value": ""}, **{"compression.type": codec})
        assert all(errors) and [it.code() == KafkaError.INVALID_RECORD for it in errors] == [False, True] * 2, errors
    assert "no schema id" in reason("ids", b"plain")
    assert "not in the subject ids-value" in reason("ids", foreign["value"])
    assert "1952807028" in reason("ids", b"\0text")
    klamm("configs", "ids", "--alter", "--add-config", "klamm.schema.payload.validation=true")
    assert "/long" in reason("ids", good["value"][:6])
    assert klamm("get-offsets", "ids") == "ids:0:4\n"

    create("imported", switch)
    imported = {"schema": '"int"', "id": 500, "version": 1}
    for method, path, body in [("PUT", "mode/imported-value", {"mode": "IMPORT"}), ("POST", "subjects/imported-value/versions", imported)]:
        request = Request(f"{URL}/{path}", json.dumps(body).encode(), {"Content-Type": "application/json"}, method=method)
        urlopen(request).close()
    guid = UUID(CLIENT.lookup_schema("other-value", Schema('"int"')).guid)
    assert send("imported", {"value": b"\2", "headers": {"__value_schema_id": b"\1" + guid.bytes}}) == [None]

    strategy = "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy"
    create("keys", "confluent.key.schema.validation=true", f"confluent.key.subject.name.strategy={strategy}")
    key = {"key": good["value"], "value": "plain"}
    assert "not in the subject keys-a.All" in reason("keys", good["value"][:5] + b"\tplain", "--reader-property", "parse.key=true")
    CLIENT.register_schema("keys-a.All", CLIENT.get_latest_version("ids-value").schema)
    assert send("keys", key) == [None]


{"tools": tools, "contexts": contexts, "validation": validation}[CHECK]()
