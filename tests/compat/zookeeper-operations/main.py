"""An operator's work with ZooKeeper servers: main.py KLAMM SCRATCH

It also runs the checks of the reports against Apache ZooKeeper, and needs Java and Maven.
"""

import os
import sys
from pathlib import Path

import commands
import damage
import maintenance
import mistakes
import reports
from zookeeper import Apache, Klamm

HTTP_ARTIFACTS = (
    "org.eclipse.jetty:jetty-servlet:9.4.57.v20241219",
    "com.fasterxml.jackson.core:jackson-databind:2.15.2",
)
CHECKS = (
    commands.check_daemon,
    commands.check_script,
    commands.check_descriptors,
    maintenance.check,
    damage.check_short_log,
    damage.check_emptied_log,
    mistakes.check_wrong_protocol,
    mistakes.check_rejections,
)


def main() -> None:
    klamm, scratch = Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve()
    # `stop` must find only the servers of this run.
    os.environ["KLAMM_SCOPE"] = str(scratch)
    for check in CHECKS:
        folder = scratch / check.__name__
        folder.mkdir()
        check(klamm, folder)
        print(f"ok: {check.__doc__}", flush=True)
    names = reports.check(Klamm(klamm), scratch / "reports")
    print("ok: The reports.", flush=True)
    own = names - reports.check(Apache(artifacts=HTTP_ARTIFACTS), scratch / "apache")
    assert own <= reports.OWN_NAMES, own - reports.OWN_NAMES
    print("ok: Apache ZooKeeper passes the same checks, and has the same names.")


if __name__ == "__main__":
    main()
