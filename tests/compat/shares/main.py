"""Java's share consumers while nodes are killed or replaced: main.py KLAMM SCRATCH SERVER...

Three nodes start as the first SERVER, "klamm" or "kafka". For each further one, every node in turn
is killed and started as that server. Workers.java checks every record, and the work has to continue
after each step. The group has settings of its own only if Kafka takes part.
"""

import subprocess
import sys
from pathlib import Path

from drivers import java
from node import Launcher
from process import Process
from waiting import Failure, until

JAVA_VERSION = "4.4.0"
NODE_COUNT = 3
JOBS_PER_STEP = 1_000
END_SECONDS_MAX = 180
TOPIC_PARTITIONS = (
    "offsets.topic.num.partitions",
    "transaction.state.log.num.partitions",
    "share.coordinator.state.topic.num.partitions",
)


class Nodes(Launcher):
    LISTENERS = ("PLAINTEXT", "CONTROLLER")

    def properties(self, node):
        # Snapshots and pruning happen within the run.
        return super().properties(node) | {
            **dict.fromkeys(TOPIC_PARTITIONS, NODE_COUNT),
            "share.coordinator.snapshot.update.records.per.snapshot": 50,
            "share.coordinator.state.topic.prune.interval.ms": 2_000,
        }

    def are_in_sync(self):
        """Whether all brokers are registered, and no partition is under-replicated."""

        def run(*arguments):
            command = [self.klamm, *arguments, "--bootstrap-server", self.addresses("PLAINTEXT")]
            done = subprocess.run(command, capture_output=True, text=True, check=False)
            return done.stdout if done.returncode == 0 else None

        brokers = run("broker-api-versions") or ""
        lagging = run("topics", "--describe", "--under-replicated-partitions")
        return brokers.count("(id: ") == NODE_COUNT and lagging == ""


class MixedNodes(Nodes):
    def properties(self, node):
        # With a backoff, a job would need three minutes to reach the group's delivery limit.
        return super().properties(node) | {"klamm.share.release.backoff.ms": 0}


def await_progress(workers):
    def confirmed_count():
        workers.check()
        return int(["0", *workers.output.read_text().split("\n")][-2])

    before = confirmed_count()
    until("more jobs are confirmed", lambda: confirmed_count() >= before + JOBS_PER_STEP)


def main():
    klamm, scratch, first, *later = sys.argv[1], Path(sys.argv[2]), *sys.argv[3:]
    command = java(Path(__file__).with_name("Workers.java"), JAVA_VERSION, scratch)
    stop_file = scratch / "stop"
    has_kafka = "kafka" in (first, *later)
    with (MixedNodes if has_kafka else Nodes)(klamm, scratch, [first] * NODE_COUNT) as nodes:
        until("the nodes have started", nodes.are_in_sync)
        arguments = [nodes.addresses("PLAINTEXT"), NODE_COUNT, stop_file, *(["--configure"] if has_kafka else [])]
        with Process(scratch, "workers", [*command, *arguments]) as workers:
            await_progress(workers)
            for server, node in ((server, node) for server in later for node in nodes.ids):
                nodes.processes[node].kill()
                await_progress(workers)
                nodes.start(node, server)
                until("the node has caught up", nodes.are_in_sync)
            await_progress(workers)
            stop_file.touch()
            if workers.wait(END_SECONDS_MAX) != 0:
                raise Failure(workers.last_words())
            nodes.check()
            print(workers.output.read_text().splitlines()[-1])


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(f"{failure}\nmore is in {Path(sys.argv[2]).resolve()}")
