"""The worker of docs/connect/writing.md: its own source runs in a child process and resumes after a restart.

Arguments: KLAMM SCRATCH EXAMPLE, where EXAMPLE is the program `clock`.
"""

import sys
from pathlib import Path

from cluster import Cluster
from connect_worker import Worker
from topics import read
from waiting import Failure, until


def main() -> None:
    klamm, scratch, example = sys.argv[1], Path(sys.argv[2]), sys.argv[3]
    with Cluster(klamm, scratch, 1) as cluster:
        cluster.create_topic("ticks", 1)
        properties = cluster.application_properties() | {"exactly.once.source.support": "enabled"}
        worker = Worker(klamm, scratch, "worker", properties)
        worker.process.command = [example, str(worker.file)]

        def ticks() -> list[str]:
            return [record.value for record in read(cluster.bootstrap, "ticks")]

        with worker:
            worker.put("clock", {"connector.class": "ClockSource", "topic": "ticks", "rate": 50})
            until("ticks arrive", ticks)
            worker.restart()
            count = len(ticks())
            until("the source resumes", lambda: len(ticks()) > count)
            found = ticks()
    if found != [f"Struct{{tick={number + 1}}}" for number in range(len(found))]:
        raise Failure(f"the ticks are not consecutive: {found}")
    print(f"{len(found)} consecutive ticks")


if __name__ == "__main__":
    main()
