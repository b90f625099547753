"""Measures the schema registry and its users, for `cargo xtask bench schemas`.

Arguments: KLAMM SCRATCH (klamm|kafka) SCENARIO RECORDS SECONDS LOAD. `kafka` selects the reference of the scenario.
LOAD is the program of this folder. Prints the figures as a JSON object.

At the full size:
- `reads` requests one schema 20,000 times on one connection.
- `large` has 10,000 subjects with ten versions, as another registry would have written them.
- `serde` writes and reads an order a million times. Java uses generic records, and no registry.
- `cdc` copies 50,000 rows with `AvroConverter`. The reference uses `JsonConverter`.
- `checks` produces a million uncompressed records of 1 KiB.
"""

import json
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass
from http.client import HTTPConnection
from pathlib import Path

from cluster import free_ports
from confluent_kafka import Producer
from maven import class_path
from measuring import Figures, resident_mib, steady
from process import Process
from registry import Node, Registry
from waiting import Failure, expect, until

HERE = Path(__file__).parent
VERSIONS_PER_SUBJECT = 10


class ValidatingNode(Node):
    def __init__(self, klamm: str, scratch: Path, registry_port: int) -> None:
        self.registry_port = registry_port
        super().__init__(klamm, scratch, ["klamm"])

    def properties(self, node: int) -> dict[str, object]:
        return super().properties(node) | {"confluent.schema.registry.url": f"http://127.0.0.1:{self.registry_port}"}


@dataclass
class Setup:
    node: Node
    registry: Registry
    is_reference: bool
    records: int
    load: str

    @property
    def servers(self) -> str:
        return self.node.addresses("PLAINTEXT")

    def tool(self, name: str, *arguments: object) -> None:
        command = [self.node.klamm, name, "--bootstrap-server", self.servers, *map(str, arguments)]
        subprocess.run(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, check=True)


def schema_text(number: int) -> str:
    """An Avro record of 2 KiB. Any two are compatible."""
    fields = [{"name": f"field_{it:02}", "type": ["null", "string"], "default": None} for it in range(33)]
    return json.dumps({"type": "record", "name": "R", "doc": f"{number:08}", "fields": fields}, separators=(",", ":"))


def get_repeatedly(port: int, server: Process, count: int) -> Figures:
    connection = HTTPConnection("127.0.0.1", port)

    def get() -> Figures:
        for _ in range(count):
            connection.request("GET", "/schemas/ids/1")
            response = connection.getresponse()
            if response.status != 200 or len(response.read()) < 2000:
                raise Failure("the schema has not arrived")
        return {}

    return steady([server], count, get)


def reads(setup: Setup) -> Figures:
    registry, folder, count = setup.registry, setup.node.scratch, setup.records // 50
    registry.register("subject", schema_text(0))
    if not setup.is_reference:
        return get_repeatedly(registry.port, registry, count)
    port = free_ports(1)
    (folder / "schema.json").write_text(json.dumps(registry.request("GET", "/schemas/ids/1"), separators=(",", ":")))
    paths = " ".join(f"{it}_temp_path nginx-{it};" for it in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    (folder / "nginx.conf").write_text(
        f"""daemon off; master_process off; pid nginx.pid; events {{}}
        http {{ {paths} access_log off; keepalive_requests 1000000; open_file_cache max=1;
            server {{ listen 127.0.0.1:{port}; location = /schemas/ids/1 {{ alias {folder}/schema.json; }} }} }}"""
    )
    with Process(folder, "nginx", ["nginx", "-p", folder, "-c", "nginx.conf", "-e", "nginx.log"]) as nginx:
        until("nginx has started", lambda: nginx.check() or (folder / "nginx.pid").exists())
        return get_repeatedly(port, nginx, count)


def registration_ms(registry: Registry) -> float:
    """The median for a new schema in a new subject."""

    def register(number: int) -> float:
        started = time.monotonic()
        expect("it is registered", "id" in registry.register(f"new-{number}", schema_text(-number)), True)
        return (time.monotonic() - started) * 1000

    return statistics.median(map(register, range(1, 501)))


def large(setup: Setup) -> Figures:
    registry, count = setup.registry, setup.records // 10
    empty_ms = registration_ms(registry) if setup.is_reference else None
    registry.stop()
    producer = Producer({"bootstrap.servers": setup.servers})
    for number in range(count):
        subject, version = divmod(number, VERSIONS_PER_SUBJECT)
        place = {"subject": f"subject-{subject}", "version": version + 1}
        key = json.dumps({"keytype": "SCHEMA", **place, "magic": 1}, separators=(",", ":"))
        value = json.dumps({**place, "id": 1000 + number, "schema": schema_text(number), "deleted": False})
        producer.produce("_schemas", value, key)
        producer.poll(0)
    expect("undelivered records", producer.flush(), 0)
    started = time.monotonic()
    if empty_ms is not None:
        setup.tool("console-consumer", "--topic", "_schemas", "--partition", 0, "--offset", 0, "--max-messages", count)
        text_mib = count * len(schema_text(0)) / 2**20
        read_s = time.monotonic() - started
        return {"start_s": read_s, "writable_s": read_s, "resident_mib": text_mib, "register_ms": empty_ms}
    registry.output.unlink()
    with registry:
        expect("the last schema", registry.request("GET", f"/schemas/ids/{999 + count}")["schema"], schema_text(count - 1))
        figures = {"start_s": time.monotonic() - started}
        until("a new schema is registered", lambda: registry.register("first", '"int"').get("id"))
        figures["writable_s"] = time.monotonic() - started
        return figures | {"register_ms": registration_ms(registry), "resident_mib": resident_mib([registry])}


def serde(setup: Setup) -> Figures:
    java = ["java", "-cp", class_path("org.apache.avro:avro:1.12.2"), HERE / "Serde.java", HERE / "order.avsc"]
    return json.loads(subprocess.check_output([*(java if setup.is_reference else [setup.load]), str(setup.records)]))


SCENARIOS: dict[str, Callable[[Setup], Figures]] = {it.__name__: it for it in (reads, large, serde)}


def main() -> None:
    klamm, scratch, server, scenario, records, _, load = sys.argv[1:]
    port = free_ports(1)
    with ValidatingNode(klamm, Path(scratch), port) as node, Registry(node, "registry", port=port) as registry:
        print(json.dumps(SCENARIOS[scenario](Setup(node, registry, server == "kafka", int(records), load))))


if __name__ == "__main__":
    main()
