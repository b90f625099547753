"""The Grafana dashboard and the alert rules: main.py KLAMM SCRATCH [long]

Every series that they select exists on a live cluster. `long` also runs them in Prometheus, and kills nodes.
"""

import sys
from pathlib import Path

from confluent_kafka import Producer

from certificates import pem
from nodes import IDS, Nodes
from prometheus import Prometheus, check_alerts, fetch
from queries import RULES, TARGETS, find_missing, parse_series
from waiting import SECONDS_MAX, NotYet, expect


class MonitoredNodes(Nodes):
    LISTENERS = ("PLAINTEXT", "SSL", "CONTROLLER", "metrics")

    def properties(self, node: int) -> dict[str, object]:
        return super().properties(node) | pem("node") | {
            "listeners": ",".join(f"{name}://{self.address(node, name)}" for name in self.LISTENERS[:-1]),
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
            "controller.listener.names": "CONTROLLER",
            "controller.quorum.bootstrap.servers": self.addresses("CONTROLLER"),
            "klamm.metrics.listener": self.address(node, "metrics"),
        }


def main(klamm: Path, scratch: Path, is_long: bool) -> None:
    with MonitoredNodes(klamm, scratch, ["klamm"] * len(IDS)) as nodes:
        nodes.create_topic("orders", [[1, 2, 3], [2, 3, 1]])
        producer = Producer(nodes.librdkafka_settings())
        producer.produce("orders", "record")
        expect("unsent records", producer.flush(SECONDS_MAX), 0)
        targets = nodes.addresses("metrics").split(",")
        nodes.until("all series exist", lambda: has_all_series(targets))
        print(f"all series of {len(TARGETS)} dashboard queries and {len(RULES)} alerts exist")
        if is_long:
            check_alerts(scratch)
            with Prometheus(scratch, targets) as prometheus:
                check_outage(nodes, prometheus)


def has_all_series(targets: list[str]) -> bool:
    series = [each for target in targets for each in parse_series(fetch(f"http://{target}/metrics"), target)]
    if missing := find_missing(series):
        raise NotYet("\n".join(missing))
    return True


def check_outage(nodes: Nodes, prometheus: Prometheus) -> None:
    nodes.create_topic("fragile", [[3, 1], [3, 2]])
    nodes.create_topic("unreplicated", [[3]])
    prometheus.wait_for_panels()
    prometheus.wait_for_alerts()
    nodes.processes[3].kill()
    degraded = ["KlammNodeDown", "KlammUnderReplicatedPartitions", "KlammUnderMinIsrPartitions"]
    prometheus.wait_for_alerts(*degraded, "KlammFencedBrokers", "KlammOfflinePartitions")
    nodes.processes[2].kill()
    prometheus.wait_for_alerts(*degraded, "KlammNoActiveController", "KlammNodeWithoutQuorumLeader")
    for node in (2, 3):
        nodes.start(node, "klamm")
    # The only replica of a partition has crashed, so it may have lost records.
    prometheus.wait_for_alerts("KlammUncleanLeaderElection")


main(Path(sys.argv[1]), Path(sys.argv[2]), sys.argv[3:] == ["long"])
