"""Measures the web console in Chromium: main.py KLAMM SCRATCH SERVER SCENARIO RECORDS SECONDS

Starts the three nodes of the browser tests, runs one scenario of scenarios.js, and prints its figures
as a JSON object. The scenario `large` has one partition and one group per 100 RECORDS.
"""

import json
import os
import subprocess
import sys
from pathlib import Path

from confluent_kafka import Producer, TopicPartition

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parents[1] / "tests/compat/console"))

from actions import serve  # noqa: E402
from chromium import prepare_chromium  # noqa: E402
from console_nodes import ConsoleNodes  # noqa: E402
from group_actions import GroupActions  # noqa: E402
from measuring import cpu_seconds  # noqa: E402
from nodes import IDS  # noqa: E402
from waiting import SECONDS_MAX  # noqa: E402

TOPIC_PARTITIONS = 100
GROUP_PARTITIONS = 10


class BenchActions(GroupActions):
    def broker_cpu_seconds(self) -> list[float]:
        return [cpu_seconds([process]) for process in self.nodes.processes.values()]

    def fill(self, count: int) -> None:
        """Creates `count` partitions with a record each, and as many groups that have not read it."""
        producer = Producer(self.nodes.librdkafka_settings())
        for first in range(0, count, TOPIC_PARTITIONS):
            topic = f"topic-{first}"
            self.nodes.create_topic(topic, [[IDS[index % len(IDS)]] for index in range(TOPIC_PARTITIONS)])
            pending = {}
            for index in range(TOPIC_PARTITIONS):
                producer.produce(topic, "record", partition=index)
                read = range(index, index + GROUP_PARTITIONS)
                pending[f"group-{first + index}"] = [TopicPartition(topic, it % TOPIC_PARTITIONS, 0) for it in read]
            self.commit_all(pending)
        assert producer.flush(SECONDS_MAX) == 0


def main() -> None:
    klamm, scratch = (Path(it).resolve() for it in sys.argv[1:3])
    server, scenario, records, seconds = sys.argv[3:]
    chromium = prepare_chromium()
    with ConsoleNodes(klamm, scratch, [server] * len(IDS)) as nodes, serve(BenchActions(nodes)) as actions_url:
        nodes.wait_until_ready()
        fixture = {
            "klamm": klamm,
            "scratch": scratch,
            "chromium": chromium,
            "bootstrap": nodes.addresses("PLAINTEXT"),
            "actionsUrl": actions_url,
            "scenario": scenario,
            "records": int(records),
            "seconds": int(seconds),
        }
        environment = os.environ | {"CONSOLE_FIXTURE": json.dumps(fixture, default=str)}
        subprocess.run(["node", HERE / "scenarios.js"], env=environment, stdout=sys.stderr, check=True)
    print((scratch / "figures.json").read_text())


if __name__ == "__main__":
    main()
