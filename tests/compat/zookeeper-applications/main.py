"""Applications on Klamm's ZooKeeper: run zookeeper-applications KLAMM SCRATCH [long | RUN...]

The default is `curator`, and `long` is all runs. On three servers, a run kills the ensemble's
leader repeatedly. `patroni` needs Debian's patroni, python3-kazoo and postgresql.
"""

import sys
from functools import partial
from pathlib import Path

import console
import curator
import kafka
import patroni
from failovers import Failovers
from zookeeper import Ensemble, Klamm

# The function and the number of servers.
RUNS = {
    "curator": (curator.run, 3),
    "kafka-standalone": (kafka.run, 1),
    "kafka": (kafka.run, 3),
    "console": (partial(console.run, sys.argv[1]), 1),
    "patroni": (patroni.run, 3),
}

if __name__ == "__main__":
    klamm, scratch, *names = sys.argv[1:]
    for name in RUNS if names == ["long"] else names or ["curator"]:
        (run, size), folder = RUNS[name], Path(scratch).resolve() / name
        with Ensemble(Klamm(klamm), folder, size, {"snapCount": 200}) as ensemble:
            failovers = Failovers(ensemble, rounds=10 if names else 3)
            result = run(folder, ensemble, failovers)
            ensemble.wait_until_serving()
        print(f"ok {name}: {result}; {failovers.count} kills of the leader", flush=True)
