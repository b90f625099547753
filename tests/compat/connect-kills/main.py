"""Kills Connect workers, their JVMs and child processes, brokers and databases under load.

Arguments: KLAMM SCRATCH KILLS [SEED]. Two workers with exactly-once support on three brokers run:

    PostgreSQL -> built-in source -> topic -> built-in sinks -> PostgreSQL, S3     each row exactly once
    file -> Java source -> topic (each line exactly once) -> Java sink -> file     each line at least once

Kills come in bursts, so that some hit a recovery. After each burst, every output must grow again.
"""

import os
import random
import signal
import sys
import threading
from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from pathlib import Path

from cluster import Cluster
from connect_worker import Worker
from pipelines import Pipelines
from postgres import Postgres, children
from process import KAFKA
from seaweed import Seaweed
from waiting import Failure, until

BURST = 4
BROKER_PROPERTIES = {"group.min.session.timeout.ms": 1000, "group.initial.rebalance.delay.ms": 0}
# Short timeouts and backoffs leave time for more kills.
WORKER_PROPERTIES = {
    "exactly.once.source.support": "enabled",
    "session.timeout.ms": 4000,
    "heartbeat.interval.ms": 300,
    "consumer.session.timeout.ms": 4000,
    "consumer.heartbeat.interval.ms": 300,
    "consumer.isolation.level": "read_committed",
    "klamm.auto.restart.backoff.max.ms": 1000,
    "klamm.java.kafka.home": KAFKA.resolve().parent.parent / ".kafka",
    "klamm.java.heap.opts": "-Xmx128m -XX:TieredStopAtLevel=1",
}

Restart = Callable[[], None]


class Victims:
    def __init__(self, pipelines: Pipelines, workers: Sequence[Worker], choices: random.Random) -> None:
        self.pipelines = pipelines
        self.workers = workers
        self.choices = choices
        self.counts: Counter[str] = Counter()

    def kill_burst(self, count: int) -> None:
        kinds = {
            "worker": lambda: kill_server(self.choices.choice(self.workers)),
            "JVM": lambda: self.kill_child(is_java=True),
            "child process": lambda: self.kill_child(is_java=False),
            "broker": self.kill_broker,
            "source database": lambda: kill_server(self.pipelines.source),
            "target database": lambda: kill_server(self.pipelines.target),
        }
        for kind in self.choices.sample(sorted(kinds), count):
            restart = kinds[kind]()
            if restart is not None:
                self.counts[kind] += 1
                self.pipelines.wait_for_writes(self.choices.randrange(4))
                restart()
                self.pipelines.wait_for_writes(self.choices.randrange(8))

    def kill_broker(self) -> Restart:
        cluster = self.pipelines.cluster
        node = self.choices.choice(cluster.nodes)
        cluster.kill(node)
        return lambda: cluster.start(node)

    def kill_child(self, is_java: bool) -> Restart | None:
        """None if no such child runs at the moment. Its worker restarts it."""
        pids = [pid for worker in self.workers for pid in children(worker.process.child.pid)]
        try:
            pids = [pid for pid in pids if (Path(f"/proc/{pid}/exe").readlink().name == "java") == is_java]
            os.kill(self.choices.choice(pids), signal.SIGKILL)
        except (IndexError, OSError):
            return None
        return lambda: None


def kill_server(server: Worker | Postgres) -> Restart:
    server.kill()
    return server.start


def wait_for_progress(pipelines: Pipelines, workers: Sequence[Worker]) -> None:
    inputs = pipelines.input_positions()

    def has_progressed() -> bool:
        for worker in workers:
            worker.process.check()
        return pipelines.have_reached(*inputs)

    # On a busy machine, the source is slower than the full input, so its backlog would grow with each burst.
    pipelines.writes_slowly = True
    until("all outputs grow", has_progressed, poll_seconds=0.5)
    pipelines.writes_slowly = False
    # The next kill must hit connectors that have work.
    pipelines.wait_for_writes(4)


def main() -> None:
    klamm, scratch, kills = sys.argv[1], Path(sys.argv[2]), int(sys.argv[3])
    seed = int(sys.argv[4]) if sys.argv[4:] else random.randrange(2**32)
    print(f"seed {seed}", flush=True)
    with ExitStack() as running:
        s3 = running.enter_context(Seaweed(scratch))
        cluster = running.enter_context(Cluster(klamm, scratch, 3, BROKER_PROPERTIES))
        properties = cluster.application_properties() | WORKER_PROPERTIES
        workers = [running.enter_context(Worker(klamm, scratch, f"worker-{n}", properties)) for n in (1, 2)]
        source, target = (running.enter_context(Postgres(scratch, name)) for name in ("source", "target"))
        pipelines = Pipelines(scratch, cluster, source, target, s3)
        pipelines.create(workers[0])
        writer = threading.Thread(target=pipelines.write_until_stopped)
        writer.start()
        victims = Victims(pipelines, workers, random.Random(seed))
        try:
            pipelines.wait_for_writes(1)
            wait_for_progress(pipelines, workers)
            while victims.counts.total() < kills:
                victims.kill_burst(min(BURST, kills - victims.counts.total()))
                wait_for_progress(pipelines, workers)
                print(f"{victims.counts.total()} kills", flush=True)
        finally:
            pipelines.stopped.set()
            writer.join()
        print(f"{pipelines.check()} after these kills: {dict(victims.counts)}")


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(f"{failure}\nmore is in {os.path.abspath(sys.argv[2])}")
