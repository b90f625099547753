"""Compares the bytes that plans copy with the fewest bytes that reach the same balance.

Arguments: PLANNER COUNT. Prints the figures for COUNT small random clusters as a JSON object. This
file runs in an environment with requirements.txt.

The planner keeps four kinds of load in a band: each broker's bytes, writes, replicas, and replicas
of each topic. A placement has *the same balance* as a plan if, for each load, neither the sum nor
the largest of the brokers' distances from the band exceeds the plan's. Leaders do not count,
because a change of leader copies nothing.

Invariant: the plan itself is a solution of the solver's problem, so no ratio is below 1.
"""

import json
import math
import sys
from random import Random
from statistics import mean

import numpy as np
from clusters import Partition, generate, plan
from numpy.typing import NDArray
from scipy.optimize import Bounds, LinearConstraint, milp

Array = NDArray[np.float64]

# These values repeat the planner's default settings.
TOLERANCE = 0.1
NEGLIGIBLE_BYTES, NEGLIGIBLE_RATE = 16 << 20, 64 << 10
ROUNDING = 1e-6


def loads(partitions: list[Partition], brokers: int) -> list[tuple[Array, float, float]]:
    """Returns each load: what a replica of each partition adds, and the two ends of the band."""
    factors = np.array([len(it.brokers) for it in partitions])

    def amount(values: list[int], negligible: int) -> tuple[Array, float, float]:
        fair = factors @ values / brokers
        width = max(TOLERANCE, negligible / fair)
        return np.array(values) / fair, 1 - width, 1 + width

    def count(is_counted: list[bool], slack: int) -> tuple[Array, float, float]:
        fair = factors @ is_counted / brokers
        low = min(math.ceil(fair * (1 - TOLERANCE)), math.floor(fair) - slack)
        high = max(math.floor(fair * (1 + TOLERANCE)), math.ceil(fair) + slack)
        return np.array(is_counted, float), low, high

    topics = {it.topic: len(it.brokers) - 1 for it in partitions}
    return [
        amount([it.size for it in partitions], NEGLIGIBLE_BYTES),
        amount([it.rate for it in partitions], NEGLIGIBLE_RATE),
        count([True] * len(partitions), 0),
        *(count([it.topic == topic for it in partitions], topics[topic]) for topic in topics),
    ]


def fewest_bytes(partitions: list[Partition], brokers: int, planned: list[list[int]]) -> float:
    """The variables say whether each partition is on each broker, and then how far each load of
    each broker is from its band."""

    def matrix(placement: list[list[int]]) -> Array:
        return np.array([np.isin(range(1, brokers + 1), it) for it in placement], float)

    before, after = matrix([it.brokers for it in partitions]), matrix(planned)
    amounts, low, high = map(np.array, zip(*loads(partitions, brokers), strict=True))
    reached = (amounts @ after).T
    distances = np.maximum(0, np.maximum(reached - high, low - reached)).T + ROUNDING
    load, outside = np.kron(amounts, np.eye(brokers)), np.eye(distances.size)

    def sums(of: Array, first: int) -> Array:
        """Returns rows that add up, over the brokers, the variables that begin at `first`."""
        rows = np.kron(np.eye(len(of)), np.ones(brokers))
        return np.pad(rows, ((0, 0), (first, before.size + distances.size - first - of.size)))

    sizes = np.array([[it.size / 2**30] for it in partitions])
    result = milp(
        np.append(sizes * (1 - before), np.zeros(distances.size)),
        integrality=np.append(np.ones(before.size), np.zeros(distances.size)),
        bounds=Bounds(0, np.append(np.ones(before.size), distances.max(1).repeat(brokers))),
        constraints=[
            LinearConstraint(sums(before, 0), before.sum(1), before.sum(1)),
            LinearConstraint(np.hstack([load, outside]), lb=low.repeat(brokers)),
            LinearConstraint(np.hstack([load, -outside]), ub=high.repeat(brokers)),
            LinearConstraint(sums(distances, before.size), ub=distances.sum(1)),
        ],
    )
    assert result.success, result.message
    return float(result.fun) * 2**30


def main() -> None:
    planner, count = sys.argv[1], int(sys.argv[2])
    random = Random(1)
    ratios: list[float] = []
    while len(ratios) < count:
        used = random.randint(3, 5)
        brokers = used + random.randint(0, 1)
        topics = [(random.randint(3, 8), random.randint(1, 3)) for _ in range(random.randint(2, 4))]
        partitions = generate(random, used, topics)
        planned = plan(planner, [0] * brokers, partitions)
        # A cluster that needs no copy would only pull the mean toward 1.
        if planned.copied_bytes > 0:
            ratios.append(planned.copied_bytes / fewest_bytes(partitions, brokers, planned.brokers))
    assert min(ratios) > 0.999, "the solver has missed a plan"
    print(json.dumps({"mean_ratio": mean(ratios), "max_ratio": max(ratios)}))


if __name__ == "__main__":
    main()
