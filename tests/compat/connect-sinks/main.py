"""The PostgreSQL and S3 sinks against real servers: main.py KLAMM SCRATCH [long | CHECK...]

`long` adds more kills and seeds, an outage of ten minutes, and a snapshot of 500,000 rows.
Needs PostgreSQL, PgBouncer, and SeaweedFS or micromamba.
"""

import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import added_table
import capture
import copies
import faults
import formats
import objects
import rows
import servers
from stage import Check, Stage, started


def run(check: Check, stage: Stage) -> None:
    start = time.monotonic()
    try:
        check(stage)
    except Exception as failure:
        print(f"FAILED {check.__name__}: {failure!r}", flush=True)
        raise
    print(f"ok {check.__name__} ({time.monotonic() - start:.1f} s)", flush=True)


def main(klamm: str, scratch: str, *arguments: str) -> None:
    concurrent = rows.CHECKS + capture.CHECKS + objects.CHECKS + servers.CHECKS
    modules = (formats, faults, copies, added_table)
    exclusive = [it for module in modules for it in module.CHECKS]
    exclusive += [it for module in modules for it in module.LONG_CHECKS if arguments]
    known = {check.__name__ for check in concurrent + exclusive}
    names = set(arguments) - {"long"} or known
    assert names <= known, f"the checks are {sorted(known)}"
    with started(Path(klamm).resolve(), Path(scratch).resolve()) as stage:
        with ThreadPoolExecutor(len(concurrent)) as pool:
            list(pool.map(lambda check: run(check, stage), [it for it in concurrent if it.__name__ in names]))
        for connector in stage.worker.call("GET", "/connectors"):
            stage.worker.delete(connector)
        for check in exclusive:
            if check.__name__ in names:
                run(check, stage)
        log = stage.worker.log()
        assert not any(text in log for text in (stage.db.password, stage.s3.secret_key, "panicked"))


if __name__ == "__main__":
    main(*sys.argv[1:])
