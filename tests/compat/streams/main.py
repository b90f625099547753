"""Kafka Streams exactly once: main.py KLAMM SCRATCH NODES KILLS [--acls]

Two instances of an application join two topics by time and count the results (see Purchases.java),
while customers write. An instance is killed again and again and loses its state directory, so that
its stores are restored from their changelogs; with every second one a broker is killed. The output
has to be that of a model.
"""

import os
import sys
from collections import Counter
from pathlib import Path

import java_streams
from customers import PROPERTIES, Customers, by_country, check_counts, check_purchases
from secured_cluster import cluster_for
from streams_group import StreamsGroup
from topics import read
from waiting import Failure, until

PARTITIONS = 4
# The ACLs that the application needs. Its id is the prefix of its internal topics.
GRANTS = [
    "--operation Read --topic views --topic payments --group purchases",
    "--operation Write --topic purchases --topic counts",
    "--operation Write --topic purchases- --transactional-id purchases- "
    "--resource-pattern-type prefixed",
    "--operation Create --operation Read --operation Delete --topic purchases- "
    "--resource-pattern-type prefixed",
]


def lengths(cluster):
    """How many purchases each partition has."""
    return Counter(record.partition for record in read(cluster.bootstrap, "purchases"))


def have_all_grown(cluster, instances, before):
    for each in instances:
        each.check()
    now = lengths(cluster)
    return all(now[partition] > before[partition] for partition in range(PARTITIONS))


def kill_and_recover(group, victim, broker):
    cluster, instances = group.cluster, group.instances
    before = lengths(cluster)
    group.kill(victim)
    if broker:
        cluster.kill(broker)
        if len(cluster.nodes) == 1:
            cluster.start(broker)
    victim.start()
    until("all partitions go on", lambda: have_all_grown(cluster, instances, before))
    if broker and len(cluster.nodes) > 1:
        cluster.start(broker)


def main():
    klamm, scratch, nodes, kills = sys.argv[1], Path(sys.argv[2]), int(sys.argv[3]), int(sys.argv[4])
    java_streams.build()
    with cluster_for(sys.argv[5:], klamm, scratch, nodes, GRANTS) as cluster:
        for topic in ("views", "payments", "purchases", "counts"):
            cluster.create_topic(topic, PARTITIONS)
        with StreamsGroup(cluster, scratch, "purchases", PROPERTIES) as group:
            instances = [group.start_java(name, "Purchases") for name in ("one", "other")]
            with Customers(cluster.bootstrap, seed=cluster.port) as customers:
                until("all partitions begin", lambda: have_all_grown(cluster, instances, Counter()))
                for number in range(kills):
                    broker = cluster.nodes[number // 2 % nodes] if number % 2 else None
                    kill_and_recover(group, instances[number % 2], broker)
            expected = customers.purchases()
            total = expected.total()
            until("everything is counted", lambda: len(read(cluster.bootstrap, "counts")) >= total)
            for each in instances:
                each.stop()
        check_purchases(read(cluster.bootstrap, "purchases"), expected)
        check_counts(read(cluster.bootstrap, "counts"), by_country(expected))
    print(f"Streams on {nodes} node(s): {total} purchases joined and counted once after {kills} kills")


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(f"{failure}\nmore is in {os.path.abspath(sys.argv[2])}")
