"""The procedures after a power cut or a restored volume, which depend on leader elections."""

import json
import os
import shutil

from disks import copy, segments
from drill import INTACT, OFFSETS_LOGS, TOPIC_LOGS, VICTIM, compare, without_offsets
from load import PARTITIONS, TOPIC
from machines import replace_failed_node
from nodes import IDS, REQUEST_SECONDS
from waiting import expect

UNCLEAN_ELECTION = ["--election-type", "unclean", "--all-topic-partitions"]


def power_cut(drill):
    """recovery.md, "After a power cut". The victim loses the unflushed half of each log."""
    with drill.downtime(is_crash=True) as node:
        for log in TOPIC_LOGS + OFFSETS_LOGS:
            segment = segments(drill.nodes.partition_dir(node, log))[-1]
            os.truncate(segment, segment.stat().st_size // 2)


def power_cut_without_a_broker(drill):
    """recovery.md, "After a power cut": the victim is replaced only after an unclean election."""
    nodes = drill.nodes
    drill.outage(is_crash=True)
    nodes.start_in_order(drill.order)
    elect_unclean(nodes)
    drill.progress()
    replace_failed_node(nodes, VICTIM)
    # After an unclean election, the stale node also saves a tail that was never acknowledged.
    wait_for_full_isr(nodes)
    delete_saved_records(nodes)


def restored_volume(drill):
    """durability.md, "Elections after an outage": a data volume returns from a snapshot."""
    volume = drill.nodes.data_dir(drill.victim)
    snapshot = drill.backup(volume)
    with drill.downtime(is_crash=True):
        copy(snapshot, volume)


def restored_volume_with_full_isr(drill):
    """The same when all three nodes crash at once."""
    volume = drill.nodes.data_dir(VICTIM)
    snapshot = drill.backup(volume)
    drill.advance()
    drill.nodes.kill(*IDS)
    copy(snapshot, volume)
    drill.nodes.start_in_order(drill.order)


def restored_volume_after_shutdown(drill):
    """The same after a clean shutdown, with a snapshot that has a clean shutdown marker."""
    nodes, volume = drill.nodes, drill.nodes.data_dir(drill.victim)
    nodes.stop(drill.victim)
    snapshot = drill.backup(volume)
    nodes.start_in_order([drill.victim])
    nodes.wait_until_recovered()
    with drill.downtime():
        copy(snapshot, volume)


def replay(drill):
    """durability.md, "Truncated records": the only intact replica misses an unclean election."""
    nodes = drill.nodes
    snapshot = drill.backup(nodes.data_dir(VICTIM))
    drill.leave_behind()
    # The election truncates acknowledged records, which is fatal for an idempotent producer.
    drill.finish_load()
    nodes.stop(INTACT)
    nodes.kill(VICTIM)
    copy(snapshot, nodes.data_dir(VICTIM))
    nodes.start_in_order(drill.order)
    elect_unclean(nodes)
    drill.start_load()
    acknowledged, stored = set(drill.records), set(drill.read())
    drill.records, lost = sorted(acknowledged & stored), sorted(acknowledged - stored)
    expect("the partitions that have lost records", {it.partition for it in lost}, set(PARTITIONS))
    # The latest commits are lost too, and are not replayed.
    drill.commits.clear()
    drill.idle_groups.popitem()
    nodes.start_in_order([INTACT])
    wait_for_full_isr(nodes)
    nodes.until("health reports the saved records", lambda: has_finding(nodes, "truncated-records"))
    for log in TOPIC_LOGS:
        saved = nodes.partition_dir(INTACT, log).glob("truncated-committed.*")
        options = [word for directory in saved for word in ("--directory", directory)]
        nodes.tool("log", "replay", *options, *nodes.bootstrap(), "--execute")
    values = {each.value for each in lost}
    replayed = [each for each in drill.read() if each.value in values]
    compare("the replayed records", without_offsets(replayed), without_offsets(lost))
    drill.records += replayed
    delete_saved_records(nodes)


def wait_for_full_isr(nodes):
    for topic in (TOPIC, "__consumer_offsets"):
        nodes.wait_for_isr(topic, IDS)


def delete_saved_records(nodes):
    for node in IDS:
        for directory in list(nodes.data_dir(node).glob("*/truncated-committed.*")):
            shutil.rmtree(directory)


def elect_unclean(nodes):
    wait_for_fencing(nodes)
    nodes.admin("leader-election", *UNCLEAN_ELECTION)


def wait_for_fencing(nodes):
    def are_others_fenced(admin):
        return set(admin.list_topics(timeout=REQUEST_SECONDS).brokers) == set(nodes.running())

    nodes.until_admin("only the running brokers are unfenced", are_others_fenced)


def has_finding(nodes, check):
    done = nodes.run("cluster", "health", *nodes.bootstrap(), "--output", "json")
    return any(each["check"] == check for each in json.loads(done.stdout).get("findings", ()))
