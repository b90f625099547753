"""The procedures of the manual for lost or damaged files of one node."""

import re
import shlex
import shutil

from confluent_kafka import Producer

from disks import batches, copy, erase, log_bytes, segments
from drill import OFFSETS_LOGS, TOPIC_LOGS
from node import CLUSTER_ID
from nodes import IDS
from waiting import SECONDS_MAX, expect

LOGS = TOPIC_LOGS + OFFSETS_LOGS
DERIVED_FILES = ("*.index", "*.timeindex", "*.txnindex", "*.snapshot", "leader-epoch-checkpoint")


def meta_properties(drill):
    """recovery.md, "Small files that are lost": the command in the error message."""
    nodes = drill.nodes
    with drill.downtime(is_crash=True) as node:
        directory_id = nodes.directory_id(node)
        for disk in sorted(nodes.disks(node)):
            (disk / "meta.properties").write_text("")
            command = re.search(r"`klamm (storage format .*?)`", nodes.refused_start(node))[1]
            nodes.tool(*shlex.split(command.replace("-id ID", f"-id {CLUSTER_ID}")))
        # The log of a static quorum has no voter set with directory ids.
        if not nodes.layouts[node].is_static:
            expect("the directory id", nodes.directory_id(node), directory_id)


def small_files(drill):
    """recovery.md, "Small files that are lost": the files that are removed, one after another."""
    nodes = drill.nodes
    with drill.downtime(is_crash=True) as node:
        log = nodes.metadata_log(node)
        for file in (
            log / "quorum-state",
            log / "partition.metadata",
            log.parent / "bootstrap.checkpoint",
        ):
            file.write_text("")
            error = nodes.refused_start(node)
            expect(error, file.name in error, True)
            file.unlink()


def derived_files(drill):
    """recovery.md, "Check the files": indexes, producer snapshots and leader epochs are rebuilt."""
    with drill.downtime() as node:
        for log in LOGS:
            for pattern in DERIVED_FILES:
                for file in drill.nodes.partition_dir(node, log).glob(pattern):
                    file.unlink()


def removed_partition(drill):
    """recovery.md, "Check the files": the directories of partitions with missing segments."""
    nodes = drill.nodes
    with drill.downtime() as node:
        for log in LOGS:
            segments(nodes.partition_dir(node, log))[-1].unlink()
        done = nodes.run("log", "verify", "--config", nodes.config_file(node))
        expect(done, (done.returncode, all(log in done.stdout for log in TOPIC_LOGS)), (1, True))
        nodes.on_files(max(set(IDS) - {node}), "log", "verify")
        for log in LOGS:
            shutil.rmtree(nodes.partition_dir(node, log))


def restored_partition(drill):
    """recovery.md, "Partitions that are restored from a backup"."""
    directories = [drill.nodes.partition_dir(drill.victim, log) for log in LOGS]
    backups = {directory: drill.backup(directory) for directory in directories}
    with drill.downtime():
        for directory, backup in backups.items():
            copy(backup, directory)


def partition_metadata(drill):
    """recovery.md, "Partitions without `partition.metadata`": one partition for each remedy."""
    nodes = drill.nodes
    with drill.downtime() as node:
        moved, kept = (nodes.partition_dir(node, log) for log in TOPIC_LOGS[1:])
        for directory in (moved, kept):
            (directory / "partition.metadata").unlink()
    advice = re.escape(f"{kept}/partition.metadata") + r", `(version: 0)` and `(topic_id: \S+)`"
    lines = nodes.until("the node logs the content", lambda: re.search(advice, nodes.log(node)))
    nodes.stop(node)
    (kept / "partition.metadata").write_text("\n".join(lines.groups()) + "\n")
    moved.rename(nodes.scratch / moved.name)
    nodes.start_in_order([node])


def returning_log_directory(drill):
    """replacement.md, "Log directories that come back". The node sets the older logs aside."""
    nodes = drill.nodes
    first, second = nodes.layouts[drill.victim].log_dirs
    nodes.stop(drill.victim)
    nodes.change_layout([drill.victim], log_dirs=(first,))
    nodes.start_in_order([drill.victim])
    nodes.wait_until_recovered()
    returning = nodes.folders[drill.victim] / second
    outdated = {log: log_bytes(returning / log) for log in LOGS if (returning / log).exists()}
    with drill.downtime() as node:
        nodes.change_layout([node], log_dirs=(first, second))
    nodes.wait_until_recovered()
    strays = {stray.name.split(".")[0]: log_bytes(stray) for stray in returning.glob("*-stray")}
    expect("the logs that were set aside", strays, {log: data for log, data in outdated.items() if data})


def returning_only_replica(drill):
    """replacement.md, "Log directories that come back". The operator keeps the older log."""
    nodes, node, topic = drill.nodes, drill.victim, "unreplicated"
    log_dirs, log = nodes.layouts[node].log_dirs, f"{topic}-0"

    def values():
        return [record.value for record in drill.read(topic)]

    def write(value):
        nodes.wait_until_recovered()
        producer = Producer({"bootstrap.servers": nodes.addresses("PLAINTEXT")})
        producer.produce(topic, value)
        producer.flush(SECONDS_MAX)
        expect("the records", values(), [value])
        return nodes.partition_dir(node, log)

    nodes.create_topic(topic, [[node]])
    older = write("older")
    nodes.stop(node)
    nodes.change_layout([node], log_dirs=tuple(set(log_dirs) - {older.parent.name}))
    nodes.start_in_order([node])
    newer = write("newer")
    nodes.stop(node)
    nodes.change_layout([node], log_dirs=log_dirs)
    stored = [log_bytes(older), log_bytes(newer)]
    error = nodes.refused_start(node)
    expect(error, f"{log} is in" in error, True)
    expect("the logs after the refused start", [log_bytes(older), log_bytes(newer)], stored)
    newer.rename(nodes.scratch / log)
    nodes.start_in_order([node])
    expect("the kept records", values(), ["older"])


def cut_off_records(drill):
    """recovery.md, "Records that were cut off". The first batch is corrupt, and is skipped."""
    nodes, topic = drill.nodes, "rescued"
    with drill.downtime(is_crash=True) as node:
        directory = nodes.partition_dir(node, TOPIC_LOGS[0])
        (segment,) = segments(directory)
        damaged, following, *_ = batches(segment)
        values = segment.read_bytes()[following.start : batches(segment)[-1].end]
        erase(segment, damaged)
    nodes.create_topic(topic, [[node]])
    target = nodes.data_dir(node) / f"{topic}-0"
    nodes.until("the partition is created", (target / "partition.metadata").exists)
    nodes.wait_until_recovered()
    nodes.stop(node)
    for file in target.iterdir():
        if file.name != "partition.metadata":
            file.unlink()
    for file in (directory / "cut-off.1").iterdir():
        file.rename(target / file.name)
    nodes.start_in_order([node])
    saved = [value for value in list(drill.load.sent) if value.encode() in values]
    consume = ["console-consumer", *nodes.bootstrap(), "--topic", topic, "--partition", 0]
    consume += ["--max-messages", len(saved), "--offset"]
    done = nodes.run(*consume, damaged.offset)
    expect(done, (done.stdout, f"offset {damaged.offset}" in done.stderr), ("", True))
    expect("the saved records", nodes.run(*consume, following.offset).stdout.splitlines(), saved)
    nodes.admin("topics", "--delete", "--if-exists", "--topic", topic)
    nodes.until("the partition is deleted", lambda: not target.exists())
