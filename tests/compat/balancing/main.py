"""Balances, drains and heals a cluster while transactions run.

Usage: main.py KLAMM SCRATCH PART. The part "klamm" or "kafka" grows a cluster of that server from
three brokers to six and shrinks it again. The part "automatic" gives no command to a Klamm cluster,
and needs root to give each broker a small disk.
"""

import os
import shutil
import subprocess
import sys
import time
from pathlib import Path

from process import Process
from testbed import CONTROLLER, Load, Testbed, of_type
from waiting import SECONDS_MAX, expect, until

OPERATORS_THROTTLE = "leader.replication.throttled.rate=900000000"
# All brokers share the machine's disk, however full that disk is.
LIMITS = "--max-disk-use 100 --throttle 2MB"
PLAN = "cluster balance --sample-seconds 0 --max-disk-use 100"
DISK_MEBIBYTES = 200


def grow_and_shrink(bed: Testbed) -> None:
    bed.add(CONTROLLER, 1, 2, 3)
    bed.fill("history", [12, 6, 6, 3, 3, 3, 2, 2, 2, 1, 1, 1])
    bed.run(f"configs --alter --broker 1 --add-config {OPERATORS_THROTTLE}")
    with Load(bed) as load:
        bed.add(4, 5, 6)
        brokers = of_type("broker", bed.run("cluster balance --sample-seconds 2 --max-disk-use 100"))
        expect("brokers with replicas in the plan", sum(it["replicaCount"]["after"] > 0 for it in brokers), 6)
        expect("writes to broker 1 were measured", brokers[0]["writtenBytesPerSecond"]["before"] > 0, True)
        cancel_and_pause(bed)
        interrupt(bed, f"cluster balance --execute --sample-seconds 0 {LIMITS}").wait(SECONDS_MAX)
        until("the replicas are in sync", bed.is_in_sync)
        counts = bed.replica_counts()
        expect(f"the replicas are spread: {counts}", min(counts[it] for it in range(1, 7)) * 2 > max(counts.values()), True)
        expect("the throttles", bed.throttles(), {OPERATORS_THROTTLE})
        load.wait_for_progress()
        maintain(bed, 2)
        for broker in (6, 5, 4):
            decommission(bed, broker)
            load.wait_for_progress()
        expect("the brokers with replicas", sorted(bed.replica_counts()), [1, 2, 3])
        until("the replicas are in sync", bed.is_in_sync)
        expect("the throttles", bed.throttles(), {OPERATORS_THROTTLE})


def cancel_and_pause(bed: Testbed) -> None:
    command = bed.start(f"{PLAN} --execute --throttle 2000")
    until("a copy is throttled", lambda: any(it["bytes"] > 1 << 21 for it in bed.status("current")))
    bed.run("cluster balance --pause")
    expect("the state", bed.status("progress")[0]["state"], "paused")
    bed.run("cluster balance --cancel")
    expect("the exit code of the canceled command", command.wait(SECONDS_MAX), 1)
    bed.run("cluster balance --resume")
    expect("the reassignments", bed.run("reassign-partitions --list"), [])
    until("the throttles are restored", lambda: bed.throttles() == {OPERATORS_THROTTLE})


def interrupt(bed: Testbed, words: str) -> Process:
    """Kills the command twice while it moves replicas, and returns the third command.

    Klamm's brokers are executors too, so one of them is killed as well.
    """
    for broker in (1, 2):
        command = bed.start(words)
        until("a move has started", lambda it=command: bed.status("current") or it.child.poll() is not None or is_empty(it))
        command.kill()
        if bed.server == "klamm" and "balance" in words:
            bed.nodes[broker].kill()
            bed.nodes[broker].start()
            until("the broker is in sync again", lambda it=broker: all(it in each.isrs for each in bed.partitions() if it in each.replicas))
    return bed.start(words)


def is_empty(command: Process) -> bool:
    return "can be stopped" in command.output.read_text()


def maintain(bed: Testbed, broker: int) -> None:
    def preferred_count() -> int:
        return sum(partition.replicas[0] == partition.leader == broker for partition in bed.partitions())

    before = sum(partition.replicas[0] == broker for partition in bed.partitions())
    bed.run(f"cluster maintenance --id {broker}")
    until("the broker leads nothing", lambda: all(it.leader != broker for it in bed.partitions()))
    bed.run(f"cluster maintenance --id {broker} --end")
    until("the broker has its leaders again", lambda: preferred_count() == before)


def decommission(bed: Testbed, broker: int) -> None:
    words = f"cluster decommission --id {broker} {LIMITS}"
    command = interrupt(bed, words) if broker == 6 else bed.start(words)
    until(f"broker {broker} can be stopped", lambda: command.check() or is_empty(command))
    bed.fill(f"late-{broker}", [0] * 6)
    until("the new topic has left the broker", lambda: bed.replica_counts()[broker] == 0)
    bed.nodes[broker].stop()
    expect(f"the exit code\n{command.last_words()}", command.wait(SECONDS_MAX), 0)
    endpoints = bed.run("cluster list-endpoints --include-fenced-brokers")
    expect("the registered brokers", len(endpoints), broker - 1)


def mount_disk(log_directory: Path) -> None:
    formatted = log_directory.rename(log_directory.with_name("formatted"))
    log_directory.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={DISK_MEBIBYTES}m", "disk", log_directory], check=True)
    shutil.copytree(formatted, log_directory, dirs_exist_ok=True)


def heal(bed: Testbed) -> None:
    bed.before_start = mount_disk
    bed.add(CONTROLLER, 1, 2, 3, 4, 5)
    bed.fill("history", [3] * 30)
    with Load(bed):
        # The lowest broker is the one that watches the cluster.
        bed.nodes[1].kill()
        until("the replicas of broker 1 are rebuilt", lambda: bed.replica_counts()[1] == 0 and bed.is_in_sync())
        full = bed.node_folder(2) / "data"
        (full / "ballast").write_bytes(bytes(free_mebibytes(full) - DISK_MEBIBYTES // 10 << 20))
        until("the full disk is relieved", lambda: free_mebibytes(full) >= DISK_MEBIBYTES // 5)
        bed.add(6)
        until("the new broker is filled", lambda: bed.replica_counts()[6] * 2 > max(bed.replica_counts().values()))
        until("the balancer is idle", lambda: bed.status("progress")[0]["state"] == "idle" and bed.is_in_sync())
        until("no throttle is left", lambda: not bed.throttles())
        registered = bed.run("cluster list-endpoints --include-fenced-brokers")
        expect("the registered brokers, with the dead broker", len(registered), 6)


def free_mebibytes(disk: Path) -> int:
    status = os.statvfs(disk)
    return status.f_bavail * status.f_frsize >> 20


def main(klamm: str, scratch: str, part: str) -> None:
    if part == "automatic" and not os.environ.get("HAS_OWN_MOUNTS"):
        os.environ["HAS_OWN_MOUNTS"] = "yes"
        os.execvp("unshare", ["unshare", "--mount", sys.executable, *sys.argv])
    begin = time.monotonic()
    automatic = {"klamm.balancer.mode": "heal", "klamm.balancer.failure.threshold.ms": 6000}
    server, properties = ("klamm", automatic) if part == "automatic" else (part, {})
    with Testbed(klamm, Path(scratch), server, properties) as bed:
        (heal if part == "automatic" else grow_and_shrink)(bed)
    print(f"balancing, {part}: passed in {time.monotonic() - begin:.0f} s")


if __name__ == "__main__":
    main(*sys.argv[1:])
