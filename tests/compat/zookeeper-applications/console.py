"""The web console works on Apache Kafka in ZooKeeper mode, whose brokers forward no request to the
controller."""

import json
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from http.client import HTTPConnection
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from failovers import Failovers
from kafka import BROKERS, TOPIC, Kafka
from waiting import SECONDS_MAX
from zookeeper import Ensemble


class Session:
    def __init__(self, url: str) -> None:
        self.address = urlsplit(url).netloc
        self.headers = {"Origin": f"http://{self.address}", "Content-Type": "application/json"}
        self.request("session", {"token": url.split("#token=")[1]})

    def request(self, path: str, body: object = None) -> Any:
        connection = HTTPConnection(self.address, timeout=SECONDS_MAX)
        connection.request("POST" if body else "GET", f"/api/{path}", json.dumps(body) if body else None, self.headers)
        with connection.getresponse() as response:
            result = json.load(response)
        assert response.status == 200, (path, body, result)
        if cookie := response.getheader("Set-Cookie"):
            self.headers["Cookie"] = cookie.split(";")[0]
        return result

    def apply(self, **change: object) -> None:
        plan = self.request("changes/preview", change)
        confirmed = {"fingerprint": plan["fingerprint"], "confirmation": plan["preview"]["confirmation"]}
        self.request("changes/apply", {"change": change} | confirmed)


def run(klamm: str, folder: Path, ensemble: Ensemble, _: Failovers) -> str:
    with ExitStack() as stack:
        kafka = Kafka(folder, ensemble.hosts, stack.enter_context(ensemble.client()))
        for each in kafka.brokers:
            stack.enter_context(each)
        kafka.wait_for_topic(TOPIC, 0)
        other = (kafka.read("/controller")[0]["brokerid"] + 1) % BROKERS
        session = stack.enter_context(console(klamm, kafka.bootstrap.split(",")[other]))
        session.apply(kind="createTopic", topic=TOPIC, partitions=1, replicationFactor=BROKERS)
        kafka.wait_for_topic(TOPIC, 1)
        session.apply(kind="addPartitions", topic=TOPIC, total=2)
        kafka.wait_for_topic(TOPIC, 2)
        session.apply(kind="editConfig", resource={"topic": TOPIC}, values={"retention.ms": "3600000"})
        findings = json.dumps(session.request("overview")["findings"])
        assert "Reassignments could not be checked" not in findings, findings
        for view in "map", "topics", "groups", "transactions", "acls", f"node/config?id={other}":
            session.request(view)
        session.apply(kind="deleteTopic", topic=TOPIC)
    return "changes and views through a broker that is not the controller"


@contextmanager
def console(klamm: str, bootstrap: str) -> Iterator[Session]:
    command = [klamm, "console", "--port", "0", "--bootstrap-server", bootstrap, "--stop-on-eof"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as child:
        assert child.stdout
        yield Session(child.stdout.readline().split()[-1])
