"""The queries in Prometheus itself: promtool fires each alert, and a server evaluates each panel on a live cluster."""

import json
import shutil
import subprocess
from pathlib import Path
from urllib.parse import urlencode
from urllib.request import ProxyHandler, build_opener

from cluster import free_ports
from process import Process
from queries import FOLDER, JOB, RULES, TARGETS, expand
from waiting import Failure, NotYet, expect, until

CONTROLLER = "kafka_controller_kafkacontroller_"
REPLICAS = "kafka_server_replicamanager_"
# For each alert, a series with its healthy and its faulty values, in promtool's notation.
FAULTS = {
    "KlammNodeDown": ("up", "1+0", "0+0"),
    "KlammMetricsMissing": ("up", "1+0", "_"),
    "KlammNoActiveController": (f"{CONTROLLER}activecontrollercount", "1+0", "_"),
    "KlammNodeWithoutQuorumLeader": ("kafka_server_raftmetrics_current_leader", "0+0", "-1+0"),
    "KlammOfflinePartitions": (f"{CONTROLLER}offlinepartitionscount", "0+0", "1+0"),
    "KlammUnderMinIsrPartitions": (f"{REPLICAS}underminisrpartitioncount", "0+0", "1+0"),
    "KlammUnderReplicatedPartitions": (f"{REPLICAS}underreplicatedpartitions", "0+0", "1+0"),
    "KlammFencedBrokers": (f"{CONTROLLER}fencedbrokercount", "0+0", "1+0"),
    "KlammBalancerStalled": ("klamm_balancer_stalled", "0+0", "1+0"),
    "KlammUncleanLeaderElection": ("kafka_controller_controllerstats_uncleanleaderelections_total", "3+0", "3+1"),
    "KlammLogDirectoryOffline": ("kafka_log_logmanager_logdirectoryoffline", "0+0", "1+0"),
    "KlammLogDirectoryFull": ("klamm_log_directory_full", "0+0", "1+0"),
    "KlammLogDirectoryFilling": ("klamm_log_directory_free_bytes", "250+0", "250-1"),
    "KlammGroupStuck": ("klamm_group_stuck_partitions", "0+0", "1+0"),
    "KlammStorageFindings": ("klamm_storage_findings", "0+0", "1+0"),
    "KlammUncleanablePartitions": ("kafka_log_logcleanermanager_uncleanable_partitions_count", "0+0", "1+0"),
    "KlammHangingTransactions": (f"{REPLICAS}partitionswithlatetransactionscount", "0+0", "1+0"),
    "KlammRequestThreadsBusy": ("kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent", "0.4+0", "0.2+0"),
    "KlammFileDescriptorsLow": ("process_open_fds", "70+0", "90+0"),
    "KlammCertificateExpiresSoon": ("klamm_tls_certificate_expiry_time_seconds", f"{15 * 86400}+0", f"{13 * 86400}+0"),
}


def check_alerts(scratch: Path) -> None:
    """Each fault fires its alert and no other."""
    if not shutil.which("promtool") or not shutil.which("prometheus"):
        raise Failure("install prometheus and promtool, from Debian's package prometheus")
    expect("tested alerts", sorted(FAULTS), sorted(rule["alert"] for rule in RULES))
    healthy = {name: values for name, values, _ in FAULTS.values()} | {"process_max_fds": "100+0", "klamm_log_directory_size_bytes": "1000+0"}
    tests = []
    for alert, (faulty_name, _, faulty_values) in FAULTS.items():
        inputs = (healthy | {faulty_name: faulty_values}).items()
        series = [{"series": f'{name}{{job="{JOB}",instance="a"}}', "values": f"{values}x20"} for name, values in inputs]
        firing = [{"labels": f'{{alertname="{alert}"}}', "value": 1}]
        query = {"expr": 'count by (alertname) (ALERTS{alertstate="firing"})', "eval_time": "20m", "exp_samples": firing}
        tests.append({"interval": "1m", "input_series": series, "promql_expr_test": [query]})
    file = scratch / "rule-tests.json"
    file.write_text(json.dumps({"rule_files": [str(FOLDER / "alerts.yaml")], "tests": tests}))
    subprocess.run(["promtool", "check", "rules", FOLDER / "alerts.yaml"], check=True)
    subprocess.run(["promtool", "test", "rules", file], check=True)


class Prometheus(Process):
    def __init__(self, scratch: Path, targets: list[str]) -> None:
        self._address = f"127.0.0.1:{free_ports(1)}"
        config = {
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
            "rule_files": [str(FOLDER / "alerts.yaml")],
            "scrape_configs": [
                {"job_name": JOB, "params": {"names": ["default"]}, "static_configs": [{"targets": targets}]}
            ],
        }
        file = scratch / "prometheus.json"
        file.write_text(json.dumps(config))
        options = [f"--config.file={file}", f"--storage.tsdb.path={scratch}/tsdb", f"--web.listen-address={self._address}"]
        super().__init__(scratch, "prometheus", ["prometheus", *options])

    def wait_for_panels(self) -> None:
        for query in (expand(target["expr"]) for target in TARGETS):
            until(f"{query} has a result", lambda query=query: self._query(query))

    def wait_for_alerts(self, *names: str) -> None:
        """Waits until exactly these are pending or firing. The machine's load and its free space are not under test."""

        def are_active() -> bool:
            active = {each["alertname"] for each in self._query("ALERTS")} - {"KlammRequestThreadsBusy", "KlammLogDirectoryFilling"}
            if active != set(names):
                raise NotYet(str(active))
            return True

        until(f"the alerts are {names}", are_active)

    def _query(self, query: str) -> list[dict[str, str]]:
        """The labels of the resulting series."""
        self.check()
        response = json.loads(fetch(f"http://{self._address}/api/v1/query?{urlencode({'query': query})}"))
        return [each["metric"] for each in response["data"]["result"]]


def fetch(url: str) -> str:
    with build_opener(ProxyHandler({})).open(url, timeout=60) as response:
        return response.read().decode()
