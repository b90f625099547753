"""The schema registry: main.py KLAMM SCRATCH CHECK ARGUMENT...

clients klamm|kafka   three clients evolve a schema in each format, on a node of that server
formats PAIRS [SEED]  validity, text and verdicts equal Java's Avro; printed Protobuf equals protoc's.
                      SEED is the first seed, 0 by default, or the word `fresh`
instances FAULTS      several instances: kills, pauses, a foreign registry, TLS and passwords
public [PROJECT]...   records of public schemas pass a sink and the console tools
records PROGRAM       the console tools, validation at the broker, and the program of examples/schemas
"""

import sys
from pathlib import Path

import clients
import formats
import instances
import public
import records
from waiting import Failure

CHECKS = {"clients": clients.check, "formats": formats.check, "instances": instances.check, "public": public.check, "records": records.check}

if __name__ == "__main__":
    try:
        CHECKS[sys.argv[3]](sys.argv[1], Path(sys.argv[2]), *sys.argv[4:])
    except Failure as failure:
        sys.exit(f"{failure}\nmore is in {Path(sys.argv[2]).resolve()}")
