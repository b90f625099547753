"""Clusters in which all workers are Klamm's."""

import base64
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from cluster import Cluster
from connect_worker import Worker
from load import EXACTLY_ONCE, Load
from process import KAFKA
from waiting import until
from workers import SHORT_SESSION, Workers, expect, heartbeat_connector

JAVA = {
    "klamm.java.kafka.home": KAFKA.parent.parent / ".kafka",
    "klamm.java.heap.opts": "-Xmx256m -XX:TieredStopAtLevel=1",
}


def run(cluster: Cluster, scratch: Path, is_long: bool) -> None:
    properties = EXACTLY_ONCE | ({} if is_long else SHORT_SESSION)
    with Workers(cluster, scratch, "lines", properties) as workers, Load(workers, 6) as load:
        leader = workers.start("first", JAVA)
        workers.start("second")
        load.put_sources()
        with only_moving_jobs_restart(workers) as moved:
            workers.start("third")
        expect("jobs that moved to the third worker", len(moved), 4)
        forward_requests(workers, leader)
        place_by_plugins(workers, leader)
        fail_over(workers, leader)
        if is_long:
            lose_the_broker(workers)
        load.verify()
        print(f"{len(load.sources)} topics have each line exactly once")
    if is_long:
        delay_the_rebalance(cluster, scratch)


@contextmanager
def only_moving_jobs_restart(workers: Workers) -> Iterator[set[str]]:
    """After the block, the set has the jobs that have moved."""
    moved: set[str] = set()
    owners, start_counts = workers.settle(), workers.start_counts()
    yield moved
    moved.update(job for job, owner in workers.settle().items() if owner is not owners[job])
    expect("jobs that restarted", set(workers.start_counts() - start_counts), moved)
    print(f"{len(moved)} of {len(owners)} jobs have moved, and no other has stopped")


def forward_requests(workers: Workers, leader: Worker) -> None:
    """Followers have signed requests already, to publish task configurations and to fence zombies."""
    workers.expect_leader(leader)
    _, second, third = workers.members
    job = next(job for job, owner in workers.settle().items() if owner is second and job.startswith("task"))
    connector, start_count = job.split("-")[1], workers.start_counts()[job]
    third.call("POST", f"/connectors/{connector}/tasks/0/restart")
    until("the leader forwards a restart to the owner", lambda: workers.start_counts()[job] > start_count)
    wrong = {"X-Connect-Authorization": base64.b64encode(bytes(32)).decode()}
    wrong["X-Connect-Request-Signature-Algorithm"] = "HmacSHA256"
    for method, path in (("POST", f"/connectors/{connector}/tasks"), ("PUT", f"/connectors/{connector}/fence")):
        expect(f"{path} without a signature", leader.request(method, path, []).status, 400)
        expect(f"{path} with a wrong signature", leader.request(method, path, [], wrong).status, 403)
    print("requests are forwarded, and internal requests need a signature")


def place_by_plugins(workers: Workers, with_java: Worker) -> None:
    names = ["beats0", "beats1"]
    for name in names:
        workers.put(name, heartbeat_connector(workers.cluster), with_java)
    owners = {owner.name for job, owner in workers.settle().items() if "beats" in job}
    expect("the owners of Java connectors", owners, {with_java.name})
    for name in names:
        workers.delete(name)
    print("Java connectors run on the only worker that has Java")


def fail_over(workers: Workers, victim: Worker) -> None:
    with only_moving_jobs_restart(workers):
        workers.kill(victim)
        killed_at = time.monotonic()
        until("no job is RUNNING on the killed worker", lambda: "RUNNING" not in states_on(workers, victim))
        for name in workers.connectors:
            task = workers.members[0].call("GET", f"/connectors/{name}/tasks/0/status")
            expect(f"{name} runs there", (task["state"], task["worker_id"]) == ("RUNNING", victim.address), False)
        print(f"the jobs of the killed leader are no longer RUNNING after {time.monotonic() - killed_at:.1f} s")
        workers.settle()
        print(f"they run elsewhere after {time.monotonic() - killed_at:.1f} s")


def lose_the_broker(workers: Workers) -> None:
    workers.cluster.kill(1)
    for worker in workers.members:
        until(f"{worker.name} stops its jobs", lambda it=worker: "is no longer confirmed" in it.log())
    workers.cluster.start(1)
    workers.settle()
    print("the jobs stop without a coordinator, and resume with it")


def delay_the_rebalance(cluster: Cluster, scratch: Path) -> None:
    properties = EXACTLY_ONCE | SHORT_SESSION | {"scheduled.rebalance.max.delay.ms": 15_000}
    with Workers(cluster, scratch, "delayed", properties) as workers, Load(workers, 2) as load:
        leader, victim = workers.start("staying"), workers.start("departing")
        load.put_sources()
        with only_moving_jobs_restart(workers):
            rebalance_count = leader.log().count("joined generation")
            workers.kill(victim)
            until("the session expires", lambda: leader.log().count("joined generation") > rebalance_count)
            until("the jobs wait for the delay", lambda: states_on(workers, victim) == {"UNASSIGNED"})
            workers.start("returning")
        load.verify()
        print("with a scheduled delay, the jobs are UNASSIGNED and then go to the returned worker")


def states_on(workers: Workers, owner: Worker) -> set[str]:
    """The states that any worker reports for the jobs of `owner`."""
    statuses = (status for worker in workers.members for status in workers.statuses(worker).values())
    return {status["state"] for status in statuses if status["worker_id"] == owner.address}
