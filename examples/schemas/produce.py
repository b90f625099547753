"""Writes 100 orders in a version of their schema: produce.py 1|2 [BOOTSTRAP] [REGISTRY_URL]"""

import sys
from pathlib import Path

from confluent_kafka import Producer
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.serialization import MessageField, SerializationContext

PRICES = {"tea": 300, "coffee": 450}


def main(version: str, servers: str = "127.0.0.1:9092", url: str = "http://127.0.0.1:8081") -> None:
    schema = Path(__file__).with_name(f"order-{version}.avsc").read_text()
    serialize = AvroSerializer(SchemaRegistryClient({"url": url}), schema)
    producer = Producer({"bootstrap.servers": servers})
    for item, cents in list(PRICES.items()) * 50:
        order = {"item": item, "cents": cents} | ({"quantity": 2, "coupon": "SPRING"} if version == "2" else {})
        producer.produce("orders", serialize(order, SerializationContext("orders", MessageField.VALUE)))
    if producer.flush(30):
        sys.exit("some orders were not written")


if __name__ == "__main__":
    main(*sys.argv[1:])
