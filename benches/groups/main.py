"""Measures share groups and streams groups, for `cargo xtask bench groups`.

Arguments: KLAMM SCRATCH (klamm|kafka) SCENARIO RECORDS SECONDS LOAD. LOAD is the program of this folder. Prints the
figures as a JSON object.

Records have 1 KiB. A worker awaits the confirmation of its acknowledgements before it polls again. At the full size:
- `batches` drains 500,000 records from four partitions, and `single` drains 5,000 with one record per fetch.
- `backlog` has 100 workers that need 5 ms for each of 200,000 jobs, so the ideal rate is 20,000 per second.
- `latency` runs from the send to the delivery. The first of two periods of 10 s is not counted.
- `failover` is the longest time between two confirmed jobs, at 100 jobs per second.
- `idle` has 100 groups that poll 100 partitions. Its memory is the growth of the resident size.
"""

import json
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

from confluent_kafka.admin import AdminClient, NewTopic
from measuring import WITHOUT_FSYNC, Figures, java_variables, steady
from node import Launcher
from process import Process
from waiting import until

TOPIC = "jobs"
JOB_MS, WORKERS = 5, 100


class Nodes(Launcher):
    LISTENERS = ("PLAINTEXT", "CONTROLLER")

    def __init__(self, klamm: str, scratch: Path, servers: list[str], load: str) -> None:
        super().__init__(klamm, scratch, servers)
        self.load_program = load
        for process in self.processes.values():
            process.environment.update(java_variables())
        self.admin = AdminClient({"bootstrap.servers": self.addresses("PLAINTEXT"), "log_level": 0})

    def properties(self, node: int) -> dict[str, object]:
        count = len(self.ids)
        internal = ("offsets.topic", "share.coordinator.state.topic")
        return super().properties(node) | {
            **(WITHOUT_FSYNC if count == 1 else {}),
            **{f"{topic}.num.partitions": 1 for topic in internal},
            **{f"{topic}.replication.factor": count for topic in internal},
            "share.coordinator.state.topic.min.isr": min(count, 2),
            "min.insync.replicas": min(count, 2),
        }

    def all(self) -> list[Process]:
        return list(self.processes.values())

    def create_topics(self, names: list[str], partitions: int) -> None:
        self.await_replicas()
        topics = [NewTopic(name, partitions, len(self.ids)) for name in names]
        for topic in topics:
            self.admin.create_topics([topic])[topic.topic].result()
        self.await_replicas()

    def await_replicas(self) -> None:
        def are_in_sync() -> bool:
            command = [self.klamm, "cluster", "health", "--bootstrap-server", self.addresses("PLAINTEXT")]
            if subprocess.run(command, capture_output=True, check=False).returncode != 0:
                return False
            return len(self.admin.list_topics().brokers) == len(self.ids)

        until("all replicas are in sync", are_in_sync)

    def command(self, *arguments: object) -> list[str]:
        return [self.load_program, self.addresses("PLAINTEXT"), TOPIC, *map(str, arguments)]

    def load(self, *arguments: object) -> Figures:
        return json.loads(subprocess.check_output(self.command(*arguments)))


def drain(nodes: Nodes, count: int, workers: int, limit: int = 0) -> Figures:
    nodes.create_topics([TOPIC], 4)
    nodes.load("fill", count)
    return steady(nodes.all(), count, lambda: nodes.load("drain", count, workers, limit, 0))


def latency(nodes: Nodes, _: int, seconds: int) -> Figures:
    nodes.create_topics([TOPIC], 4)
    return nodes.load("latency", 2000, seconds * 2 // 3)


# The number of nodes, and a function of the nodes, RECORDS and SECONDS.
SCENARIOS: dict[str, tuple[int, Callable[[Nodes, int, int], Figures]]] = {
    "batches": (1, lambda nodes, records, _: drain(nodes, records // 2, 4)),
    "latency": (1, latency),
}


def main() -> None:
    klamm, scratch, server, scenario, records, seconds, load = sys.argv[1:]
    node_count, measure = SCENARIOS[scenario]
    with Nodes(klamm, Path(scratch), [server] * node_count, load) as nodes:
        print(json.dumps(measure(nodes, int(records), int(seconds))))


if __name__ == "__main__":
    main()
