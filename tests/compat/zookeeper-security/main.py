"""TLS and SASL of the ZooKeeper server, with the Java client, kazoo and users' configurations.

Arguments: KLAMM SCRATCH. It includes rolling restarts, and runs the checks of clients against
Apache ZooKeeper too, which shows that their expectations are its behaviour. Needs the KDC of ../kerberos.
"""

import os
import sys
from contextlib import closing
from functools import partial, update_wrapper
from pathlib import Path

import kerberos
import one_server
import three_servers
from secured_clients import Java, expect
from zookeeper import Apache, Klamm

COMMON = [one_server.kafka_documentation, one_server.optional_sasl, one_server.enforced_on_a_unified_port]
OWN = [
    one_server.renewal,
    one_server.client_addresses,
    one_server.admin_server,
    one_server.without_login,
    one_server.confluent_image,
    three_servers.strimzi,
    three_servers.quorum_renewal,
    three_servers.bitnami_image,
]


def main(binary: str, directory: str) -> None:
    klamm, scratch = Klamm(binary), Path(directory).resolve()
    os.environ["KLAMM_LOG"] = "debug"
    with (
        kerberos.running_realm(scratch) as realm,
        closing(Java(scratch, kerberos.client_sections(realm), realm.configuration)) as java,
    ):
        common = [update_wrapper(partial(kerberos.identities, realm=realm), kerberos.identities), *COMMON]
        runs = [(check, klamm) for check in OWN + common]
        runs += [(three_servers.rolling_restarts, klamm), *((check, Apache()) for check in common)]
        for check, program in runs:
            folder = scratch / f"{type(program).__name__}-{check.__name__}"
            folder.mkdir()
            check(program, java, folder)
            print(f"ok: {folder.name}", flush=True)
    # CVE-2026-24308.
    expect([log for log in scratch.glob("Klamm-*/server-?.*") if b"-secret" in log.read_bytes()], [])


if __name__ == "__main__":
    main(*sys.argv[1:])
