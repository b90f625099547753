"""Upgrades a busy cluster from the previous release, rolls it back, and upgrades it again.

Usage: main.py KLAMM SCRATCH PREVIOUS, where PREVIOUS is the program of the previous release.

The steps are those of "Rolling restart and upgrade" in docs/operate/production-cluster.md. Transactions,
a queue, a tiered topic, schema registrations and a Connect pipeline run all the time. Each of them must
make progress after every restart, and its output must match its input at the end. Needs PostgreSQL.
"""

import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path

from broker_workloads import Queue, Tier, Transactions
from disks import folder_with_room
from machines import Cluster, Machine
from nodes import IDS
from postgres import Postgres
from service_workloads import Pipeline, Schemas
from waiting import Failure, expect

CLUSTER_FILE = "version: 1\ntopics:\n  applied: {partitions: 3, replicas: 3}\n"
EDITION_SCHEMA = 'edition = "2023";\nmessage Note { string text = 1; }\n'


class Deployment:
    def __init__(self, stack: ExitStack, release: Path, scratch: Path) -> None:
        self.begin = time.monotonic()
        self.cluster = cluster = Cluster(release, scratch)
        postgres = stack.enter_context(Postgres(scratch))
        self.machines = [stack.enter_context(Machine(cluster, node, release)) for node in IDS]
        # No node is ready before a majority runs.
        with ThreadPoolExecutor() as threads:
            list(threads.map(Machine.start_node, self.machines))
        self.machines[0].wait_until_healthy()
        for machine in self.machines:
            machine.start_services()
        self.transactions = Transactions(cluster)
        self.workloads = [
            self.transactions,
            Queue(cluster),
            Tier(cluster),
            Schemas(cluster, self.machines),
            Pipeline(cluster, self.machines, postgres),
        ]
        self.settle("the previous release runs")

    def settle(self, event: str) -> None:
        """Waits until each workload has made progress since the event."""
        for workload, before in [(each, each.progress()) for each in self.workloads]:
            workload.wait_for_progress(before)
        print(f"{time.monotonic() - self.begin:4.0f} s  {event}", flush=True)

    @contextmanager
    def restart_of(self, machine: Machine, event: str) -> Iterator[None]:
        machine.wait_until_healthy()
        with self.transactions.held_open():
            yield
        machine.expect_release()
        self.settle(f"node {machine.node} is {event}")

    def upgrade(self, release: Path) -> None:
        for machine in self.machines:
            with self.restart_of(machine, "upgraded"):
                machine.upgrade_node(release)
        self.restart_services("upgraded")

    def roll_back(self, release: Path) -> None:
        for machine in self.machines:
            with self.restart_of(machine, "rolled back"):
                machine.roll_back_node(release)
        self.restart_services("rolled back")

    def restart_services(self, event: str) -> None:
        for machine in self.machines:
            machine.stop_services()
            machine.start_services()
            self.settle(f"registry and worker {machine.node} are {event}")

    def use_new_features(self) -> None:
        """Leaves behind data that the previous release has never written."""
        machine, servers = self.machines[0], f"--bootstrap-server {self.cluster.bootstrap}"
        (machine.scratch / "cluster.yaml").write_text(CLUSTER_FILE)
        (machine.scratch / "note.proto").write_text(EDITION_SCHEMA)
        for words in (
            f"apply cluster.yaml {servers}",
            f"cluster maintenance --id 2 {servers}",
            f"cluster maintenance --id 2 --end {servers}",
            # All brokers share the machine's disk, however full that disk is.
            f"cluster balance --execute --sample-seconds 0 --max-disk-use 100 {servers}",
            f"configs --alter --entity-type brokers --entity-default --add-config klamm.balancer.mode=heal {servers}",
            # The controller stores a note for itself, and announces the elections in advance.
            f"configs --alter --entity-type brokers --entity-default --add-config min.insync.replicas=1 {servers}",
            f"leader-election --election-type preferred --all-topic-partitions {servers}",
            f"schemas register notes-value note.proto --url {machine.registry.url}",
            f"schemas compatibility notes-value FULL --url {machine.registry.url}",
            f"tier verify --url {self.cluster.store}",
        ):
            machine.succeed(words)
        self.settle("the new features are in use")

    def use_previous_features(self) -> None:
        """The data of the new release must not keep the previous release from making changes."""
        for words in ("--add-config log.cleaner.threads=2", "--delete-config log.cleaner.threads"):
            self.machines[0].succeed(f"configs --bootstrap-server {self.cluster.bootstrap} --alter --entity-type brokers --entity-default {words}")
        self.expect_edition()

    def expect_edition(self) -> None:
        for machine in self.machines:
            stored = machine.registry.request("GET", "/subjects/notes-value/versions/1")
            expect(f"the schema with an edition is stored: {stored}", "edition" in stored.get("schema", ""), True)

    def finalize(self) -> None:
        self.machines[0].succeed(f"features --bootstrap-server {self.cluster.bootstrap} upgrade --release-version 4.3")
        self.settle("the upgrade is finalized")

    def compare(self) -> None:
        for workload in self.workloads:
            print(f"{workload.name}: {workload.compare()}", flush=True)
        self.machines[0].wait_until_healthy()
        self.machines[0].succeed(f"tier verify --url {self.cluster.store}")
        self.expect_edition()
        for machine in self.machines:
            machine.succeed("log verify --config server.properties")


def main(klamm: Path, scratch: Path, previous: Path) -> None:
    # In the mode `heal`, a disk above the balancer's limit makes the cluster unhealthy.
    with folder_with_room(scratch) as folder, ExitStack() as stack:
        deployment = Deployment(stack, previous, folder)
        deployment.upgrade(klamm)
        deployment.use_new_features()
        deployment.roll_back(previous)
        deployment.use_previous_features()
        deployment.upgrade(klamm)
        deployment.finalize()
        deployment.compare()


if __name__ == "__main__":
    try:
        main(*(Path(argument).resolve() for argument in sys.argv[1:]))
    except Failure as failure:
        sys.exit(f"{failure}\nmore is in {Path(sys.argv[2]).resolve()}")
