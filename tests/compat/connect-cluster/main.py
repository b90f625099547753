"""Connect clusters of several workers: main.py KLAMM SCRATCH [long|faults|migration]

Without a mode, Klamm's workers forward and sign requests, scale out, and take over from a killed worker.
`long` does so with the default session timeout, and adds a scheduled delay and a broker outage.
`faults` takes the config topic, descriptors and plugins away from workers, and times a failover of sinks.
`migration` replaces Java's workers by Klamm's under load and back, and lets their tasks fence each other.
"""

import sys
from pathlib import Path

import faults
import klamm_only
import migration
from cluster import Cluster
from waiting import Failure


def main(klamm: str, scratch: Path, mode: list[str]) -> None:
    if mode == ["faults"]:
        return faults.run(klamm, scratch)
    if mode not in ([], ["long"], ["migration"]):
        sys.exit(__doc__)
    with Cluster(klamm, scratch, 1) as cluster:
        if mode == ["migration"]:
            migration.run(cluster, scratch)
        else:
            klamm_only.run(cluster, scratch, is_long=mode == ["long"])


if __name__ == "__main__":
    sys.stdout.reconfigure(line_buffering=True)
    try:
        main(sys.argv[1], Path(sys.argv[2]).resolve(), sys.argv[3:])
    except Failure as failure:
        sys.exit(f"FAILED: {failure}")
