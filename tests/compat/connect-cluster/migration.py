"""Java's workers and Klamm's in one cluster. The oldest of two workers is the leader."""

import signal
from pathlib import Path

from cluster import Cluster
from connect_worker import Worker
from load import EXACTLY_ONCE, Load
from waiting import until
from workers import Workers, expect, heartbeat_connector

PROPERTIES = EXACTLY_ONCE | {"scheduled.rebalance.max.delay.ms": 0, "heartbeat.interval.ms": 1000}


def run(cluster: Cluster, scratch: Path) -> None:
    with Workers(cluster, scratch, "lines", PROPERTIES) as workers, Load(workers, 4) as load:
        java1, java2 = workers.start("java1"), workers.start("java2")
        load.put_sources()
        for source in load.sources[:2]:
            load.put_sink(source)
        verify(load, "Java's workers run the pipelines")
        transactional_ids = list_transactional_ids(cluster)

        klamm1 = replace(load, java2, "klamm1")
        operate(load, leader=java1, batch_size=500)
        klamm2 = replace(load, java1, "klamm2")
        java3 = replace(load, klamm2, "java3")
        operate(load, leader=klamm1, batch_size=1000)
        java4 = replace(load, klamm1, "java4")

        # Nothing fences the writes of a file sink.
        for source in load.sources[:2]:
            workers.delete(f"{source}-sink")
        klamm3 = replace(load, java4, "klamm3")
        pause(load, java3)
        pause(load, klamm3)
        expect("transactional ids", list_transactional_ids(cluster), transactional_ids)
        place_by_plugins(load, java3, klamm3)


def verify(load: Load, step: str) -> None:
    load.workers.settle()
    count = load.line_count
    load.verify()
    print(f"{step}: {count} lines, each exactly once")


def replace(load: Load, old: Worker, name: str) -> Worker:
    load.workers.stop(old)
    new = load.workers.start(name)
    verify(load, f"{name} has replaced {old.name}")
    return new


def operate(load: Load, leader: Worker, batch_size: int) -> None:
    """Needs forwarded requests in both directions, and signed requests from the follower."""
    workers = load.workers
    workers.expect_leader(leader)
    load.put_sources(batch_size)

    def is_reconfigured() -> bool:
        tasks = (leader.call("GET", f"/connectors/{source}/tasks")[0] for source in load.sources)
        return all(task["config"]["batch.size"] == str(batch_size) for task in tasks)

    until("all tasks have the new configuration", is_reconfigured)
    verify(load, f"{leader.name} leads a reconfiguration")
    for worker in workers.members:
        for source in load.sources:
            worker.call("POST", f"/connectors/{source}/tasks/0/restart")
        verify(load, f"{worker.name} has restarted all source tasks")


def pause(load: Load, zombie: Worker) -> None:
    load.workers.expect_leader(zombie)
    load.workers.members.remove(zombie)
    zombie.process.child.send_signal(signal.SIGSTOP)
    verify(load, f"the leader {zombie.name} is paused, and its tasks are fenced")
    zombie.process.child.send_signal(signal.SIGCONT)
    load.workers.members.append(zombie)
    verify(load, f"{zombie.name} has resumed")


def place_by_plugins(load: Load, java: Worker, klamm: Worker) -> None:
    """Only Java's worker has the plugin, so it creates the connectors while it is alone."""
    workers = load.workers
    workers.stop(klamm)
    for name in ("beats0", "beats1"):
        workers.put(name, heartbeat_connector(workers.cluster))
    workers.settle()
    workers.stop(java)
    workers.start("klamm4").wait_for("beats0", "FAILED")
    java = workers.start("java5")
    owners = {owner.name for job, owner in workers.settle().items() if "beats" in job}
    expect("the owners of Java connectors", owners, {java.name})
    verify(load, "connectors fail without their plugin, and move to the worker that has it")


def list_transactional_ids(cluster: Cluster) -> set[str]:
    return {line.split()[0] for line in cluster.tool("transactions", "list").splitlines()[1:]}
