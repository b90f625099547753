"""The REST API and the commands of a Connect worker: main.py KLAMM SCRATCH

Sends the same requests to Klamm's worker and to Kafka's, and fails on any difference that is not
listed. Also checks the quickstart, security and `klamm connectors`. Finally, it runs the commands against
Kafka's worker, and a secured cluster with one worker of each kind.
"""

import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import anonymous
import commands
import comparison
import secured
import startup
from cluster import Cluster
from connect_worker import Worker
from waiting import Failure

BROKER = {"group.initial.rebalance.delay.ms": 0}
ODD_NAME = "a b/../\"c\"?'d'#%2F&{ü}"


def main() -> None:
    klamm, scratch = Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve()

    def folder(name: str) -> Path:
        (scratch / name).mkdir(parents=True)
        return scratch / name

    ours, theirs = folder("klamm"), folder("kafka")
    with (
        ThreadPoolExecutor() as pool,
        Cluster(klamm, theirs, 1, BROKER) as other,
        Worker(
            None,
            theirs,
            "worker",
            other.application_properties() | comparison.PROPERTIES,
            KAFKA_LOG_LEVEL="INFO",
        ) as java,
        Cluster(klamm, ours, 1, BROKER) as cluster,
    ):
        expected = pool.submit(comparison.record, java, theirs)
        # Without automatic restarts, a failed task has a stable status.
        properties = (
            cluster.application_properties() | comparison.PROPERTIES | {"klamm.auto.restart.enable": "false"}
        )
        with Worker(klamm, ours, "worker", properties) as worker:
            actual = comparison.record(worker, ours)
            commands.check(klamm, worker, ours, ODD_NAME)
        startup.quickstart(klamm, cluster, folder("quickstart"))
        startup.standalone_deletion(klamm, cluster, folder("deletion"))
        startup.daemon(klamm, cluster, folder("daemon"))
        startup.without_broker(klamm, folder("without-broker"))
        secured.forwarding(klamm, cluster, folder("forwarding"), with_java=False)
        secured.client_certificates(klamm, cluster, folder("certificates"))
        secured.provided_values(klamm, cluster, folder("secrets"))
        secured.worker_files(klamm, cluster, folder("files"))
        anonymous.passwords(klamm, cluster, folder("passwords"))
        anonymous.files(klamm, cluster, folder("hidden-files"))
        comparison.compare(expected.result(), actual)
        commands.check(klamm, java, theirs, "a b")
        secured.forwarding(klamm, other, folder("mixed"), with_java=True)
    listed = sum(request.difference is not None for request, _ in actual)
    print(f"Connect REST: {len(actual)} responses compared with Kafka's, {listed} with a listed difference")


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(f"{failure}\nmore is in {sys.argv[2]}")
