"""The recovery procedures of the manual, on three nodes under load.

main.py KLAMM SCRATCH [long] [NAME]...

Each case performs one procedure on a new cluster, while an application produces with `acks=all`,
consumes and commits. Afterwards the cluster must be healthy, and have exactly the acknowledged
records at their offsets, all acknowledged commits, and identical replicas.

A case is named PROCEDURE/LAYOUT/ORDER. An order such as `312` is the order of starts after an outage
in which node 1 is stale, node 2 is intact and node 3 is damaged. With `active` or `standby`, the
damaged node has that role in the quorum, and the other nodes keep running.

`long` runs all cases, and the default a few. A NAME selects among all cases: a procedure, or a
pattern such as `same-id/static*/3*`. The files of a failed case stay in SCRATCH.
Needs `setpriv` of util-linux.
"""

import os
import shutil
import subprocess
import sys
import time
import traceback
from fnmatch import fnmatch
from itertools import permutations
from multiprocessing.pool import ThreadPool
from pathlib import Path

import files
import machines
import metadata
import outages
from deployment import (
    DYNAMIC,
    DYNAMIC_ONE_DISK,
    ENDS_WITH_PARENT,
    ONE_VOTER,
    STATIC,
    STATIC_ONE_DISK,
    TWO_DATA_DISKS,
    Deployment,
)
from drill import INTACT, STALE, VICTIM, Drill
from nodes import IDS

CONCURRENT_CASES = 3
ONLINE = ["active", "standby"]
ORDERS = list(permutations(IDS))
# The manual allows a controller with a rolled back metadata log to start only after all others.
VICTIM_LAST = [order for order in ORDERS if order[-1] == VICTIM]
WITHOUT_VICTIM = list(permutations([STALE, INTACT]))
PROCEDURES = [
    (machines.same_id, [DYNAMIC, STATIC_ONE_DISK], ONLINE + ORDERS),
    (machines.another_id, [DYNAMIC], ONLINE),
    (machines.another_id_after_failure, [DYNAMIC], ONLINE),
    (machines.other_addresses, [DYNAMIC, STATIC], ONLINE + ORDERS),
    (machines.data_disk, [STATIC, TWO_DATA_DISKS], ONLINE + ORDERS),
    (machines.metadata_disk, [DYNAMIC, STATIC], ONLINE),
    (machines.moved_metadata_log, [DYNAMIC_ONE_DISK, STATIC_ONE_DISK], ONLINE),
    (machines.moved_metadata_directory, [DYNAMIC], ONLINE),
    (machines.more_static_voters, [ONE_VOTER], ORDERS),
    (outages.power_cut, [DYNAMIC], ORDERS),
    (outages.power_cut_without_a_broker, [DYNAMIC, STATIC], WITHOUT_VICTIM),
    (outages.restored_volume, [DYNAMIC], ONLINE + ORDERS),
    (outages.restored_volume, [DYNAMIC_ONE_DISK, STATIC_ONE_DISK], ONLINE + VICTIM_LAST),
    (outages.restored_volume_after_shutdown, [DYNAMIC], ORDERS),
    (outages.restored_volume_with_full_isr, [DYNAMIC], ORDERS),
    (outages.replay, [DYNAMIC], list(permutations([STALE, VICTIM]))),
    (metadata.metadata_backup, [DYNAMIC, STATIC], ORDERS),
    (metadata.metadata_backup_of_other_voters, [DYNAMIC], ORDERS),
    (metadata.metadata_backup_without_a_broker, [DYNAMIC], WITHOUT_VICTIM),
    (metadata.majority_lost, [DYNAMIC_ONE_DISK, STATIC], ORDERS),
    (metadata.majority_replaced, [DYNAMIC, STATIC_ONE_DISK], ORDERS),
    (metadata.only_controller_lost, [ONE_VOTER], ORDERS),
    (metadata.damaged_metadata_log, [DYNAMIC, STATIC], ONLINE),
    (metadata.damaged_metadata_log, [ONE_VOTER], ["standby"]),
    (metadata.damaged_only_metadata_log, [ONE_VOTER], ORDERS),
    (files.meta_properties, [DYNAMIC_ONE_DISK], ["active", *ORDERS]),
    (files.meta_properties, [DYNAMIC, STATIC], ["active"]),
    (files.small_files, [DYNAMIC], ONLINE + ORDERS),
    (files.small_files, [STATIC], ONLINE),
    (files.derived_files, [DYNAMIC], ["active", *ORDERS]),
    (files.removed_partition, [DYNAMIC], ["active", *ORDERS]),
    (files.restored_partition, [DYNAMIC], ["active", *ORDERS]),
    (files.partition_metadata, [DYNAMIC], ["active", *ORDERS]),
    (files.returning_log_directory, [TWO_DATA_DISKS], ["active", *ORDERS]),
    (files.returning_only_replica, [TWO_DATA_DISKS], ONLINE),
    (files.cut_off_records, [DYNAMIC], ["active", *ORDERS]),
]
CASES = {
    "/".join([procedure.__name__.replace("_", "-"), layout.name, "".join(map(str, order))]): (
        procedure,
        layout,
        order,
    )
    for procedure, layouts, orders in PROCEDURES
    for layout in layouts
    for order in orders
}
DEFAULT_CASES = [
    "same-id/static-one-disk/312",
    "same-id/dynamic/active",
    "metadata-backup/dynamic/132",
    "majority-lost/dynamic-one-disk/312",
    "restored-volume/dynamic/213",
    "replay/dynamic/31",
]


def main(klamm, scratch, *arguments):
    patterns = [each for each in arguments if each != "long"]
    names = selected_cases(patterns or (["*"] if "long" in arguments else DEFAULT_CASES))
    if len(names) == 1:
        run_case(Path(klamm).resolve(), Path(scratch).resolve(), *names)
        return
    command = [*ENDS_WITH_PARENT, sys.executable, __file__, klamm, scratch]
    with ThreadPool(CONCURRENT_CASES) as pool:
        codes = pool.map(subprocess.call, [[*command, name] for name in names], chunksize=1)
    failed = [name for name, code in zip(names, codes, strict=True) if code != 0]
    if failed:
        sys.exit(f"{len(failed)} of {len(names)} cases have failed: {' '.join(failed)}")
    print(f"{len(names)} cases have passed")


def selected_cases(patterns):
    names = []
    for pattern in patterns:
        matches = [it for it in CASES if fnmatch(it, pattern) or it.startswith(f"{pattern}/")]
        if not matches:
            sys.exit("\n".join([f"no case matches {pattern}; the cases are:", *CASES]))
        names += [name for name in matches if name not in names]
    return names


def run_case(klamm, scratch, name):
    procedure, layout, order = CASES[name]
    folder, start = scratch / name.replace("/", "."), time.monotonic()
    try:
        with Deployment(klamm, folder, layout) as nodes, Drill(nodes, order) as drill:
            drill.begin()
            procedure(drill)
            drill.verify()
    except Exception:
        print(f"FAILED {name}, see {folder}\n{traceback.format_exc()}", flush=True)
        # The destructors of the clients would wait for the cluster.
        os._exit(1)
    shutil.rmtree(folder)
    counts = f"{len(drill.records)} records, {len(drill.commits)} commits"
    print(f"ok {name}: {counts}, {time.monotonic() - start:.0f} s", flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
