"""Generates clusters that exist only as numbers, and has the planner balance them.

Invariant: a cluster depends only on the seed of its generator, so that all rounds and all products
get the same cluster.
"""

import json
import subprocess
from collections.abc import Iterable
from dataclasses import dataclass
from random import Random


@dataclass
class Partition:
    topic: int
    index: int
    size: int
    rate: int
    brokers: list[int]


@dataclass
class Plan:
    seconds: float
    resident_mib: float
    copied_bytes: int
    # The brokers of each partition after the moves.
    brokers: list[list[int]]


def generate(random: Random, brokers: int, topics: Iterable[tuple[int, int]]) -> list[Partition]:
    """Places topics, given as partition count and replication factor, on brokers 1 to `brokers`.

    Like a controller, the generator goes round the brokers from a random start, and ignores load.
    Sizes are log-normal around 1 GiB. A topic's retention, and so its write rate, varies too.
    """
    partitions = []
    for topic, (count, factor) in enumerate(topics):
        typical_size = 2**30 * random.lognormvariate(0, 1)
        retention_seconds = 3600 * random.lognormvariate(0, 0.5)
        start = random.randrange(brokers)
        for index in range(count):
            size = int(typical_size * random.lognormvariate(0, 0.5))
            placed = [1 + (start + index + step) % brokers for step in range(factor)]
            partitions.append(Partition(topic, index, size, int(size / retention_seconds), placed))
    return partitions


def plan(planner: str, racks: list[int], partitions: list[Partition]) -> Plan:
    """Runs the program of this folder. `racks` has the rack of each broker."""
    rows = [racks, *([it.topic, it.size, it.rate, *it.brokers] for it in partitions)]
    text = "".join(" ".join(map(str, row)) + "\n" for row in rows)
    output = json.loads(subprocess.check_output([planner], input=text, text=True))
    moved = {(int(topic), index): brokers for topic, index, brokers in output["moves"]}
    brokers = [moved.get((it.topic, it.index), it.brokers) for it in partitions]
    return Plan(output["seconds"], output["resident_mib"], output["bytes"], brokers)
