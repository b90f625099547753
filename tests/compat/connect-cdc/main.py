"""Change data capture from PostgreSQL: run connect-cdc KLAMM SCRATCH [long | debezium | CHECK]...

Without an argument: the records against the digests of Debezium's, bad input, drops, losses, the publication,
deletion, values, and incremental snapshots.
`long`: the deliberate differences from Debezium, failures of the server, and exactly-once delivery under kills.
`debezium`: the records against a running Debezium, and the takeover in both directions.
`recent`: features of PostgreSQL 18, which comes from `POSTGRES_BIN` or micromamba.
`snapshot-speed`: an incremental snapshot beside Debezium's.
"""

import sys
from pathlib import Path

import bad_input
import deletion
import differences
import drops
import incremental
import kills
import outages
import publishing
import recent
import records
import stalls
import takeover
import values
from cluster import Cluster
from pipeline import Servers
from postgres import Postgres
from waiting import Failure

CHECKS = {
    "records": records.check_digests,
    "bad-input": bad_input.check,
    "incremental": incremental.check,
    "publishing": publishing.check,
    "deletion": deletion.check,
    "values": values.check,
    "stalls": stalls.check,
    "snapshot-speed": incremental.measure,
    "drops": drops.check,
    "differences": differences.check,
    "losses": differences.check_losses,
    "outages": outages.check,
    "recent": recent.check,
    "kills": kills.check,
    "comparison": records.compare,
    "takeover": takeover.check,
}
GROUPS = {"long": ["differences", "outages", "kills"], "debezium": ["comparison", "takeover"]}


def main(klamm: str, folder: str, *arguments: str) -> None:
    scratch = Path(folder)
    names = [name for argument in arguments for name in GROUPS.get(argument, [argument])]
    with Cluster(klamm, scratch, 1) as cluster, Postgres(scratch, password="it's secret", tls=True) as postgres:
        for name in names or ["records", "bad-input", "drops", "losses", "publishing", "deletion", "values", "incremental", "stalls"]:
            CHECKS[name](Servers(klamm, scratch, cluster.bootstrap, postgres))
            print(f"{name}: ok", flush=True)


if __name__ == "__main__":
    try:
        main(*sys.argv[1:])
    except Failure as failure:
        sys.exit(str(failure))
