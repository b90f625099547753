"""The workers of one group, and where their jobs run."""

import json
from collections import Counter
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from cluster import Cluster
from connect_worker import Properties, Worker
from topics import read
from waiting import Failure, NotYet, until

# The shortest session that a broker accepts by default.
SHORT_SESSION = {"session.timeout.ms": 6000, "heartbeat.interval.ms": 300}


def expect(what: str, found: object, wanted: object) -> None:
    if found != wanted:
        raise Failure(f"{what}: {found}, not {wanted}")


def heartbeat_connector(cluster: Cluster) -> Properties:
    """A connector that is in Kafka's jars, but not built into Klamm."""
    return {
        "connector.class": "org.apache.kafka.connect.mirror.MirrorHeartbeatConnector",
        "source.cluster.alias": "a",
        "target.cluster.bootstrap.servers": cluster.bootstrap,
        "heartbeats.topic.replication.factor": 1,
    }


class Workers(ExitStack):
    """Kills its workers at the end of its block. A job is named as in the status topic: `task-NAME-0`."""

    def __init__(self, cluster: Cluster, scratch: Path, group: str, properties: Properties) -> None:
        super().__init__()
        self.cluster = cluster
        self.scratch = scratch
        self.group = group
        # `scratch` has no jars, so Klamm's workers have only their built-in plugins.
        self.properties = {"bootstrap.servers": cluster.bootstrap, "group.id": group, "klamm.java.kafka.home": scratch}
        self.properties |= properties
        self.scheme = "http"
        self.headers: dict[str, str] = {}
        self.members: list[Worker] = []
        self.connectors: set[str] = set()

    def start(self, name: str, properties: Properties | None = None) -> Worker:
        """Starts Kafka's worker if the name starts with `java`."""
        program = None if name.startswith("java") else self.cluster.klamm
        properties = {**self.properties, **(properties or {})}
        worker = self.enter_context(Worker(program, self.scratch, name, properties, scheme=self.scheme))
        worker.headers |= self.headers
        worker.wait_until_healthy()
        self.members.append(worker)
        return worker

    def stop(self, worker: Worker) -> None:
        self.members.remove(worker)
        worker.stop()

    def kill(self, worker: Worker) -> None:
        self.members.remove(worker)
        worker.kill()

    def put(self, connector: str, config: Properties, worker: Worker | None = None) -> None:
        """Configures a connector with one task, by default through the newest worker."""
        (worker or self.members[-1]).put(connector, config)
        self.connectors.add(connector)

    def delete(self, connector: str) -> None:
        self.members[-1].delete(connector)
        self.connectors.remove(connector)

    def statuses(self, worker: Worker) -> dict[str, Any]:
        statuses = {}
        for name, connector in worker.call("GET", "/connectors?expand=status").items():
            statuses[f"connector-{name}"] = connector["status"]["connector"]
            statuses |= {f"task-{name}-{task['id']}": task for task in connector["status"]["tasks"]}
        return statuses

    def settle(self, is_balanced: bool = True) -> dict[str, Worker]:
        """Returns the owner of each job, once all workers report that all jobs run."""

        def settled() -> dict[str, Worker]:
            owners, *others = (self._owners(worker) for worker in self.members)
            if any(other != owners for other in others):
                raise NotYet("the workers disagree")
            for kind in ("connector", "task"):
                counter = Counter(owner for job, owner in owners.items() if job.startswith(kind))
                counts = [counter[worker] for worker in self.members]
                if is_balanced and max(counts) - min(counts) > 1:
                    raise NotYet(f"the workers have {counts} {kind}s")
            return owners

        return until(f"all jobs run on {[worker.name for worker in self.members]}", settled)

    def start_counts(self) -> Counter[str]:
        """How often the state of each job has changed to RUNNING."""
        counts: Counter[str] = Counter()
        states = {}
        for record in read(self.cluster.bootstrap, f"{self.group}-status"):
            state = json.loads(record.value or "{}").get("state")
            counts[record.key.removeprefix("status-")] += state == "RUNNING" != states.get(record.key)
            states[record.key] = state
        return counts

    def expect_leader(self, leader: Worker) -> None:
        """Only the leader processes a write without forwarding it."""
        for worker in self.members:
            status = 404 if worker is leader else 409
            until(
                f"{leader.name} leads {worker.name}",
                lambda w=worker, s=status: w.request("DELETE", "/connectors/unknown?forward=false").status == s,
            )

    def _owners(self, worker: Worker) -> dict[str, Worker]:
        members = {member.address: member for member in self.members}
        statuses = self.statuses(worker)
        for job, status in statuses.items():
            if status["state"] != "RUNNING" or status["worker_id"] not in members:
                raise NotYet(f"{worker.name} reports {job} as {status}")
        if len(statuses) != 2 * len(self.connectors):
            raise NotYet(f"{worker.name} reports only {sorted(statuses)}")
        return {job: members[status["worker_id"]] for job, status in statuses.items()}
