"""One node whose server changes between Apache Kafka and Klamm, on the same log directory."""

from pathlib import Path

from cluster import Cluster
from node import Launcher
from streams_group import BROKER

UNREPLICATED = {
    "offsets.topic.replication.factor": 1,
    "transaction.state.log.replication.factor": 1,
    "transaction.state.log.min.isr": 1,
}


class Node(Launcher):
    LISTENERS = ("PLAINTEXT", "CONTROLLER")

    def properties(self, node: int) -> dict[str, object]:
        return super().properties(node) | BROKER | UNREPLICATED


class ReplacedNode(Cluster):
    """It starts as Apache Kafka."""

    def __init__(self, klamm: str, scratch: Path) -> None:
        super().__init__(klamm, scratch, 1)
        self.node = Node(klamm, scratch, ["kafka"])
        self.bootstrap = self.node.addresses("PLAINTEXT")

    def __enter__(self) -> "ReplacedNode":
        self.node.__enter__()
        return self

    def __exit__(self, *_: object) -> None:
        self.node.__exit__()

    def replace(self, server: str) -> None:
        self.node.processes[1].stop()
        self.node.start(1, server)
