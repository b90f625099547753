"""One node of Klamm or Kafka with a store, and the load on it."""

import http.client
import json
import random
import re
import shutil
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass
from pathlib import Path

from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource
from measuring import WITHOUT_FSYNC, java_variables
from node import write_properties
from process import Process
from seaweed import Seaweed
from store_proxy import Handler, StoreProxy
from takeover import plugin_jar
from tiered_node import TieredNode
from waiting import SECONDS_MAX, expect, until

MIB, GIB = 1 << 20, 1 << 30
RECORD_BYTES = 1024
# The heap of Kafka's start script.
KAFKA_HEAP = "1G"
SETTINGS = {
    "group.initial.rebalance.delay.ms": 0,
    "log.initial.task.delay.ms": 500,
    "log.retention.check.interval.ms": 500,
    "remote.log.manager.task.interval.ms": 500,
    "rlmm.config.remote.log.metadata.topic.num.partitions": 50,
    "rlmm.config.remote.log.metadata.topic.replication.factor": 1,
    "rlmm.config.remote.log.metadata.topic.min.isr": 1,
}

Settings = dict[str, object]


class MeasuredNode(TieredNode):
    def __init__(self, klamm: str, scratch: Path, server: str, settings: Settings, **environment: str) -> None:
        self.server = server
        super().__init__(klamm, scratch, WITHOUT_FSYNC | SETTINGS | settings)
        self.process.environment |= environment
        self.payload = scratch / "payload"
        self.payload.write_text(random.Random(0).randbytes(RECORD_BYTES // 2).hex())

    def create(self, node: int, _server: str) -> Process:
        return super().create(node, self.server)

    def until(self, what: str, is_true: Callable[[], object]) -> object:
        return until(what, lambda: self.check() or is_true(), poll_seconds=0.1)

    def stop_and_change(self, settings: Settings) -> None:
        self.process.stop()
        self.settings |= settings
        write_properties(self.config_file(1), self.properties(1) | {"log.dirs": self.data})

    def restart_with(self, settings: Settings) -> None:
        self.stop_and_change(settings)
        self.process.start()
        self.until("the node has started", lambda: self.command("get-offsets"))

    def create_topic_with(self, topic: str, partitions: int, settings: Settings) -> None:
        configs = {"retention.ms": -1, "file.delete.delay.ms": 0} | settings
        options = ["--partitions", partitions, *(word for key, value in configs.items() for word in ("--config", f"{key}={value}"))]
        self.until(f"{topic} is created", lambda: [self.command("topics", "--create", "--if-not-exists", "--topic", topic, *options)])

    def alter(self, topics: Sequence[str], settings: dict[str, str]) -> None:
        entries = [ConfigEntry(key, value, incremental_operation=AlterConfigOpType.SET) for key, value in settings.items()]
        admin = AdminClient(self.librdkafka_settings())
        for future in admin.incremental_alter_configs([ConfigResource("topic", it, incremental_configs=entries) for it in topics]).values():
            future.result()

    def fill(self, topic: str, records: int, segment_bytes: int) -> None:
        """Creates a topic of one partition that is not tiered yet."""
        self.create_topic_with(topic, 1, {"segment.bytes": max(segment_bytes, MIB)})
        options = ["--num-records", records, "--throughput", -1, "--payload-file", self.payload]
        self.command("producer-perf-test", "--topic", topic, *options, "--command-property", "batch.size=131072")

    def tier(self, topics: Sequence[str]) -> None:
        """Returns when the closed segments are only in the store."""
        self.alter(topics, {"remote.storage.enable": "true", "local.retention.bytes": "1"})
        for topic in topics:
            self.wait_until_remote(topic, 0)

    def wait_until_remote(self, topic: str, partition: int) -> None:
        folder = self.data / f"{topic}-{partition}"
        self.until(f"{folder.name} has one local segment", lambda: len(list(folder.glob("*.log*"))) == 1)

    def first_local_offset(self, topic: str, partition: int = 0) -> int:
        return min(int(it.stem) for it in (self.data / f"{topic}-{partition}").glob("*.log"))

    def local_bytes(self, topic: str) -> int:
        return sum(it.stat().st_size for it in (self.data / f"{topic}-0").glob("*.log"))

    def reader(self, topic: str, count: int) -> list[str]:
        options = ["--topic", topic, "--num-records", str(count), "--timeout", "60000", "--output", "json"]
        return [self.klamm, "consumer-perf-test", *self.servers, *options]

    def read(self, topic: str, count: int) -> float:
        """The seconds for the first records of a topic, with the start of the consumer."""
        started = time.monotonic()
        self.expect_read(subprocess.check_output(self.reader(topic, count), text=True), count)
        return time.monotonic() - started

    @staticmethod
    def expect_read(report: str, count: int) -> None:
        expect(f"{count} records are read: {report}", json.loads(report.splitlines()[-1])["recordCount"] >= count > 0, True)

    @contextmanager
    def producer(self) -> Iterator[Callable[..., None]]:
        """For records that the tools cannot write. All are acknowledged at the end of the block."""
        errors: set[str] = set()
        settings = {"enable.idempotence": True, "partitioner": "murmur2", "message.max.bytes": 2 * MIB, "batch.size": 200_000}
        settings |= {"queue.buffering.max.messages": 0, "linger.ms": 50, "delivery.report.only.error": True}
        producer = Producer(self.librdkafka_settings() | settings, on_delivery=lambda error, _: errors.add(str(error)))
        yield producer.produce
        expect("unsent records, and errors", (producer.flush(SECONDS_MAX), errors), (0, set()))

    def reset_peak_memory(self) -> None:
        Path(f"/proc/{self.process.child.pid}/clear_refs").write_text("5")

    def peak_memory_mib(self) -> float:
        return int(re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{self.process.child.pid}/status").read_text())[0]) / 1024


class StreamingHandler(Handler):
    """Passes a download on as it arrives. To buffer it would slow down a client that requests whole objects."""

    def do_GET(self) -> None:
        proxy = self.server
        proxy.requests.append((self.command, self.path, None))
        time.sleep(proxy.delay_seconds)
        with closing(http.client.HTTPConnection("127.0.0.1", proxy.store_port)) as store:
            store.request(self.command, self.path, None, dict(self.headers))
            response = store.getresponse()
            self.respond(response.status, response.getheaders(), response.read() if response.length is None else b"")
            shutil.copyfileobj(response, self.wfile, MIB)


@dataclass
class Setup:
    klamm: str
    scratch: Path
    is_reference: bool
    records: int
    seconds: int

    def on_directory(self, kafka_heap: str = KAFKA_HEAP) -> MeasuredNode:
        store = self.scratch / "store"
        store.mkdir()
        if not self.is_reference:
            return MeasuredNode(self.klamm, self.scratch, "klamm", {"klamm.remote.storage.url": f"file://{store}"})
        settings = {
            "remote.log.storage.system.enable": "true",
            "remote.log.storage.manager.class.name": "org.apache.kafka.server.log.remote.storage.LocalTieredStorage",
            "remote.log.storage.manager.class.path": plugin_jar(),
            "remote.log.metadata.manager.listener.name": "PLAINTEXT",
            "rsm.config.dir": store,
        }
        java = java_variables(f"-Xms{KAFKA_HEAP} -Xmx{kafka_heap}")
        return MeasuredNode(self.klamm, self.scratch, "kafka", settings, **java)

    @contextmanager
    def on_s3(self) -> Iterator[tuple[MeasuredNode, Seaweed, StoreProxy]]:
        """The node is always Klamm."""
        with Seaweed(self.scratch) as seaweed, StoreProxy(seaweed.ports["s3.port"], delay_seconds=0) as proxy:
            proxy.RequestHandlerClass = StreamingHandler
            seaweed.create_bucket()
            settings = {
                "klamm.remote.storage.url": f"s3://{seaweed.bucket}?endpoint={proxy.url}&region=x",
                "rsm.config.storage.aws.access.key.id": seaweed.access_key,
                "rsm.config.storage.aws.secret.access.key": seaweed.secret_key,
            }
            with MeasuredNode(self.klamm, self.scratch, "klamm", settings) as node:
                yield node, seaweed, proxy
