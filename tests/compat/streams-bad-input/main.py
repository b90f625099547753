"""Bad input for klamm-streams on a broker: main.py KLAMM SCRATCH CHECKER [CASE]...

CHECKER is the example `checker` of klamm-streams, which contains tally.rs. Each case runs with both
guarantees, as an application of its own.
"""

import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cases import CASES
from secured_cluster import SecuredCluster
from streams_group import BROKER
from tally import Tally
from waiting import Failure

GUARANTEES = ("exactly_once_v2", "at_least_once")
# A case denies what it needs to be forbidden.
GRANTS = ["--operation All --topic * --group * --transactional-id *"]
CONCURRENT_CASES = 8


def failure_of(case, app):
    with app:
        app.create(".input", ".padding", ".global", ".counts", ".results", ".dead")
        try:
            return case(app)
        except Failure as failure:
            return f"{app.id}: {failure}"


def main():
    klamm, scratch, program = sys.argv[1], Path(sys.argv[2]).resolve(), sys.argv[3]
    cases = {case.__name__: case for case in CASES}
    start, runs = time.monotonic(), []
    cluster = SecuredCluster(klamm, scratch, 1, GRANTS)
    cluster.properties = cluster.properties | BROKER
    with cluster, ThreadPoolExecutor(CONCURRENT_CASES) as pool:
        for name in sys.argv[4:] or cases:
            for guarantee in GUARANTEES:
                app = Tally(cluster, scratch / f"{name}-{guarantee}", program, guarantee)
                runs.append(pool.submit(failure_of, cases[name], app))
    if failures := [run.result() for run in runs if run.result()]:
        raise Failure("\n\n".join(failures))
    print(f"streams, bad input: {len(runs)} cases passed in {time.monotonic() - start:.0f} s")


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(f"{failure}\nmore is in {Path(sys.argv[2]).resolve()}")
