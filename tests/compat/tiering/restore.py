"""All disks of a cluster are deleted, and a new cluster restores its topics from the store."""

import json
import shutil

import topics
from tiered_node import MEGABYTE, PATIENCE_SECONDS, TieredNode, Topic, flipped
from waiting import expect

LEVELS = ("read_committed", "read_uncommitted")
# The deletion ends within the first segment.
DELETED_COUNT, PARTITION_COUNT = 50, 3


def write_history(node):
    """Returns the topics, and the offsets that each isolation level reads. The last commit is not uploaded."""
    plain, ledger = Topic(node, "plain"), Topic(node, "ledger")
    plain.produce(3.5)
    producer, offsets = ledger.new_producer(**{"transactional.id": "writer"}), {level: [] for level in LEVELS}
    producer.init_transactions(PATIENCE_SECONDS)
    for megabytes, is_committed in [(0.7, True), (0.7, False), (0.3, True), (0.8, True)]:
        producer.begin_transaction()
        last = ledger.produce(megabytes, producer)
        (producer.commit_transaction if is_committed else producer.abort_transaction)(PATIENCE_SECONDS)
        offsets["read_uncommitted"] += last
        offsets["read_committed"] += last if is_committed else ()
        ledger.end += 1
        with node.consumer({}) as consumer:
            node.until("the marker is written", lambda: topics.end(consumer, ledger.name, 0) == ledger.end)
    for topic in (plain, ledger):
        topic.wait_until_remote()
        topic.end = int(topic.local_segments()[0].stem)
    expect("the last transaction is uploaded in part", ledger.end in last[1:], True)
    offsets["read_committed"] = [it for it in offsets["read_committed"] if it < last.start]
    offsets["read_uncommitted"] = [it for it in offsets["read_uncommitted"] if it < ledger.end]
    return plain, ledger, offsets, last.start


def inspect_without_a_cluster(node, store, written, offsets):
    plain, ledger, trimmed = written
    url = ("--url", f"file://{store}")
    listed = [(it["topic"], it["startOffset"], it["endOffset"]) for it in node.tool("tier", "list", *url)]
    expect("the partitions", listed, [("ledger", 0, ledger.end), ("plain", 0, plain.end), ("trimmed", DELETED_COUNT, trimmed.end)])
    for level in LEVELS:
        values = node.run("tier", "read", *url, "--topic", "ledger", "--isolation-level", level).stdout.split()
        expect(f"the values for {level}", values, [ledger.value(it).decode() for it in offsets[level]])
    some = node.tool("tier", "read", *url, "--topic", "plain", "--offset", 200, "--max-messages", 2)
    expect("the offsets", [it["offset"] for it in some], [200, 201])

    expect("the problems", node.tool("tier", "verify", *url)[-1]["problemCount"], 0)
    segment = next(store.glob("plain-*/0/*.log"))
    intact = segment.read_bytes()
    segment.write_bytes(flipped(intact, 5000))
    verified = node.run("tier", "verify", *url)
    expect(verified, (verified.returncode, segment.name in verified.stdout), (1, True))
    segment.write_bytes(intact)
    for suffix in ("log", "rsm-manifest"):
        first = min(store.glob(f"plain-*/0/*.{suffix}"))
        moved = first.rename(store / "moved")
        expect(f"the exit code without the first {suffix}", node.run("tier", "verify", *url).returncode, 1)
        moved.rename(first)


def delete_and_widen(node, store):
    """Returns a topic whose first records are deleted, and whose later partitions have no upload."""
    topic = Topic(node, "trimmed")
    topic.produce(2.5)
    topic.wait_until_remote()
    topic.end = int(topic.local_segments()[0].stem)
    node.command("topics", "--alter", "--topic", topic.name, "--partitions", PARTITION_COUNT)
    plan = store.with_name("deletion.json")
    plan.write_text(json.dumps({"version": 1, "partitions": [{"topic": topic.name, "partition": 0, "offset": DELETED_COUNT}]}))
    node.command("delete-records", "--offset-json-file", plan)
    listing = ("tier", "list", "--url", f"file://{store}", "--topic", topic.name)
    node.until("the store has the new start", lambda: node.tool(*listing)[0]["startOffset"] == DELETED_COUNT)
    return topic


def expect_unmounted_volume_to_stay_empty(node, store, topic):
    """The store is replaced by an empty directory while the node is stopped."""
    small = f"segment.bytes={MEGABYTE},local.retention.bytes=1"
    node.until("the segments are small", lambda: node.command("configs", "--alter", "--topic", topic.name, "--add-config", small))
    expect("the exit code after SIGTERM", node.process.stop(), 143)
    volume = store.rename(store.with_name("volume"))
    store.mkdir()
    node.process.start()
    node.finding("mount the directory's volume")
    topic.produce(2, topic.new_producer())
    node.until("an upload is refused", lambda: "upload to remote storage has failed" in node.log())
    expect("the files in the mount point", list(store.iterdir()), [])
    volume.rename(store)
    topic.wait_until_remote()
    topic.read_all()


def check(klamm, scratch):
    store = scratch / "store"
    settings = {"klamm.remote.storage.url": f"file://{store}"}
    with TieredNode(klamm, scratch / "former", settings) as former:
        plain, ledger, offsets, open_since = write_history(former)
        trimmed = delete_and_widen(former, store)
    shutil.rmtree(former.data)
    inspect_without_a_cluster(former, store, (plain, ledger, trimmed), offsets)

    with TieredNode(klamm, scratch / "new", settings) as node:
        node.wait_until_healthy(node.servers)
        command = ("tier", "restore", *node.servers, "--config", node.config_file(1), "--all")
        (store / "klamm-owner-of-another-cluster").touch()
        elsewhere = shutil.copytree(store, scratch / "elsewhere")
        for options, reason in [((), "Add --adopt"), (("--url", f"file://{elsewhere}"), "cannot read")]:
            refused = node.run(*command, *options)
            expect(refused, (refused.returncode, reason in refused.stderr), (1, True))
        restored = node.tool(*command, "--adopt")
        configs = node.command("configs", "--describe", "--topic", "plain")
        expect("the origin is among the configurations", "restore" in configs, False)
        expect("the aborted transactions", [it["abortedFirstOffsets"] for it in restored], [[open_since], [], []])
        starts = node.tool("get-offsets", *node.servers, "--topic", "trimmed", "--time", "earliest")
        expect("the starts of the partitions", [it["offset"] for it in starts], [DELETED_COUNT, 0, 0])
        # The new cluster has written an abort marker.
        ledger.end += 1
        plain.node = ledger.node = node
        plain.produce(1, plain.new_producer())
        producer = ledger.new_producer(**{"transactional.id": "writer"})
        producer.init_transactions(PATIENCE_SECONDS)
        producer.begin_transaction()
        added = ledger.produce(1, producer)
        producer.commit_transaction(PATIENCE_SECONDS)
        for _ in range(2):
            plain.read_all()
            for level in LEVELS:
                with node.consumer({ledger: 0}, **{"isolation.level": level}) as consumer:
                    ledger.expect_records(consumer, [*offsets[level], *added])
            node.restart()
        plain.folder = node.data / plain.folder.name
        expect_unmounted_volume_to_stay_empty(node, store, plain)
