"""Java and Rust instances in one group, with exactly-once:

    main.py KLAMM SCRATCH CHECKER migration
    main.py KLAMM SCRATCH CHECKER streams-group
    main.py KLAMM SCRATCH CHECKER streams-group-kafka
    main.py KLAMM SCRATCH CHECKER kills COUNT [SEED]

CHECKER is the example `checker` of klamm-streams, which contains purchases.rs.

The record cache is off, so every update is a result, and the results must be those of a model. The
seed determines the kills and the keys of the input, but not the timing.
"""

import random
import sys
import time
from pathlib import Path

import java_streams
import kills
import operator_steps
from cluster import Cluster
from replaced_node import ReplacedNode
from shop import ExtendedShop, Shop
from streams_group import BROKER, STREAMS_PROTOCOL
from waiting import Failure


def migrate(klamm, scratch, program):
    """Two Java instances hand all tasks and their state to a Rust instance, and one returns."""
    with Cluster(klamm, scratch, 1, BROKER) as cluster, Shop(cluster, scratch, program, {}) as shop:
        shop.start_input(seed=1)
        first, second = shop.java("java1"), shop.java("java2")
        report_work(shop)
        for step in (lambda: shop.rust("rust"), first.stop, second.stop, first.start):
            step()
            report_work(shop)
        return shop.finish()


def in_streams_group(klamm, scratch, program):
    """A classic application changes to `group.protocol=streams`, and is inspected and deleted."""
    with Cluster(klamm, scratch, 1, BROKER) as cluster, Shop(cluster, scratch, program, {}) as shop:
        shop.start_input(seed=1)
        classic = shop.rust("classic")
        report_work(shop)
        classic.stop()
        shop.properties |= STREAMS_PROTOCOL
        java = shop.java("java")
        report_work(shop)
        for step in (lambda: shop.rust("rust"), lambda: shop.kill(java), java.start):
            step()
            report_work(shop)
        operator_steps.check_running(shop)
        total = shop.finish()
        operator_steps.check_stopped(shop)
        return total


def between_servers(klamm, scratch, program):
    """The node of a running streams group changes from Apache Kafka to Klamm and back."""
    with ReplacedNode(klamm, scratch) as node, Shop(node, scratch, program, STREAMS_PROTOCOL) as shop:
        shop.start_input(seed=1)
        shop.java("java")
        shop.rust("rust")
        report_work(shop)
        for server in ("klamm", "kafka"):
            node.replace(server)
            report_work(shop)
        return shop.finish()


def report_work(shop):
    counts = {name: len(owned) for name, owned in sorted(shop.await_work().items())}
    print(f"input partitions processed: {counts}", flush=True)


def kill(klamm, scratch, program, count, seed=None):
    seed = int(seed or random.randrange(1 << 32))
    print(f"{count} kills with seed {seed}", flush=True)
    # Each broker is a transaction coordinator.
    properties = BROKER | {"transaction.state.log.num.partitions": kills.BROKERS}
    with (
        Cluster(klamm, scratch, kills.BROKERS, properties) as cluster,
        ExtendedShop(cluster, scratch, program, kills.PROPERTIES) as shop,
    ):
        shop.start_input(seed)
        kills.run(shop, kills.plan(seed, int(count)))
        return shop.finish()


def main():
    klamm, scratch, program, name, *arguments = sys.argv[1:]
    scenario = {
        "migration": migrate,
        "streams-group": in_streams_group,
        "streams-group-kafka": between_servers,
        "kills": kill,
    }[name]
    java_streams.build()
    start = time.monotonic()
    total = scenario(klamm, Path(scratch).resolve(), program, *arguments)
    print(f"mixed group, {name}: {total} results exactly once in {time.monotonic() - start:.0f} s")


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(f"{failure}\nmore is in {Path(sys.argv[2]).resolve()}")
