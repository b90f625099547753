"""The Grafana dashboard and the alert rules: main.py KLAMM SCRATCH

Every series that they select exists on a live cluster, and so do those of Confluent's and Grafana's dashboards.
The check also runs them in Prometheus, and kills nodes.
"""

import re
import sys
from pathlib import Path

from confluent_kafka import Consumer, Producer

from certificates import pem
from exporter_series import CONFLUENT, GRAFANA, find_absent
from nodes import IDS, Nodes
from prometheus import Prometheus, check_alerts, fetch
from queries import RULES, TARGETS, Series, find_missing, parse_series
from waiting import SECONDS_MAX, NotYet, expect


class MonitoredNodes(Nodes):
    LISTENERS = ("PLAINTEXT", "SSL", "CONTROLLER", "metrics")

    def listeners(self, node: int) -> tuple[str, ...]:
        return self.LISTENERS[:-1]

    def properties(self, node: int) -> dict[str, object]:
        return super().properties(node) | pem("node") | {
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
            "klamm.metrics.listener": self.address(node, "metrics"),
            "klamm.metrics.names": "confluent",
            "log.flush.interval.messages": 1,
        }


def main(klamm: Path, scratch: Path) -> None:
    with MonitoredNodes(klamm, scratch, ["klamm"] * len(IDS)) as nodes:
        nodes.create_topic("orders", [[1, 2, 3], [2, 3, 1]])
        producer = Producer(nodes.librdkafka_settings())
        producer.produce("orders", "record")
        expect("unsent records", producer.flush(SECONDS_MAX), 0)
        consume(nodes)
        again = nodes.run("topics", "--bootstrap-server", nodes.addresses("PLAINTEXT"), "--create", "--topic", "orders")
        expect("the exit code for an existing topic", again.returncode, 1)
        targets = nodes.addresses("metrics").split(",")
        nodes.until("all series exist", lambda: has_all_series(targets))
        print(f"all series of {len(TARGETS)} dashboard queries and {len(RULES)} alerts exist")
        check_alerts(scratch)
        with Prometheus(scratch, targets) as prometheus:
            check_outage(nodes, prometheus)


def consume(nodes: Nodes) -> None:
    consumer = Consumer(nodes.librdkafka_settings() | {"group.id": "readers", "auto.offset.reset": "earliest"})
    consumer.subscribe(["orders"])
    nodes.until("the record is consumed", lambda: (record := consumer.poll(1)) is not None and not record.error())
    consumer.close()


def has_all_series(targets: list[str]) -> bool:
    def scrape(query: str) -> list[Series]:
        return [each for target in targets for each in parse_series(fetch(f"http://{target}/metrics{query}"), target)]

    missing = find_missing(scrape("?names=default"))
    missing += find_absent(CONFLUENT, scrape("")) + find_absent(GRAFANA, scrape("?names=grafana"))
    texts = "".join(fetch(f"http://{target}/metrics") for target in targets)
    if not re.search(r"logflushrateandtimems [1-9]", texts):
        missing.append("a measured flush")
    if missing:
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


main(Path(sys.argv[1]), Path(sys.argv[2]))
