"""The workloads of the registries and of the Connect workers."""

import json
import re
from functools import partial
from http.client import HTTPException
from typing import Any

from confluent_kafka import Producer

from machines import Cluster, Machine
from postgres import Postgres
from topics import read
from waiting import Failure, NotYet, expect, until
from workload import Workload, expect_same, send

SUBJECT = "readings-value"
RECORDS_PER_VERSION = 10


class Connected(Workload):
    """A workload with connectors, none of which may fail."""

    def __init__(self, cluster: Cluster, machines: list[Machine]) -> None:
        super().__init__(cluster)
        self.machines = machines
        self.connectors: list[str] = []

    def connect(self, name: str, config: dict[str, object]) -> None:
        converter = {
            "value.converter": "io.confluent.connect.avro.AvroConverter",
            "value.converter.schema.registry.url": ",".join(machine.registry.url for machine in self.machines),
        }
        self.machines[0].worker.put(name, config | converter)
        self.machines[0].worker.wait_for(name)
        self.connectors.append(name)

    def check(self) -> None:
        super().check()
        for name in self.connectors:
            status = self.machines[0].worker.status(name)
            if any(job["state"] == "FAILED" for job in [status["connector"], *status["tasks"]]):
                raise Failure(f"{name} has failed: {status}")


class Schemas(Connected):
    """Registers a version every second, and writes Avro records with it. A file sink decodes them."""

    def __init__(self, cluster: Cluster, machines: list[Machine]) -> None:
        super().__init__(cluster, machines)
        cluster.command("topics --create --topic readings --partitions 3")
        self.ids: list[int] = []
        self.file = cluster.scratch / "readings.out"
        self.file.touch()
        self.connect("readings", {"connector.class": "FileStreamSink", "file": self.file, "topics": "readings"})
        self.writer = self.repeat(partial(self.evolve, self.producer()), 1)

    def evolve(self, producer: Producer) -> None:
        version = len(self.ids) + 1
        schema_id = until(f"version {version} is registered", lambda: self.register(version))
        header = b"\0" + schema_id.to_bytes(4, "big")
        send(producer, "readings", (header + avro_long(index) + avro_long(version) for index in range(RECORDS_PER_VERSION)))
        self.ids.append(schema_id)

    def register(self, version: int) -> int:
        """The instances take turns, so that those of each release forward requests to the leader."""
        registry = self.machines[version % len(self.machines)].registry
        try:
            response = registry.register(SUBJECT, json.dumps(schema_of(version)))
        except HTTPException as failure:
            raise NotYet(repr(failure)) from failure
        if "id" in response:
            return response["id"]
        raise (NotYet if str(response["error_code"]).startswith("5") else Failure)(f"register version {version}: {response}")

    def lines(self) -> list[str]:
        return re.findall(r"(.*)\n", self.file.read_text())

    def progress(self) -> dict[str, int]:
        return {"versions": len(self.ids), "decoded": len(set(self.lines()))}

    def compare(self) -> str:
        self.writer.stop()
        versions = range(1, len(self.ids) + 1)
        expect_same("the schema ids", self.ids, set(self.ids))
        for machine in self.machines:
            get = partial(machine.registry.request, "GET")
            self.until("a registry has all versions", lambda get=get: get(f"/subjects/{SUBJECT}/versions") == list(versions))
            for version, schema_id in zip(versions, self.ids, strict=True):
                found = get(f"/subjects/{SUBJECT}/versions/{version}")
                expect(f"version {version}", (found["id"], json.loads(found["schema"])), (schema_id, schema_of(version)))
        expected = [f"Struct{{index={index},v{version}={version}}}" for version in versions for index in range(RECORDS_PER_VERSION)]
        self.until("the sink has written all records", lambda: len(set(self.lines())) >= len(expected))
        # The file sink promises only at-least-once delivery.
        expect_same("the decoded records", set(self.lines()), expected)
        repeated = len(self.lines()) - len(expected)
        return f"all registries have the same {len(versions)} versions; {len(expected)} records were decoded, {repeated} of them again"


def schema_of(version: int) -> dict[str, Any]:
    """Each version names its second field differently, so a mistaken schema shows in the output."""
    fields = [{"name": "index", "type": "long"}, {"name": f"v{version}", "type": "long", "default": 0}]
    return {"type": "record", "name": "Reading", "fields": fields}


def avro_long(number: int) -> bytes:
    """Encodes a number that is not negative."""
    rest, encoded = number << 1, bytearray()
    while rest > 0x7F:
        encoded.append(rest & 0x7F | 0x80)
        rest >>= 7
    return bytes([*encoded, rest])


class Pipeline(Connected):
    """Copies a PostgreSQL table exactly once, through a topic in Avro. The copy has no key that could hide a duplicate."""

    def __init__(self, cluster: Cluster, machines: list[Machine], postgres: Postgres) -> None:
        super().__init__(cluster, machines)
        self.postgres = postgres
        postgres.sql("CREATE TABLE orders (id serial PRIMARY KEY, item text); CREATE TABLE copied (id int, item text)")
        cluster.command("topics --create --topic shop.public.orders --partitions 3")
        self.insert()
        source = {"topic.prefix": "shop", "table.include.list": "public.orders", "exactly.once.support": "required"}
        sink = {
            "topics": "shop.public.orders",
            "table.name.format": "copied",
            "klamm.exactly.once": "true",
            "transforms": "unwrap",
            "transforms.unwrap.type": "io.debezium.transforms.ExtractNewRecordState",
        }
        self.connect("orders-source", postgres.source_config() | source)
        self.connect("orders-sink", postgres.sink_config() | sink)
        self.writer = self.repeat(self.insert, 0.5)

    def insert(self) -> None:
        self.postgres.sql("INSERT INTO orders (item) SELECT md5(random()::text) FROM generate_series(1, 10)")

    def progress(self) -> dict[str, int]:
        return {"copied": int(self.postgres.sql("SELECT count(DISTINCT id) FROM copied"))}

    def compare(self) -> str:
        self.writer.stop()
        orders = self.postgres.sql("TABLE orders").split()
        self.until("all rows are copied", lambda: self.progress()["copied"] >= len(orders))
        expect_same("the copied rows", self.postgres.sql("TABLE copied").split(), orders)
        expect("the number of captured changes", len(read(self.cluster.bootstrap, "shop.public.orders")), len(orders))
        return f"{len(orders)} rows were captured once and copied once"
