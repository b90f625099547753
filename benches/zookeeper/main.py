"""Measures an ensemble of three servers, for `cargo xtask bench zookeeper`.

Arguments: KLAMM SCRATCH (klamm|kafka) SCENARIO ZNODES SECONDS LOAD. `kafka` stands for Apache ZooKeeper, LOAD is
the program of this folder, and SECONDS is not used. Prints the figures as a JSON object.

Znodes have 100 bytes. At the full size, `read` and `write` use 10,000 znodes, and `tree` overwrites a million. A write
counts as during a snapshot if any server is writing a snapshot when the write starts. The client of `failover` is kazoo, which
reconnects after 10 ms. ZooKeeper's Java client waits up to a second longer.
"""

import json
import statistics
import subprocess
import sys
import threading
import time
from array import array
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path

from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionLoss
from measuring import Figures, steady
from waiting import until
from zookeeper import Apache, Ensemble, Klamm, client

# The heap of zkServer.sh. The harness's default would turn the optimizing compiler off.
JAVA = ("java", "-Xmx1000m")
PARENTS = 1000
KILLS = 20
WARM_UP_RUNS = 6
# Sessions, and the requests in flight of each.
SINGLE, PIPELINED, WRITERS = (100, 1), (6, 100), (1000, 1)

# The start and the latency of each request, in seconds.
Times = list[tuple[float, float]]


@dataclass
class Setup:
    ensemble: Ensemble
    program: str
    size: int

    def load(self, operation: str, shape: tuple[int, int], count: int, znodes: int) -> Times:
        command = [self.program, self.ensemble.hosts, operation, *map(str, (*shape, count, znodes))]
        numbers = array("d", subprocess.check_output(command))
        return list(zip(numbers[::2], numbers[1::2], strict=True))

    def fill(self, znodes: int) -> None:
        with self.ensemble.client() as kazoo:
            for created in [kazoo.create_async(f"/p{number}") for number in range(PARENTS)]:
                created.get()
        self.load("create", PIPELINED, znodes, znodes)


def requests(setup: Setup, operation: str, count: int) -> Figures:
    znodes = setup.size // 100
    setup.fill(znodes)

    def measure(shape: tuple[int, int]) -> Figures:
        return steady(setup.ensemble.servers, count, lambda: rate(setup.load(operation, shape, count, znodes)))

    # The JVM compiles for longer than one run takes, so `steady` alone would stop on a plateau.
    setup.load(operation, SINGLE, WARM_UP_RUNS * count, znodes)
    return measure(SINGLE) | {f"pipelined_{name}": value for name, value in measure(PIPELINED).items()}


def failover(setup: Setup) -> Figures:
    setup.fill(setup.size // 100)
    waits = [longest_wait_ms(setup.ensemble, number) for number in range(KILLS)]
    return {"median_ms": statistics.median(waits), "max_ms": max(waits)}


def longest_wait_ms(ensemble: Ensemble, number: int) -> float:
    leader, followers = ensemble.leader(), ensemble.followers()
    followers.insert(number % len(ensemble.servers), leader)
    hosts = ",".join(server.address for server in followers)
    retry = {"max_tries": -1, "delay": 0.01, "backoff": 1}
    acknowledged: list[float] = []
    is_done = threading.Event()

    def write(kazoo: KazooClient) -> None:
        while not is_done.is_set():
            with suppress(ConnectionLoss):
                kazoo.set("/p0", b"")
                acknowledged.append(time.monotonic())

    with client(hosts, randomize_hosts=False, connection_retry=retry) as kazoo, ThreadPoolExecutor() as threads:
        threads.submit(write, kazoo)
        try:
            until("writes are acknowledged", lambda: len(acknowledged) > 500)
            before = len(acknowledged)
            leader.kill()
            until("writes resume", lambda: len(acknowledged) > before + 200)
        finally:
            is_done.set()
    ensemble.start()
    return max(second - first for first, second in pairwise(acknowledged[before - 1 :])) * 1000


def rate(times: Times) -> Figures:
    return {"per_s": len(times) / (sum(max(times)) - min(times)[0])}


SCENARIOS: dict[str, Callable[[Setup], Figures]] = {
    "read": lambda setup: requests(setup, "read", setup.size // 4),
    "write": lambda setup: requests(setup, "write", setup.size // 10),
    "failover": failover,
}


def main() -> None:
    klamm, scratch, kind, scenario, size, _, load = sys.argv[1:]
    with Ensemble(Klamm(klamm) if kind == "klamm" else Apache(java=JAVA), Path(scratch), 3) as ensemble:
        print(json.dumps(SCENARIOS[scenario](Setup(ensemble, load, int(size)))))


if __name__ == "__main__":
    main()
