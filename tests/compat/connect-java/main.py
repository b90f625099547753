"""Java plugins in Klamm's Connect worker: main.py KLAMM SCRATCH [long | CHECK...]

Without arguments: the REST API with a Java connector, a built-in sink with a Java transform, and a JVM
that is out of memory. `long` runs all checks, and prints the time from the kill of each plugin's JVM to
its next record. KAFKA_VERSION selects the release of Kafka's libraries.
"""

import os
import subprocess
import sys
from pathlib import Path

import late_writes
import layouts
import lifecycle
import operations
import third_party
from cluster import Cluster
from stage import HERE, HOST, Stage
from waiting import Failure


def check_jar(_: Stage) -> None:
    subprocess.run([HOST / "build", "--check"], check=True)


CHECKS = {
    "operations": operations.check,
    "jar": check_jar,
    "exactly-once": lifecycle.check_exactly_once,
    "stuck": lifecycle.check_stuck_tasks,
    "standalone": lifecycle.check_standalone,
    "sink-group": lifecycle.check_sink_group,
    "late-writes": late_writes.check,
    "plugin-path": layouts.check_plugin_path,
    "libs": layouts.check_libs,
    "no-java": lifecycle.check_missing_installation,
    "debezium": third_party.check_debezium,
    "mirror": third_party.check_mirror_maker,
}


def main(klamm: str, scratch: str, *names: str) -> None:
    release = os.environ.get("KAFKA_VERSION")
    kafka_home = HERE.parent / (f".kafka-{release}" if release else ".kafka")
    with Cluster(klamm, Path(scratch), 1) as cluster:
        stage = Stage(klamm, Path(scratch), cluster, kafka_home)
        stage.build_probe()
        for name in CHECKS if names == ("long",) else names or ["operations"]:
            CHECKS[name](stage)
            print(f"ok: {name}", flush=True)


if __name__ == "__main__":
    try:
        main(*sys.argv[1:])
    except Failure as failure:
        sys.exit(f"FAILED: {failure}")
