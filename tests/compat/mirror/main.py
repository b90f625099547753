"""MirrorMaker 2 between Apache Kafka and Klamm: main.py KLAMM SCRATCH NODES KILLS

First it copies in both directions at the same time, exactly once, and is killed in between: topics
with their configurations, records, committed offsets and heartbeats have to arrive. Then an
application moves from Apache Kafka to Klamm, as docs/migrate/mirror-maker.md says.
"""

import os
import sys
from pathlib import Path

from apache_kafka import apache_kafka
from cluster import Cluster, free_ports
from process import kafka
from side import Side
from waiting import Failure, until

HERE = Path(__file__).parent
WRITTEN = 3000
CONSUMED = 1000


def mirror_maker(scratch, name, kafka_side, klamm_side):
    """MirrorMaker with the properties of this name, which are also those of the guide."""
    addresses = {"KAFKA": kafka_side.bootstrap, "KLAMM": klamm_side.bootstrap, "PORT": free_ports(1)}
    text = (HERE / f"{name}.properties").read_text()
    for word, address in addresses.items():
        text = text.replace(word, str(address))
    properties = scratch / f"{name}.properties"
    properties.write_text(text)
    return kafka(scratch, name, "connect-mirror-maker", properties, heap="512m")


def is_copied(source, target, topic, copy):
    """Whether the copy is complete. Fails if it is wrong, which no waiting can mend."""
    written, seen = by_partition(source.read(topic)), by_partition(target.read(copy))
    for partition, records in seen.items():
        expected = written.get(partition, [])[: len(records)]
        if records != expected:
            pairs = enumerate(zip(records, expected))
            place = next((place for place, (one, other) in pairs if one != other), "its end")
            raise Failure(f"{copy}: partition {partition} differs from {topic} from record {place} on")
    return seen == written


def by_partition(records):
    partitions = {}
    for each in sorted(records):
        fields = (each.key, each.value, each.timestamp, each.headers)
        partitions.setdefault(each.partition, []).append(fields)
    return partitions


def check_offsets(source, target, group, topic, copy):
    """The group goes on at the copy where it was, or before that, but nowhere behind."""
    offsets = until(f"{group} has offsets for {copy}", lambda: target.committed(group, copy))
    originals, copies = source.read(topic), target.read(copy)
    for partition, offset in offsets.items():
        done = source.committed(group, topic)[partition]
        read = sum(each.partition == partition and each.offset < done for each in originals)
        skipped = sum(each.partition == partition and each.offset < offset for each in copies)
        if skipped > read:
            raise Failure(f"{group} would skip {skipped - read} records in partition {partition} of {copy}")


def mirror(scratch, apache, klamm, kills):
    """Both directions at the same time."""
    apache.create_topic("orders", 3, retention_ms="7200000", max_message_bytes="54321")
    klamm.create_topic("invoices", 2, cleanup_policy="compact,delete", segment_bytes="2000000")
    pairs = [(apache, klamm, "orders", "kafka.orders"), (klamm, apache, "invoices", "klamm.invoices")]
    for source, _, topic, _ in pairs:
        source.write(topic, 0, WRITTEN)
        source.consume(f"readers-of-{topic}", topic, CONSUMED)
    with mirror_maker(scratch, "both", apache, klamm) as process:
        for kill in range(1, kills + 1):
            for source, target, topic, copy in pairs:
                until(f"{copy} grows", lambda: len(target.read(copy)) > (kill - 1) * WRITTEN)
            for source, _, topic, _ in pairs:
                source.write(topic, kill * WRITTEN, WRITTEN)
            process.kill()
            process.start()
        for source, target, topic, copy in pairs:
            until(f"{copy} is complete", lambda: is_copied(source, target, topic, copy))
            check_offsets(source, target, f"readers-of-{topic}", topic, copy)
        for key in ("retention.ms", "max.message.bytes"):
            until(key, lambda: klamm.config("kafka.orders", key) == apache.config("orders", key))
        for key in ("cleanup.policy", "segment.bytes"):
            until(key, lambda: apache.config("klamm.invoices", key) == klamm.config("invoices", key))
        assert (klamm.partitions("kafka.orders"), apache.partitions("klamm.invoices")) == (3, 2)
        until("heartbeats of Kafka", lambda: klamm.read("kafka.heartbeats"))
        until("heartbeats of Klamm", lambda: apache.read("klamm.heartbeats"))
        process.check()
        process.stop()
    print(f"copied {(kills + 1) * WRITTEN} records in each direction once, after {kills} kills", flush=True)


def move(scratch, apache, klamm):
    """An application moves to Klamm, its topic and its consumer group under their own names."""
    apache.create_topic("shop", 3)
    apache.write("shop", 0, WRITTEN)
    with mirror_maker(scratch, "move", apache, klamm) as process:
        read = apache.consume("shop-readers", "shop", CONSUMED)
        # The producers stop, then the consumers, when they have read everything.
        read += apache.consume("shop-readers", "shop", WRITTEN - CONSUMED)
        until("the copy is complete", lambda: is_copied(apache, klamm, "shop", "shop"))
        until("the group can go on", lambda: left(klamm, "shop-readers", "shop") == 0)
        process.check()
        process.stop()
    # Both go on at the other cluster.
    klamm.write("shop", WRITTEN, WRITTEN)
    read += klamm.consume("shop-readers", "shop", WRITTEN)
    if sorted(map(int, read)) != list(range(2 * WRITTEN)):
        raise Failure(f"the application has read {len(read)} records, {len(set(read))} of {2 * WRITTEN}")
    print(f"an application has moved, and read each of {len(read)} records once", flush=True)


def left(side, group, topic):
    """How many records the group has not read yet."""
    offsets = side.committed(group, topic)
    return sum(each.offset >= offsets.get(each.partition, 0) for each in side.read(topic))


def main():
    program, scratch, nodes, kills = sys.argv[1], Path(sys.argv[2]), int(sys.argv[3]), int(sys.argv[4])
    process, address = apache_kafka(scratch)
    with process, Cluster(program, scratch, nodes) as cluster:
        apache, klamm = Side(address), Side(cluster.bootstrap)
        until("Apache Kafka answers", apache.is_there)
        mirror(scratch, apache, klamm, kills)
        move(scratch, apache, klamm)


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(f"{failure}\nmore is in {os.path.abspath(sys.argv[2])}")
