"""Measures the balancer, for `cargo xtask bench balance`.

Arguments: KLAMM SCRATCH (klamm|kafka) SCENARIO RECORDS SECONDS PLANNER. PLANNER is the program of
this folder. Prints the figures as a JSON object.

docs/performance/balancing.md describes `join` and `plan`. At the full size:
- `optimum` balances 200 clusters of 3 to 6 brokers and 6 to 32 partitions; see optimum.py.
- `drain` moves 18 of the 72 replicas of a topic with 3 GB. Klamm uses its default throttle, and
  Kafka has none. Meanwhile, librdkafka sends 500 records/s with `acks=all`. A latency runs from the
  time when a record was due until its acknowledgement.
- `idle` is the CPU time of three brokers with 10,000 empty partitions, less their CPU time in mode
  `off`. Its minute has two surveys, but not the further planning that runs every five minutes.

Invariant: Klamm and Kafka begin each scenario with the same replicas on the same brokers.
"""

import json
import os
import subprocess
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from random import Random
from statistics import median

from brokers import Brokers, SteadyProducer
from clusters import generate, plan
from maven import CACHE
from measuring import Figures, cpu_seconds
from process import KAFKA
from waiting import expect, until

HERE = Path(__file__).resolve().parent
# The balancer needs this time to notice a new mode and to create its topic.
SETTLING_SECONDS = 10


@dataclass
class Run:
    klamm: str
    scratch: Path
    server: str
    records: int
    seconds: int
    planner: str


def join(run: Run) -> Figures:
    partitions = generate(Random(1), 6, [(count, 3) for count in (6, 12, 24, 48)] * 5)
    if run.server == "klamm":
        planned = plan(run.planner, [0] * 7, partitions)
        placement, copied = planned.brokers, planned.copied_bytes
    else:
        # Kafka's tool computes its proposal from metadata alone, so empty Klamm brokers suffice.
        topics: dict[str, list[list[int]]] = {}
        for partition in partitions:
            topics.setdefault(str(partition.topic), []).append(partition.brokers)
        with Brokers(run.klamm, run.scratch, ["klamm"] * 7) as brokers:
            brokers.create_topics(topics)
            proposed = propose_with_kafka(brokers, list(topics))
        placement = [proposed[it.topic, it.index] for it in partitions]
        pairs = zip(partitions, placement, strict=True)
        copied = sum(it.size * len(set(after) - set(it.brokers)) for it, after in pairs)
    share = sum(it.size for it, after in zip(partitions, placement, strict=True) if 7 in after)
    return {"copied_gib": copied / 2**30, "share_gib": share / 2**30, "ratio": copied / share}


def propose_with_kafka(brokers: Brokers, topics: list[str]) -> dict[tuple[int, int], list[int]]:
    file = brokers.scratch / "topics.json"
    file.write_text(json.dumps({"version": 1, "topics": [{"topic": it} for it in topics]}))
    command = [str(KAFKA), "kafka-reassign-partitions", "--bootstrap-server", brokers.bootstrap]
    command += ["--generate", "--topics-to-move-json-file", str(file)]
    command += ["--broker-list", ",".join(map(str, brokers.ids))]
    # The tool prints the current assignment, and then the proposed assignment.
    proposed = json.loads(subprocess.check_output(command).splitlines()[-1])["partitions"]
    return {(int(it["topic"]), it["partition"]): it["replicas"] for it in proposed}


def optimum(run: Run) -> Figures:
    folder = CACHE / "balance-venv"
    if not folder.exists():
        subprocess.run([sys.executable, "-m", "venv", folder], check=True)
    install = [str(folder / "bin/pip"), "install", "--quiet", "--disable-pip-version-check"]
    subprocess.run([*install, "--only-binary=:all:", "-r", HERE / "requirements.txt"], check=True)
    command = [str(folder / "bin/python"), str(HERE / "optimum.py"), run.planner]
    figures: Figures = json.loads(subprocess.check_output([*command, str(run.records // 5000)]))
    return figures


def large_plan(run: Run) -> Figures:
    def measure(count: int) -> tuple[float, float]:
        topics = [(size, 3) for size in (10, 30, 60, 100, 300, 500)] * (count // 1000)
        partitions = generate(Random(1), 90, topics)
        plans = [plan(run.planner, [it % 3 for it in range(100)], partitions) for _ in range(3)]
        return median(it.seconds for it in plans), max(it.resident_mib for it in plans)

    (small_s, _), (seconds, resident_mib) = measure(run.records // 50), measure(run.records // 5)
    growth = seconds / small_s
    return {"seconds": seconds, "resident_mib": resident_mib, "small_s": small_s, "growth": growth}


def drain(run: Run) -> Figures:
    """With four brokers and three replicas, each replica of broker 4 has only one place to go."""
    placement = [[1 + (index + step) % 4 for step in range(3)] for index in range(24)]
    with Brokers(run.klamm, run.scratch, [run.server] * 4) as brokers:
        brokers.create_topics({"drained": placement})
        brokers.fill("drained", 3 * run.records)
        os.sync()
        with SteadyProducer(brokers.bootstrap, "drained", len(placement)) as producer:
            # The first period lets Kafka's compiler finish.
            for _ in range(2):
                quiet = time.monotonic()
                time.sleep(run.seconds * 2 / 3)
            started = time.monotonic()
            if run.server == "klamm":
                # All brokers share the machine's disk, however full that disk is.
                brokers.run("cluster decommission --id 4 --no-wait --max-disk-use 100")
            else:
                reassign_without_throttle(brokers, placement)
            until("broker 4 is empty", lambda: brokers.is_empty(4), poll_seconds=0.1)
            ended = time.monotonic()
    quiet_ms, p99_ms = producer.p99_ms(quiet, started), producer.p99_ms(started, ended)
    figures = {"seconds": ended - started, "quiet_p99_ms": quiet_ms, "p99_ms": p99_ms}
    return figures | {"p99_ratio": p99_ms / quiet_ms}


def reassign_without_throttle(brokers: Brokers, placement: list[list[int]]) -> None:
    """Uses Klamm's command, so that the start of a JVM does not count against Kafka."""
    moves = []
    for index, before in enumerate(placement):
        if 4 in before:
            (free,) = {1, 2, 3} - set(before)
            after = [free if it == 4 else it for it in before]
            moves.append({"topic": "drained", "partition": index, "replicas": after})
    file = brokers.scratch / "moves.json"
    file.write_text(json.dumps({"version": 1, "partitions": moves}))
    brokers.run("reassign-partitions --execute --reassignment-json-file", str(file))


def idle(run: Run) -> Figures:
    """At the full size, each mode is measured for two of the balancer's intervals of 30 s."""
    placement = [[1 + (index + step) % 3 for step in range(3)] for index in range(100)]
    with Brokers(run.klamm, run.scratch, ["klamm"] * 3) as brokers:
        brokers.create_topics({f"idle-{it}": placement for it in range(run.records // 10_000)})
        processes, seconds = list(brokers.processes.values()), 4 * run.seconds
        os.sync()

        def percent(mode: str) -> float:
            words = "configs --alter --entity-type brokers --entity-default --add-config"
            brokers.run(words, f"klamm.balancer.mode={mode}")
            time.sleep(SETTLING_SECONDS)
            before = cpu_seconds(processes)
            time.sleep(seconds)
            return 100 * (cpu_seconds(processes) - before) / seconds

        off, heal, continuous = map(percent, ("off", "heal", "continuous"))
        expect("the balancer has stored its state", brokers.has_topic("_klamm_balancer"), True)
    return {"off_percent": off, "heal_percent": heal - off, "continuous_percent": continuous - off}


SCENARIOS: dict[str, Callable[[Run], Figures]] = {
    "join": join,
    "optimum": optimum,
    "plan": large_plan,
    "drain": drain,
    "idle": idle,
}


def main() -> None:
    klamm, scratch, server, scenario, records, seconds, planner = sys.argv[1:]
    run = Run(klamm, Path(scratch), server, int(records), int(seconds), planner)
    print(json.dumps(SCENARIOS[scenario](run)))


if __name__ == "__main__":
    main()
