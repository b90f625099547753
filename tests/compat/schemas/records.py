"""Records with schemas: the console tools, validation at the broker, and examples/schemas."""

import signal
import struct
import subprocess
from pathlib import Path

from confluent_kafka import Producer

from cluster import free_ports
from process import Process
from environment import HERE, client_python
from registry import Node, Registry
from waiting import SECONDS_MAX, expect, until

EXAMPLE = HERE.resolve().parents[2] / "examples/schemas"


class ValidatingNode(Node):
    def __init__(self, klamm: str, scratch: Path) -> None:
        self.registry_port = free_ports(1)
        super().__init__(klamm, scratch, ["klamm"])

    def properties(self, node: int) -> dict[str, object]:
        return super().properties(node) | {"confluent.schema.registry.url": f"http://127.0.0.1:{self.registry_port}"}

    def tool(self, name: str, topic: str, *options: str) -> str:
        command = [self.klamm, name, "--bootstrap-server", self.addresses("PLAINTEXT"), "--topic", topic, *options]
        return subprocess.run(command, capture_output=True, text=True, check=True, timeout=SECONDS_MAX).stdout


def outage_delays_only_new_ids(node: ValidatingNode, registry: Registry) -> None:
    def producer() -> Producer:
        return Producer({"bootstrap.servers": node.addresses("PLAINTEXT"), "enable.idempotence": True, "batch.num.messages": 1})

    node.tool("topics", "outage", "--create", "--config", "confluent.value.schema.validation=true")
    known, new = (struct.pack(">bi", 0, registry.register("outage-value", it)["id"]) for it in ('"int"', '"long"'))
    steady, waiting, errors = producer(), producer(), []
    steady.produce("outage", known, "before")
    steady.flush()
    registry.child.send_signal(signal.SIGSTOP)
    for number, value in enumerate([new, known, new, known]):
        waiting.produce("outage", value, str(number), on_delivery=lambda error, _: errors.append(error))
    expect("the records behind a new id", waiting.flush(7), 4)
    steady.produce("outage", known, "during")
    expect("the records with a cached id", steady.flush(SECONDS_MAX), 0)
    registry.child.send_signal(signal.SIGCONT)
    waiting.flush(SECONDS_MAX)
    expect("the errors", errors, [None] * 4)
    keys = ("--formatter-property", "print.key=true", "--formatter-property", "print.value=false")
    written = node.tool("console-consumer", "outage", "--from-beginning", "--max-messages", "6", *keys)
    expect("the order", written.split(), ["before", "during", "0", "1", "2", "3"])


def example(node: ValidatingNode, registry: Registry, program: str) -> None:
    def produce(version: str) -> None:
        subprocess.run([client_python(), EXAMPLE / "produce.py", version, *addresses], check=True)

    def sums() -> str:
        options = ("--from-beginning", "--timeout-ms", "1000", "--formatter-property", f"schema.registry.url={registry.url}")
        keys = ("--formatter-property", "print.key=true", "--key-deserializer", "org.apache.kafka.common.serialization.StringDeserializer")
        application.check()
        last = {line.split()[0]: line for line in node.tool("avro-console-consumer", "revenue", *options, *keys).splitlines(True)}
        return "".join(sorted(last.values()))

    addresses = (node.addresses("PLAINTEXT"), registry.url)
    node.tool("topics", "orders", "--create", "--partitions", "3")
    node.tool("topics", "revenue", "--create")
    with Process(node.scratch, "revenue", [program, *addresses], TMPDIR=str(node.scratch.resolve())) as application:
        produce("1")
        until("the first orders are summed", lambda: sums().count('"orders":50') == 2)
        application.child.send_signal(signal.SIGSTOP)
        produce("2")
        registry.kill()
        application.child.send_signal(signal.SIGCONT)
        until("the application waits", lambda: "schema registry is unavailable" in application.errors.read_text())
        registry.start()
        expected = (EXAMPLE / "README.md").read_text().split("```text\n")[1].split("```")[0]
        until("the registry is back", lambda: registry.request("GET", "/subjects"))
        until(f"the sums are {expected}", lambda: sums() == expected, 60)


def check(klamm: str, scratch: Path, program: str) -> None:
    with ValidatingNode(klamm, scratch) as node, Registry(node, "registry", port=node.registry_port) as registry:
        for part in ("tools", "contexts", "validation"):
            command = [client_python(), HERE / "python_records.py", klamm, node.addresses("PLAINTEXT"), registry.url, part]
            subprocess.run(command, cwd=scratch, check=True, timeout=SECONDS_MAX)
        outage_delays_only_new_ids(node, registry)
        example(node, registry, program)
