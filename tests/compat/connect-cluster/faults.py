"""Workers that cannot read or write the config topic, lack descriptors or plugins, or are killed."""

import base64
import json
import os
import resource
import time
from itertools import count
from pathlib import Path

import certificates
from cluster import Cluster
from confluent_kafka import Producer
from klamm_only import JAVA
from load import EXACTLY_ONCE
from secured_cluster import USER, SecuredCluster
from waiting import until
from workers import SHORT_SESSION, Workers, expect, heartbeat_connector

IDLE_SINK = {"connector.class": "FileStreamSink", "topics": "idle"}
CREDENTIALS = "admin:sesame"


def run(klamm: str, scratch: Path) -> None:
    with SecuredCluster(klamm, scratch, 1, ["--operation All --topic * --group *"]) as cluster:
        for check in (unreadable_configs, failed_transaction, no_descriptors, uneven_plugins):
            check(cluster, scratch)
    with Cluster(klamm, scratch / "replicated", 3, {"group.initial.rebalance.delay.ms": 3000}) as cluster:
        killed_sinks(cluster, scratch)
        timed_out_write(cluster, scratch)


def unreadable_configs(cluster: Cluster, scratch: Path) -> None:
    denial = ["--deny-principal", f"User:{USER}", "--operation", "Read", "--topic", "denied-configs", "--force"]
    with Workers(cluster, scratch, "denied", SHORT_SESSION) as workers:
        workers.start("reading")
        follower = workers.start("denied", cluster.application_properties())
        cluster.tool("acls", "--add", *denial)
        until("the follower is denied", lambda: "read topic 'denied-configs'" in follower.log())
        workers.members.remove(follower)
        for name in ("a", "b"):
            workers.put(name, IDLE_SINK)
        workers.settle()
        expect("the cause is in /health", "config topic" in follower.request("GET", "/health").text, True)
        cluster.tool("acls", "--remove", *denial)
        workers.members.append(follower)
        workers.settle()
    print("a follower is outside the group for as long as it cannot read the config topic")


def failed_transaction(cluster: Cluster, scratch: Path) -> None:
    """The target state is written, and the broker then rejects the configuration."""
    properties = EXACTLY_ONCE | {"config.storage.max.message.bytes": 10_000}
    with Workers(cluster, scratch, "aborting", properties) as workers:
        leader = workers.start("aborting")
        workers.put("before", IDLE_SINK)
        workers.settle()
        body = {"name": "large", "initial_state": "PAUSED", "config": IDLE_SINK | {"note": "x" * 100_000}}
        expect("the status of the write", leader.request("POST", "/connectors", body).status, 500)
        expect("a transaction is open", "Ongoing" in cluster.tool("transactions", "list"), False)
        workers.put("large", IDLE_SINK)
        workers.settle()
    print("a failed transaction on the config topic is aborted")


def timed_out_write(cluster: Cluster, scratch: Path) -> None:
    properties = {"config.storage.replication.factor": 3, "config.storage.min.insync.replicas": 3}
    with Workers(cluster, scratch, "late", properties) as workers:
        leader = workers.start("late")
        workers.put("before", IDLE_SINK)
        workers.settle()
        cluster.kill(3)
        below_min_isr = ["--describe", "--under-min-isr-partitions"]
        until("the ISR has shrunk", lambda: "late-configs" in cluster.tool("topics", *below_min_isr))
        until("a write times out", lambda: "timed out" in leader.request("DELETE", "/connectors/before").text)
        cluster.start(3)
        workers.put("after", IDLE_SINK)
        expect("the connectors", set(leader.call("GET", "/connectors")), {"before", "after"})
    print("a write to the config topic is not retried after its timeout")


def no_descriptors(cluster: Cluster, scratch: Path) -> None:
    with Workers(cluster, scratch, "exhausted", {}) as workers:
        worker = workers.start("exhausted")
        workers.put("many", IDLE_SINK)
        workers.settle()
        pid = worker.process.child.pid
        used = set(map(int, os.listdir(f"/proc/{pid}/fd")))
        limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
        first_free = next(number for number in count() if number not in used)
        resource.prlimit(pid, resource.RLIMIT_NOFILE, (first_free, limits[1]))
        for _ in range(30):
            expect("the status at the limit", worker.request("GET", "/connectors/many/status").status, 200)
        resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)
        workers.delete("many")
    print("the REST API responds at the limit of open files")


def uneven_plugins(cluster: Cluster, scratch: Path) -> None:
    """The workers need HTTPS and a password, and join before their JVMs have listed the plugins."""
    libs = scratch / "without-mirror/libs"
    libs.mkdir(parents=True)
    for jar in (JAVA["klamm.java.kafka.home"] / "libs").glob("*.jar"):
        if "mirror" not in jar.name:
            (libs / jar.name).symlink_to(jar)
    (scratch / "users").write_text(CREDENTIALS)
    secured = certificates.PKCS12 | {"klamm.rest.password.file": scratch / "users"}
    with Workers(cluster, scratch, "uneven", EXACTLY_ONCE | SHORT_SESSION | JAVA | secured) as workers:
        workers.scheme = "https"
        workers.headers["Authorization"] = "Basic " + base64.b64encode(CREDENTIALS.encode()).decode()
        full, lean = workers.start("full"), workers.start("lean", {"klamm.java.kafka.home": libs.parent})
        for name in ("beats0", "beats1"):
            workers.put(name, heartbeat_connector(cluster))
        expect("the owners", set(workers.settle(is_balanced=False).values()), {full})
        print("workers behind passwords get only the connectors whose plugins they have")

        full.stop_connector("beats0")
        full.restart()
        workers.expect_leader(lean)
        # As if the connector had had two tasks, which the leader must fence.
        producer = Producer({"bootstrap.servers": cluster.bootstrap})
        producer.produce("uneven-configs", json.dumps({"task-count": 2}), "tasks-fencing-beats0")
        producer.flush()
        full.call("PUT", "/connectors/beats0/resume")
        workers.settle(is_balanced=False)
        until("the task is fenced", lambda: "uneven-beats0-1" in cluster.tool("transactions", "list"))
    print("a leader fences the tasks of a connector whose plugin it lacks")


def killed_sinks(cluster: Cluster, scratch: Path) -> None:
    """With the default timeouts of workers and brokers. One connector has a task on each worker, and two have a single task."""
    with Workers(cluster, scratch, "sinks", {}) as workers:
        victim, survivor = workers.start("victim"), workers.start("survivor")
        cluster.create_topic("pair", 2)
        task_counts = {"both": 2, "one": 1, "other": 1}
        for name, tasks in task_counts.items():
            survivor.put(name, IDLE_SINK | {"topics": "pair", "file": scratch / name, "tasks.max": tasks})
            survivor.wait_for(name, tasks=tasks)
        producer = Producer({"bootstrap.servers": cluster.bootstrap})

        def deliver(line: str) -> None:
            for partition in (0, 1):
                producer.produce("pair", f"{line}{partition}", partition=partition)
            producer.flush()
            for name in task_counts:
                lines, file = {f"{line}0", f"{line}1"}, scratch / name
                until(f"{name} has {lines}", lambda it=file, new=lines: new <= set(it.read_text().split()))

        deliver("before")
        workers.kill(victim)
        killed_at = time.monotonic()
        deliver("after")
        print(f"the sinks of a killed worker deliver again after {time.monotonic() - killed_at:.1f} s")
