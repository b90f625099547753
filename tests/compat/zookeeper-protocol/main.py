"""Compares Klamm with Apache ZooKeeper on raw sockets, and sends it bad input.

    main.py KLAMM SCRATCH [long [SEED]]

The short form uses seed 0, and the long form a fresh seed.
Both servers are standalone, so their zxids must match too. differences.py lists the exceptions.
"""

import sys
from pathlib import Path
from random import Random, randrange

import bad_input
import differences
from comparison import Comparison
from connection import SESSION_TIMEOUT_MS
from generator import PASSWORD
from kazoo.security import make_digest_acl_credential
from waiting import Failure
from zookeeper import Apache, Ensemble, Klamm

KEYS = {
    "minSessionTimeout": SESSION_TIMEOUT_MS,
    "maxSessionTimeout": 2 * SESSION_TIMEOUT_MS,
    "extendedTypesEnabled": "true",
    "enforceQuota": "true",
    "DigestAuthenticationProvider.superDigest": make_digest_acl_credential("super", PASSWORD),
}
APACHE_KEYS = {"maxResponseCacheSize": 0, "forceSync": "no", "preAllocSize": 1024}
# The deletion of a container would take a zxid at a different time on each server.
OPTIONS = [f"-Dznode.container.checkIntervalMs={SESSION_TIMEOUT_MS}"]


def main(binary: str, scratch: str, form: str = "short", seed: str = "") -> None:
    seed = seed or str(randrange(10**6) if form == "long" else 0)
    print(f"seed {seed}", flush=True)
    with (
        Ensemble(Apache(), Path(scratch, "apache"), keys=KEYS | APACHE_KEYS, jvm_options=OPTIONS) as apache,
        Ensemble(Klamm(binary), Path(scratch, "klamm"), keys=KEYS, jvm_options=OPTIONS) as klamm,
    ):
        servers = apache.servers + klamm.servers
        comparison = Comparison(servers, Random(int(seed)))
        comparison.compare_handshakes()
        for number in range({"short": 12, "long": 200}[form]):
            comparison.run_round(number)
        comparison.check_coverage()
        print(f"{comparison.responses.total()} responses and {comparison.events.total()} events are equal")
        for server in servers:
            bad_input.check_maxbuffer(server, bad_input.DEFAULT_MAXBUFFER)
        differences.check(servers)
        (server,) = klamm.servers
        bad_input.check(server)
        for limit in (1000, 4 << 20):
            klamm.kill()
            server.jvm_options = [f"-Djute.maxbuffer={limit}"]
            klamm.start()
            bad_input.check_maxbuffer(server, limit)


if __name__ == "__main__":
    try:
        main(*sys.argv[1:])
    except Failure as failure:
        sys.exit(str(failure))
