"""The schema registry: main.py KLAMM SCRATCH CHECK [ARGUMENT]

clients klamm|kafka   three clients evolve a schema in each format, on a node of that server
formats PAIRS         validity, text and verdicts equal Java's Avro; printed Protobuf equals protoc's
instances FAULTS      several instances: kills, pauses, a foreign registry, TLS and passwords
"""

import sys
from pathlib import Path

import clients
import formats
import instances
from waiting import Failure

CHECKS = {"clients": clients.check, "formats": formats.check, "instances": instances.check}

if __name__ == "__main__":
    try:
        CHECKS[sys.argv[3]](sys.argv[1], Path(sys.argv[2]), sys.argv[4])
    except Failure as failure:
        sys.exit(f"{failure}\nmore is in {Path(sys.argv[2]).resolve()}")
