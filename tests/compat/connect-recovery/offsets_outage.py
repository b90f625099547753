"""Source tasks stop while the broker of the offsets topic is unavailable."""

import os
import signal
import subprocess
from pathlib import Path

from cluster import Cluster
from connect_worker import Worker, file_source
from topics import read
from waiting import Failure, until

# One partition each, and only the offsets on the node that fails.
NODES = {"__consumer_offsets": 1, "connect-configs": 1, "connect-status": 1, "connect-offsets": 3, "lines": 1}
PROPERTIES = {
    "offset.flush.interval.ms": 100,
    # No write expires, so only the stop can end it.
    "offset.flush.timeout.ms": 600_000,
    "task.shutdown.graceful.timeout.ms": 1000,
}


def check_offsets_outage(klamm: str, scratch: Path) -> None:
    scratch.mkdir()
    lines = scratch / "lines"
    lines.write_text("a\n")
    with Cluster(klamm, scratch, 3, {"offsets.topic.num.partitions": 1}) as cluster:
        for topic, node in NODES.items():
            policy = "cleanup.policy=" + ("delete" if topic == "lines" else "compact")
            cluster.tool("topics", "--create", "--topic", topic, "--replica-assignment", node, "--config", policy)
        first_node = {"bootstrap.servers": cluster.bootstrap.split(",")[0]}
        with Worker(klamm, scratch, "worker", first_node | PROPERTIES) as worker:
            check_interrupted_read(worker, cluster, lines)
            check_late_commit(worker, cluster, lines)


def check_interrupted_read(worker: Worker, cluster: Cluster, lines: Path) -> None:
    """A task that stops while it connects to the broker leaves the offsets readable for other tasks."""
    worker.wait_until_healthy()
    status = subprocess.check_output([cluster.klamm, "cluster", "status", "--data", cluster.folder])
    pid = int(status.splitlines()[3].split()[3])
    os.kill(pid, signal.SIGSTOP)
    try:
        start(worker, "interrupted", lines)
        worker.stop_connector("interrupted")
        start(worker, "stopped", lines)
    finally:
        os.kill(pid, signal.SIGCONT)
    worker.wait_for("stopped")


def check_late_commit(worker: Worker, cluster: Cluster, lines: Path) -> None:
    """After its task has stopped, a commit could overwrite the offset of a successor or undo a reset."""
    committed = until("the first commit", lambda: worker.offsets("stopped"))
    cluster.kill(3)
    with lines.open("a") as file:
        file.write("b\n")
    until("the second record", lambda: len(read(cluster.bootstrap, "lines")) > 1)
    worker.stop_connector("stopped")
    start(worker, "later", lines)
    cluster.start(3)
    until("a later commit", lambda: worker.offsets("later"))
    if (offsets := worker.offsets("stopped")) != committed:
        raise Failure(f"a stopped task has written {offsets}")


def start(worker: Worker, name: str, lines: Path) -> None:
    """Also waits for earlier stops, because the task starts after their rebalance."""
    worker.put(name, file_source(lines, "lines"))
    until(f"the task of {name} starts", lambda: f"starting task {name}-0" in worker.log())
