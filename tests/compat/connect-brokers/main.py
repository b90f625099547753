"""Klamm's worker on a secured broker: pipelines, and the reports of its problems.

Arguments: KLAMM SCRATCH SERVER [CHECK]..., where SERVER is `klamm` or `kafka`.
"""

import sys
from pathlib import Path

import pipelines
import reports
from broker import Broker

CHECKS = {
    "start": reports.check_start,
    "pipelines": pipelines.check,
    "access": reports.check_access,
    "descriptors": reports.check_descriptors,
    "outage": reports.check_outage,
}


def main() -> None:
    klamm, scratch, server, *names = sys.argv[1:]
    broker = Broker(server, klamm, Path(scratch))
    with broker.process:
        for name in names or CHECKS:
            CHECKS[name](broker, Path(scratch))
            print(f"{name}: ok", flush=True)


if __name__ == "__main__":
    main()
