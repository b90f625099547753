"""The messages and metrics with which a worker reports its problems to an operator."""

import subprocess
from pathlib import Path
from urllib.request import urlopen

from broker import Broker
from cluster import free_ports
from connect_worker import Worker
from pipelines import EXACTLY_ONCE, file_pipeline, grants
from waiting import SECONDS_MAX, Failure, NotYet, until


def check_start(broker: Broker, scratch: Path) -> None:
    """A worker that cannot work exits, and names the key."""
    for changes, expected in (
        ({"offset.storage.replication.factor": 3}, "lower offset.storage.replication.factor"),
        ({"value.converter": "JsonConvertor"}, "did you mean org.apache.kafka.connect.json.JsonConverter"),
        ({"bootstrap.servers": broker.secured}, "check security.protocol"),
    ):
        with Worker(broker.klamm, scratch, "start", {"bootstrap.servers": broker.bootstrap, **changes}) as worker:
            worker.process.wait(SECONDS_MAX)
            require(worker.process.last_words(), expected)


def check_access(broker: Broker, scratch: Path) -> None:
    """Tasks without credentials or ACLs fail, skip no record, and recover."""
    metrics = f"127.0.0.1:{free_ports(1)}"
    properties = broker.worker_properties() | {
        "group.id": "few",
        "klamm.metrics.listener": metrics,
        "klamm.auto.restart.backoff.max.ms": 2000,
    }
    forgotten = {"producer.security.protocol": None, "consumer.sasl.jaas.config": None}
    for grant in grants("few"):
        if grant[0] == "worker":
            broker.grant(*grant)
    broker.grant("tasks", "Create Read", "topic", "few.")
    (scratch / "few.lines.in").write_text("kept\n")
    with Worker(broker.klamm, scratch, "few", properties | forgotten) as worker:
        for name, config in file_pipeline(scratch, "few.lines").items():
            worker.put(name, config | {"errors.tolerance": "all"})
        require(worker.log(), *forgotten)
        wait_for_status(worker, "check security.protocol", "connector-consumer-few.lines-sink-0: sasl.jaas.config")
        failed = 'task_metrics_status{connector="few.lines-sink",task="0",status="failed"} 1'
        require(scrape(metrics), failed)
        restarts = 'klamm_connect_automatic_restarts_total{connector="few.lines-source",task="0"}'
        until("a restart is counted", lambda: sample(metrics, restarts) > 0)
        worker.properties |= properties
        worker.restart()
        wait_for_status(worker, "access topics: [few.lines]", "access group: connect-few.lines-sink")
        worker.properties |= EXACTLY_ONCE
        worker.restart()
        wait_for_status(worker, "few-few.lines-source-0")
        for grant in grants("few"):
            broker.grant(*grant)
        until("the line arrives", lambda: "kept" in (scratch / "few.lines.copy").read_text())


def check_descriptors(broker: Broker, scratch: Path) -> None:
    """The worker raises its soft limit, and warns near the hard limit."""
    metrics = f"127.0.0.1:{free_ports(1)}"
    properties = {"bootstrap.servers": broker.bootstrap, "klamm.metrics.listener": metrics}
    worker = Worker(broker.klamm, scratch, "limited", properties, standalone=[])
    worker.process.command[:0] = ["prlimit", "--nofile=50:200"]
    with worker:
        worker.wait_until_healthy()
        require(scrape(metrics), "process_max_fds 200")
        for index in range(200):
            if sample(metrics, "process_open_fds") > 170:
                break
            worker.put(f"sink{index}", file_pipeline(scratch, "idle")["idle-sink"])
            worker.wait_for(f"sink{index}")
        until("the worker warns", lambda: require(worker.log(), "of 200 file descriptors are in use"))


def check_outage(broker: Broker, scratch: Path) -> None:
    """`status` explains unassigned tasks, and the pipeline continues when the broker returns."""
    properties = {"bootstrap.servers": broker.bootstrap, "group.id": "outage", **EXACTLY_ONCE}
    with Worker(broker.klamm, scratch, "outage", properties) as worker:
        for name, config in file_pipeline(scratch, "outage").items():
            worker.put(name, config)
            worker.wait_for(name)
        broker.process.kill()
        (scratch / "outage.in").write_text("kept\n")
        wait_for_status(worker, "UNASSIGNED", "has lost its group")
        broker.process.start()
        until("the line arrives", lambda: "kept" in (scratch / "outage.copy").read_text())


def wait_for_status(worker: Worker, *parts: str) -> None:
    command = [worker.process.command[0], "connectors", "status", "--url", worker.url]

    def status() -> str:
        return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True).stdout

    until("the status explains the problem", lambda: require(status(), *parts), poll_seconds=0.7)


def sample(address: str, series: str) -> float:
    return float(scrape(address).partition(f"\n{series} ")[2].split()[0])


def scrape(address: str) -> str:
    with urlopen(f"http://{address}/metrics") as response:
        text = response.read().decode()
    series = [line.rpartition(" ")[0] for line in text.splitlines()]
    if len(series) != len(set(series)):
        raise Failure(f"duplicate samples: {text}")
    return text


def require(text: str, *parts: str) -> bool:
    if missing := [part for part in parts if part not in text]:
        raise NotYet(f"{missing} not in {text}")
    return True
