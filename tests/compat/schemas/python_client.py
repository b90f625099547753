"""Confluent's serializers evolve a schema in each format: python_client.py URL"""

import json
import sys
from pathlib import Path

from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.error import SchemaRegistryError
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory
from grpc_tools import protoc

ID = b"12345678"


def client():
    """A new one has nothing in its cache."""
    return SchemaRegistryClient({"url": sys.argv[1]})


def context(topic):
    return SerializationContext(topic, MessageField.VALUE, [])


def error_code(call):
    try:
        call()
    except SchemaRegistryError as error:
        return error.error_code
    return None


def avro():
    def schema(*fields):
        return json.dumps({"type": "record", "name": "User", "fields": [{"name": "a", "type": "Id"}, *fields]})

    client().register_schema("py-id", Schema('{"type":"fixed","name":"Id","size":8}', "AVRO"))
    old, new, bad = (
        Schema(schema(*fields), "AVRO", [SchemaReference("Id", "py-id", 1)])
        for fields in ([], [{"name": "b", "type": "int", "default": 7}], [{"name": "c", "type": "int"}])
    )
    at = context("py-avro")
    record = AvroSerializer(client(), old, conf={"schema.id.serializer": header_schema_id_serializer})({"a": ID}, at)
    assert AvroDeserializer(client(), new)(record, at) == {"a": ID, "b": 7}
    AvroSerializer(client(), new)({"a": ID, "b": 1}, context("py-avro"))
    AvroSerializer(client(), new, conf={"auto.register.schemas": False})({"a": ID, "b": 1}, context("py-avro"))
    assert error_code(lambda: AvroSerializer(client(), bad)({"a": ID, "c": 1}, at)) == 409


def json_schema():
    def serializer(**types):
        properties = {name: {"type": kind} for name, kind in types.items()}
        schema = {"title": "User", "type": "object", "properties": properties, "additionalProperties": False}
        return JSONSerializer(json.dumps(schema), client())

    at = context("py-json")
    record = serializer(a="integer")({"a": 1}, at)
    serializer(a="number", b="string")({"a": 1.5}, at)
    assert JSONDeserializer(None, schema_registry_client=client())(record, at) == {"a": 1}
    assert error_code(lambda: serializer(a="string")({"a": ""}, at)) == 409


def message_class(fields):
    Path("id.proto").write_text('syntax = "proto3"; message Id { string value = 1; }')
    Path("user.proto").write_text(
        'syntax = "proto3"; import "id.proto"; import "google/protobuf/timestamp.proto"; message Other {} '
        f"message User {{ map<string, Id> ids = 1; optional google.protobuf.Timestamp at = 2; {fields} }}"
    )
    include = Path(protoc.__file__).parent / "_proto"
    assert protoc.main(["", "-I.", f"-I{include}", "--include_imports", "-ouser.pb", "user.proto"]) == 0
    pool = descriptor_pool.DescriptorPool()
    for file in descriptor_pb2.FileDescriptorSet.FromString(Path("user.pb").read_bytes()).file:
        pool.Add(file)
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("User"))


def protobuf():
    old, new, bad = map(message_class, ["int32 a = 3;", "int64 a = 3; string b = 4;", "string a = 3;"])
    at = context("py-protobuf")
    record = ProtobufSerializer(old, client())(old(a=5, ids={"k": {"value": "v"}}), at)
    ProtobufSerializer(new, client())(new(b="b"), at)
    ProtobufSerializer(new, client(), {"use.latest.version": True, "auto.register.schemas": False})(new(), at)
    read = ProtobufDeserializer(new, schema_registry_client=client())(record, at)
    assert (read.a, read.ids["k"].value) == (5, "v")
    assert error_code(lambda: ProtobufSerializer(bad, client())(bad(), at)) == 409


if __name__ == "__main__":
    for evolve, topic in [(avro, "py-avro"), (json_schema, "py-json"), (protobuf, "py-protobuf")]:
        evolve()
        assert client().get_versions(f"{topic}-value") == [1, 2]
    assert error_code(lambda: client().delete_subject("py-id")) == 42206
    assert client().delete_subject("py-avro-value") == [1, 2]
    assert client().get_compatibility() == "BACKWARD"
