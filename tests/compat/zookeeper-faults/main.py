"""Faults in an ensemble of three under load: run zookeeper-faults KLAMM SCRATCH COUNT [SEED]

The seed chooses the faults and the requests, but not their timing. history.py has the checks.
"""

import sys
import time
from pathlib import Path
from random import Random, randrange

from faults import FAULTS, Stage
from waiting import Failure
from workload import LONG_SESSION_MS, SHORT_SESSION_MS, Workload
from zookeeper import Ensemble, Klamm
from zookeeper_network import Network

KEYS = {
    "minSessionTimeout": SHORT_SESSION_MS,
    "maxSessionTimeout": LONG_SESSION_MS,
    "snapCount": 100,
    "klamm.retentionBytes": 1,
}


def main(klamm: str, scratch: Path, count: int, seed: int) -> None:
    print(f"seed {seed}", flush=True)
    ensemble = Ensemble(Klamm(klamm), scratch, 3, KEYS)
    network = Network(ensemble)
    with ensemble, Workload(ensemble, seed) as workload:
        inject(Stage(ensemble, network, workload, Random(seed)), count)
        history = workload.finish()
    history.check()
    print(
        f"ok {count} faults: {len(history.calls)} requests, {len(history.responses)} responses, "
        f"{len(history.journal)} writes, {len(history.sessions)} sessions"
    )


def inject(stage: Stage, count: int) -> None:
    """Each kind of fault occurs once before any kind repeats."""
    stage.repair()
    remaining = []
    for number in range(1, count + 1):
        remaining = remaining or stage.random.sample(FAULTS, len(FAULTS))
        fault, leader = remaining.pop(), stage.ensemble.leader()
        role, server = stage.random.choice([("leader", leader)] * 2 + [("follower", stage.others(leader)[0])])
        print(f"{time.strftime('%T')} fault {number}: {fault.__name__}, {role} {server.id}", flush=True)
        fault(stage, server)
        stage.repair()
        stage.workload.drain_journal()


if __name__ == "__main__":
    if len(sys.argv) not in (4, 5):
        sys.exit(__doc__)
    try:
        main(sys.argv[1], Path(sys.argv[2]), int(sys.argv[3]), int(sys.argv[4]) if sys.argv[4:] else randrange(10**6))
    except Failure as failure:
        sys.exit(f"FAILED: {failure}")
