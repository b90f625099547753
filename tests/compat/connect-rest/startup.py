"""The commands that start a worker: Kafka's quickstart, and `klamm connect start`."""

import json
import os
import re
import shutil
import signal
from contextlib import suppress
from pathlib import Path
from urllib.request import ProxyHandler, build_opener

from cluster import Cluster, free_ports
from commands import expect, expect_text, run
from connect_worker import Worker
from process import Process
from topics import read
from waiting import until

CONFIG = Path(__file__).resolve().parents[3] / "config"
STOPPED_BY_SIGTERM = 143


def quickstart(klamm: Path, cluster: Cluster, folder: Path) -> None:
    """The sample files work as in Kafka's quickstart, and a clean restart repeats nothing."""
    shutil.copytree(CONFIG, folder / "config")
    (folder / "connect-standalone.sh").symlink_to(klamm)
    files = [f"config/connect-{name}.properties" for name in ("standalone", "file-source", "file-sink")]
    with open(folder / files[0], "a") as properties:
        properties.write("plugin.path=libs/connect-file-4.3.1.jar\n")
        properties.write(f"bootstrap.servers={cluster.bootstrap}\nlisteners=http://127.0.0.1:0\n")
    source, sink = folder / "test.txt", folder / "test.sink.txt"
    for lines in ("foo\nbar\n", "Another line\n"):
        with open(source, "a") as file:
            file.write(lines)
        with Process(folder, "worker", ["env", "-C", folder, "./connect-standalone.sh", *files]) as worker:
            until("the sink has all lines", lambda: worker.check() or sink.read_text() == source.read_text())
            expect(worker.stop(), STOPPED_BY_SIGTERM)
    values = [record.value for record in read(cluster.bootstrap, "connect-test")]
    expect(values[0], '{"schema":{"type":"string","optional":false},"payload":"foo"}')
    expect(len(values), 3)
    (folder / "bad.json").write_text(json.dumps({"name": "bad", "connector.class": "FileStreamSorce"}))
    expect_text(run(klamm, "connect-standalone", files[0], "bad.json", cwd=folder, code=1), "FileStreamSource")


def standalone_deletion(klamm: Path, cluster: Cluster, folder: Path) -> None:
    """A standalone worker responds to a deletion after the last commit of the tasks."""
    (folder / "lines").write_text("one\n")
    properties = cluster.application_properties() | {"offset.flush.interval.ms": 600_000}
    with Worker(klamm, folder, "worker", properties, standalone=[]) as worker:
        worker.put("brief", {"connector.class": "FileStreamSource", "file": folder / "lines", "topic": "brief"})
        until("the source has written", lambda: read(cluster.bootstrap, "brief"))
        worker.delete("brief")
        expect(b'"position":4' in (folder / "worker.offsets").read_bytes(), True)


def daemon(klamm: Path, cluster: Cluster, folder: Path) -> None:
    """A worker without a file runs in the background on a single broker, and serves metrics."""
    metrics = f"127.0.0.1:{free_ports(1)}"
    options = [
        "--bootstrap-server",
        cluster.bootstrap,
        "--port",
        0,
        "--override",
        f"klamm.metrics.listener={metrics}",
    ]
    connect = ["env", "-C", folder, f"KLAMM_SCOPE={folder}", klamm, "connect"]
    start = [*connect, "start", "-daemon", *options, "--override"]
    cluster.create_topic("connect-uncompacted-offsets", 1)
    expect_text(run(*start, "group.id=uncompacted", code=1), "cleanup.policy=compact")
    (folder / "logs/connectDistributed.out").unlink()
    output = run(*start, "group.id=daemon")
    url, pid = re.findall(r"listening at (\S+)\n.* as process (\d+)", output)[0]
    process = os.pidfd_open(int(pid))
    try:
        (folder / "test.txt").write_text("one\n")
        connector = "name=lines\nconnector.class=FileStreamSource\nfile=test.txt\ntopic=daemon\n"
        output = run(klamm, "connectors", "apply", "-", "--url", url, input=connector + "errors.tolerence=all")
        expect_text(output, "did you mean errors.tolerance?")
        samples = [
            "kafka_connect_connect_worker_metrics_connector_count 1",
            'kafka_connect_connector_metrics_status{connector="lines",status="running"} 1',
            'kafka_connect_source_task_metrics_source_record_write_total{connector="lines",task="0"} 1',
        ]
        until(f"the metrics have {samples}", lambda: set(samples) <= set(scrape(metrics)))
        expect_text(run(*connect, "stop", os.getpid(), code=1), "no worker has the process id")
        expect_text(run(*connect, "stop"), f"(process {pid}) has stopped")
        expect_text(run(*connect, "stop", code=1), "no worker to stop")
    finally:
        with suppress(ProcessLookupError):
            signal.pidfd_send_signal(process, signal.SIGKILL)
    expect_text((folder / "logs/connectDistributed.out").read_text(), "Kafka Connect stopped")


def scrape(address: str) -> list[str]:
    with build_opener(ProxyHandler({})).open(f"http://{address}/metrics") as response:
        return response.read().decode().splitlines()


def without_broker(klamm: Path, folder: Path) -> None:
    """A worker reports that its broker is down, can change log levels, and starts with the broker."""
    cluster = Cluster(klamm, folder, 1)
    with Worker(klamm, folder, "worker", cluster.application_properties()) as worker:
        reason = f"Waiting for a broker at {cluster.bootstrap}"
        until("the worker reports the broker", lambda: reason in worker.request("GET", "/health").text)
        expect_text(run(klamm, "connectors", "list", "--url", worker.url, code=1), reason)
        expect_text(worker.log(), reason)
        expect("GET /health" in worker.log(), False)
        worker.call("PUT", "/admin/loggers/org.apache.kafka.connect.runtime.rest", {"level": "DEBUG"})
        worker.request("GET", "/health")
        expect_text(worker.log(), "GET /health 503")
        with cluster:
            worker.wait_until_healthy()
            expect(worker.stop(), STOPPED_BY_SIGTERM)
