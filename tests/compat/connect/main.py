"""Kafka Connect with exactly-once source connectors: main.py KLAMM SCRATCH NODES KILLS [--acls]

Two workers run tasks that count up, each in transactions with its offsets. A worker is killed again
and again, and with every second one a broker. A sink connector copies one of the topics to a file
meanwhile. At the end a topic has to have each number once and in order, up to the task's offset.
"""

import os
import subprocess
import sys
from collections import defaultdict
from pathlib import Path

from connect_worker import Worker, group_properties
from process import KAFKA
from secured_cluster import cluster_for
from topics import read
from waiting import Failure, NotYet, until

HERE = Path(__file__).parent
CLASSES = HERE / "target"
SOURCES = HERE / "src"
TASKS = 2
# Races in Kafka's worker and producer that fail a task on any broker, each with the parts of its trace.
RACES = [
    # The task started while the leading worker was down.
    ["IO Error trying to forward REST request"],
    # The task started while the leading worker was restarting.
    ["This worker is still starting up"],
    # The producer sent the commit before the transaction's only batch, the offsets after an abort.
    ["Failed to flush offsets and/or records for task defined", "InvalidTxnStateException"],
]
# Transactions that the connector ends itself, and one for each poll, with offsets in a topic of its own.
CONNECTORS = {
    "defined": {"transaction.boundary": "connector"},
    "polled": {"transaction.boundary": "poll", "offsets.storage.topic": "polled-offsets"},
}
# The ACLs that the workers and their connectors need.
GRANTS = [
    "--operation Read --group numbers --group connect-copy --topic defined",
    "--operation Write --topic defined --topic polled --transactional-id connect-cluster-numbers",
    "--operation Write --transactional-id numbers- --resource-pattern-type prefixed",
    "--operation Create --operation Read --operation Write --operation DescribeConfigs "
    "--topic connect-configs --topic connect-offsets --topic connect-status --topic polled-offsets",
]
WORKER = group_properties("connect") | {
    "group.id": "numbers",
    "exactly.once.source.support": "enabled",
    # A killed worker is missed soon, and its tasks are moved at once.
    "session.timeout.ms": 6000,
    "heartbeat.interval.ms": 1000,
    "scheduled.rebalance.max.delay.ms": 0,
}


def compile_connector():
    subprocess.run([KAFKA, "kafka-topics", "--version"], stdout=subprocess.DEVNULL, check=True)
    sources = sorted(SOURCES.glob("**/*.java"))
    jars = HERE.parent / ".kafka/libs/*"
    command = ["javac", "--release", "17", "-Xlint:all,-classfile,-processing", "-Werror", "-cp", jars]
    subprocess.run([*command, "-d", CLASSES, *sources], check=True)


class NumbersWorker(Worker):
    """Kafka's worker, with the connector of this scenario."""

    def __init__(self, cluster, scratch, name):
        connection = {
            f"{client}{key}": value
            for client in ("", "producer.", "consumer.", "admin.")
            for key, value in cluster.application_properties().items()
        }
        super().__init__(None, scratch, name, connection | WORKER, CLASSPATH=f"{CLASSES}:{SOURCES}")

    def next_numbers(self, source):
        """The number at which each task would go on."""
        return {each["partition"]["task"]: each["offset"]["next"] for each in self.offsets(source)}

    def has_task(self, sources):
        """Whether it runs a task of these."""
        states = [self.status(source) for source in sources]
        tasks = [task for state in states for task in state["tasks"]]
        return any(task["worker_id"] == self.address for task in tasks if task["state"] == "RUNNING")

    def restart_raced_tasks(self, source):
        """Restarts the tasks that failed in a known race. Connect does not restart them itself."""
        for task in self.status(source)["tasks"]:
            if task["state"] != "FAILED":
                continue
            if not any(all(part in task["trace"] for part in race) for race in RACES):
                raise NotYet(f"task {task['id']} of {source} has failed: {task['trace']}")
            self.call("POST", f"/connectors/{source}/tasks/{task['id']}/restart")


def create_connectors(worker, copy):
    for source, properties in CONNECTORS.items():
        config = {"connector.class": "klamm.connect.Numbers", "tasks.max": TASKS, "topic": source}
        worker.put(source, config | properties)
    sink = {
        "connector.class": "org.apache.kafka.connect.file.FileStreamSinkConnector",
        "topics": "defined",
        "file": str(copy),
        "consumer.override.isolation.level": "read_committed",
        # The group waits for a task that was killed no longer than for its worker.
        "consumer.override.session.timeout.ms": 6000,
    }
    worker.put("copy", sink)


def have_gone_on(worker, before):
    """Whether each task has committed more than that."""
    for source in CONNECTORS:
        worker.restart_raced_tasks(source)
    return all(
        len(offsets := worker.next_numbers(source)) == TASKS
        and all(offsets[task] > before[source].get(task, 0) for task in offsets)
        for source in CONNECTORS
    )


def kill_and_go_on(cluster, victim, witness, broker):
    """Kills a worker that is at work, and a broker if there is one to kill."""
    until("the worker has a task", lambda: victim.has_task(CONNECTORS))
    before = {source: witness.next_numbers(source) for source in CONNECTORS}
    victim.kill()
    if broker:
        cluster.kill(broker)
        if len(cluster.nodes) == 1:
            cluster.start(broker)
    victim.start()
    until("every task goes on", lambda: have_gone_on(witness, before))
    if broker and len(cluster.nodes) > 1:
        cluster.start(broker)


def stop(worker, source):
    """Stops the tasks, and returns their last offsets."""
    worker.stop_connector(source)
    return worker.next_numbers(source)


def check(topic, records, offsets):
    """The topic has what the offsets say, once and in order."""
    numbers = defaultdict(list)
    for record in records:
        task, number = record.value.split(":")
        numbers[task].append(int(number))
    for task, end in offsets.items():
        seen = numbers.pop(task, [])
        if seen != list(range(end)):
            missing = sorted(set(range(end)) - set(seen))
            twice = sorted({number for number in seen if seen.count(number) > 1}) if len(seen) > end else []
            raise Failure(
                f"{topic}: {task} has offset {end}, and {len(seen)} records: "
                f"missing {missing[:9]}, too many {twice[:9]}, last {seen[-9:]}"
            )
    if numbers:
        raise Failure(f"{topic}: records of tasks without offsets: {list(numbers)}")


def is_copied(copy, records):
    """Each record has come to the file, and nothing that was aborted."""
    return set(copy.read_text().splitlines()) == {record.value for record in records}


def main():
    klamm, scratch, nodes, kills = sys.argv[1], Path(sys.argv[2]), int(sys.argv[3]), int(sys.argv[4])
    compile_connector()
    with cluster_for(sys.argv[5:], klamm, scratch, nodes, GRANTS) as cluster:
        for source in CONNECTORS:
            cluster.create_topic(source, 3)
        first, second = (NumbersWorker(cluster, scratch, name) for name in ("worker-1", "worker-2"))
        with first, second:
            copy = scratch / "copy"
            create_connectors(first, copy)
            until("every task has begun", lambda: have_gone_on(first, defaultdict(dict)))
            for number in range(kills):
                victim, witness = (first, second) if number % 2 else (second, first)
                broker = cluster.nodes[number // 2 % nodes] if number % 2 else None
                kill_and_go_on(cluster, victim, witness, broker)
            ends = {source: stop(first, source) for source in CONNECTORS}
            seen = {source: read(cluster.bootstrap, source) for source in CONNECTORS}
            for source in CONNECTORS:
                check(source, seen[source], ends[source])
            until("the sink has copied everything", lambda: is_copied(copy, seen["defined"]))
    counts = ", ".join(f"{len(records)} of {source}" for source, records in seen.items())
    print(f"Connect on {nodes} node(s): {counts} are there once after {kills} kills")


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(f"{failure}\nmore is in {os.path.abspath(sys.argv[2])}")
