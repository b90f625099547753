"""The operations that tests request with `act(NAME, ARGUMENT...)`: faults, and real clients."""

import itertools
import json
import signal
import threading
import traceback
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from confluent_kafka import Producer

from cluster import free_ports
from connect_worker import Worker
from console_nodes import ConsoleNodes
from group_actions import GroupActions
from waiting import SECONDS_MAX

# The partition and timestamp, if any; then the key, the value and the headers, with bytes in hex.
HexRecord = tuple[dict[str, int], str | None, str | None, list[tuple[str, str | None]]]


class Actions(GroupActions):
    """Arguments and results are JSON."""

    def __init__(self, nodes: ConsoleNodes, worker: Worker, server: str) -> None:
        super().__init__(nodes)
        self.worker, self.server = worker, server
        self.transactions: dict[str, Producer] = {}

    def suspend(self, node: int) -> None:
        self.nodes.processes[node].child.send_signal(signal.SIGSTOP)

    def resume(self, node: int) -> None:
        self.nodes.processes[node].child.send_signal(signal.SIGCONT)
        self.nodes.wait_until_ready()

    def shape_links(self, round_trip_seconds: float, bytes_per_second: float) -> str:
        """Returns the bootstrap servers. Each node is farther away than the one before."""
        for node, link in self.nodes.links.items():
            link.round_trip_seconds, link.bytes_per_second = node * round_trip_seconds, bytes_per_second
        return ",".join(f"127.0.0.1:{link.port}" for link in self.nodes.links.values())

    def link_request_count(self, api_key: int) -> int:
        return sum(len(link.kafka_requests(api_key)) for link in self.nodes.links.values())

    def free_ports(self, count: int) -> int:
        return free_ports(count)

    def kill(self, node: int) -> None:
        self.nodes.processes[node].kill()

    def start(self, node: int) -> None:
        """Returns when the cluster is healthy again."""
        self.nodes.start(node, self.server)
        self.nodes.wait_until_ready()

    def produce_bytes(self, topic: str, records: list[HexRecord]) -> None:
        def decode(text: str | None) -> bytes | None:
            return None if text is None else bytes.fromhex(text)

        producer = Producer(self.nodes.librdkafka_settings() | {"enable.idempotence": True})
        producer.list_topics(topic, SECONDS_MAX)
        errors: list[object] = []
        for place, key, value, headers in records:
            pairs = [(name, decode(content)) for name, content in headers]
            options = {"headers": pairs, "on_delivery": lambda error, _: errors.append(error), **place}
            producer.produce(topic, decode(value), decode(key), **options)
        producer.flush(SECONDS_MAX)
        assert errors == [None] * len(records), errors

    def begin_transaction(self, transactional_id: str, topic: str, values: list[str], timestamp_ms: int = 0) -> None:
        """Writes the values to partition 0, by default with the current time, and leaves the transaction open."""
        settings = {"transactional.id": transactional_id, "transaction.timeout.ms": 600_000}
        producer = self.transactions[transactional_id] = Producer(self.nodes.librdkafka_settings() | settings)
        producer.init_transactions(SECONDS_MAX)
        producer.begin_transaction()
        for value in values:
            producer.produce(topic, value, partition=0, timestamp=timestamp_ms)
        producer.flush(SECONDS_MAX)

    def commit_transaction(self, transactional_id: str) -> None:
        self.transactions.pop(transactional_id).commit_transaction(SECONDS_MAX)

    def abort_transaction(self, transactional_id: str) -> None:
        self.transactions.pop(transactional_id).abort_transaction(SECONDS_MAX)

    def run_during_transactions(self, command: str, topic: str, timestamp_ms: int) -> list[str]:
        """Commits to three partitions in turn, and returns the outputs of 40 runs. `{}` stands for the brokers."""
        self.begin_transaction(topic, topic, ["first"])
        producer, partitions = self.transactions.pop(topic), itertools.cycle(range(3))
        producer.commit_transaction(SECONDS_MAX)
        words = command.format(self.nodes.addresses("PLAINTEXT")).split()
        with ThreadPoolExecutor(1) as pool:
            runs = [pool.submit(self.nodes.run, *words) for _ in range(40)]
            while not runs[-1].done():
                producer.begin_transaction()
                producer.produce(topic, "next", partition=next(partitions), timestamp=timestamp_ms)
                producer.commit_transaction(SECONDS_MAX)
        return [run.result().stdout for run in runs]

    def put_connector(self, name: str, config: dict[str, str]) -> None:
        self.worker.put(name, config)

    def delete_connector(self, name: str) -> None:
        self.worker.delete(name)


@contextmanager
def serve(actions: GroupActions) -> Iterator[str]:
    """Serves the actions on a free loopback port, and yields the URL."""

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            arguments = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            try:
                status, result = 200, getattr(actions, self.path[1:])(*arguments)
            except Exception:
                status, result = 500, traceback.format_exc()
            self.send_response_only(status)
            self.end_headers()
            self.wfile.write(json.dumps(result).encode())

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()
