"""The Helm chart: main.py KLAMM SCRATCH [long | CASE...]

The pods that `helm template` renders run in a model of Kubernetes. `long` adds more layouts, and a real API server.
"""

import sys
from contextlib import nullcontext
from pathlib import Path

import api_server
import clients
import cluster_file
import lifecycle
import rendering
import scale
import scaling
import security
from containers import Engine, isolate, tool
from disks import folder_with_room
from release import Release

RELEASES = {
    "rolling-update": lifecycle.rolling_update,
    "scaling": scaling.up_and_down,
    "interrupted-scaling": scaling.interrupted,
    "sasl-over-tls": security.sasl_over_tls,
    "dedicated-controllers": lifecycle.dedicated_controllers,
    "lost-volumes": lifecycle.lost_volumes,
    "repair": lifecycle.repair,
    "reinstallation": lifecycle.reinstallation,
    "mutual-tls": security.mutual_tls,
    "pinned-certificate": security.pinned_certificate,
    "sasl-over-mutual-tls": security.sasl_over_mutual_tls,
    "late-sasl": security.late_sasl,
    "clients": clients.without_security,
    "secured-clients": clients.secured,
    "cluster-file": cluster_file.without_security,
    "secured-cluster-file": cluster_file.secured,
    "twelve-brokers": scale.twelve_brokers,
    "slow-link": scale.slow_link,
    "small-memory": scale.small_memory,
}
DEFAULT = ["rendering", "rolling-update", "sasl-over-tls", "secured-clients", "secured-cluster-file"]
LONG = ["rendering", *RELEASES, "api-server"]
WITH_BALANCER = {"scaling", "interrupted-scaling"}
WITH_API_SERVER = {*WITH_BALANCER, "api-server"}


def run_release(case: str, engine: Engine) -> None:
    with (folder_with_room if case in WITH_BALANCER else nullcontext)(engine.folder) as claims_folder, engine:
        release = Release(engine)
        release.claims_folder = claims_folder
        RELEASES[case](release)


def main(klamm: Path, scratch: Path, arguments: list[str]) -> None:
    cases = LONG if arguments == ["long"] else arguments or DEFAULT
    if not set(cases) <= set(LONG):
        sys.exit(f"the cases are {', '.join(LONG)}")
    for name in ["helm", "etcd", "kube-apiserver"] if WITH_API_SERVER & set(cases) else ["helm"]:
        tool(name)
    isolate()
    for case in cases:
        print(case)
        if case == "rendering":
            rendering.check(klamm)
            cluster_file.rendered()
        elif case == "api-server":
            api_server.check(scratch / case)
        else:
            run_release(case, Engine(klamm, scratch))


main(Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve(), sys.argv[3:])
