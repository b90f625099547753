"""The procedures that repair or restore the metadata log."""

import shutil

from disks import batches, copy, corrupt, segments
from drill import INTACT, STALE, VICTIM
from machines import format_new_disks, rely_on, replace_failed_node, replace_machine
from nodes import IDS
from outages import UNCLEAN_ELECTION, elect_unclean
from waiting import expect


def metadata_backup(drill, reformatted=()):
    """recovery.md, "Restore the metadata". The backup has a stale replica in each ISR."""
    drill.outage(is_crash=True)
    restore(drill.nodes, STALE, "--from", drill.metadata_backup, reformatted=reformatted)
    drill.retention_ms = None
    drill.nodes.start_in_order(drill.order)
    drill.progress()
    # With a reused producer id, the records of a new producer would be rejected or dropped.
    drill.finish_load()
    drill.start_load()


def metadata_backup_of_other_voters(drill):
    """recovery.md, "Restore the metadata", from a backup that predates a node's replacement."""
    nodes = drill.nodes
    nodes.kill(VICTIM)
    replace_failed_node(nodes, VICTIM)
    nodes.wait_until_recovered()
    metadata_backup(drill, reformatted=[VICTIM])


def metadata_backup_without_a_broker(drill):
    """recovery.md, "Restore the metadata": the victim is replaced after an unclean election."""
    nodes = drill.nodes
    drill.outage(is_crash=True)
    restore(nodes, STALE, "--from", drill.metadata_backup)
    drill.retention_ms = None
    nodes.start_in_order(drill.order)
    elect_unclean(nodes)
    drill.progress()
    replace_failed_node(nodes, VICTIM)


def majority_lost(drill):
    """recovery.md, "When the disks of the majority are lost"."""
    nodes = drill.nodes
    drill.outage(is_crash=True)
    for node in (STALE, VICTIM):
        nodes.lose_disks(node)
    restore(nodes, VICTIM, "--from", nodes.metadata_log(INTACT))
    *first, last = drill.order
    nodes.start_in_order(first)
    nodes.settle()
    if last == INTACT:
        # replication.md: an empty replica is not elected while another broker can have records.
        done = nodes.run("leader-election", *nodes.bootstrap(), *UNCLEAN_ELECTION)
        expect(done, done.returncode, 1)
    nodes.start_in_order([last])
    elect_unclean(nodes)


def majority_replaced(drill):
    """replacement.md, "A controller without its log": two nodes have started with new disks."""
    nodes = drill.nodes
    drill.leave_behind()
    nodes.kill(VICTIM)
    nodes.until("there is no active controller", lambda: nodes.raft(INTACT, "current_leader") < 0)
    for node in (STALE, VICTIM):
        replace_machine(nodes, node)
        nodes.launch(node)
        if nodes.layouts[node].is_static:
            nodes.until(f"node {node} abstains", lambda node=node: nodes.abstains(node))
    nodes.stop(*IDS)
    restore(nodes, INTACT, reformatted=(STALE, VICTIM))
    nodes.start_in_order(drill.order)
    elect_unclean(nodes)


def only_controller_lost(drill):
    """recovery.md, "When the disks of the majority are lost", from the log of a broker."""
    nodes = drill.nodes
    (controller,) = nodes.layouts[VICTIM].controllers
    drill.leave_behind()
    end = nodes.raft(controller, "log_end_offset")
    nodes.until("the broker has the metadata", lambda: nodes.raft(VICTIM, "log_end_offset") >= end)
    nodes.kill(controller)
    nodes.lose_disks(controller)
    nodes.stop(VICTIM)
    restore(nodes, controller, "--from", nodes.metadata_log(VICTIM))
    nodes.start_in_order(drill.order)


def damaged_metadata_log(drill):
    """recovery.md, "A damaged metadata log", on a controller or on a broker-only node."""
    nodes = drill.nodes
    with drill.downtime() as node:
        segment = segments(nodes.metadata_log(node))[-1]
        batch = batches(segment)[-3]
        corrupt(segment, batch)
        error = nodes.refused_start(node)
        expect(error, f"offset {batch.offset}" in error, True)
        is_controller = node in nodes.layouts[node].controllers
        if is_controller:
            copy(nodes.metadata_log(nodes.active_controller()), nodes.metadata_log(node))
        else:
            shutil.rmtree(nodes.metadata_log(node))
    if is_controller:
        rely_on(drill, node)


def damaged_only_metadata_log(drill):
    """recovery.md, "A damaged metadata log": the only controller restores the readable part."""
    nodes = drill.nodes
    (controller,) = nodes.layouts[VICTIM].controllers
    end = nodes.raft(controller, "log_end_offset")
    drill.outage(is_crash=False)
    segment = segments(nodes.metadata_log(controller))[-1]
    corrupt(segment, next(batch for batch in batches(segment) if batch.offset == end))
    nodes.refused_start(controller)
    expect("the damaged offset", restore(nodes, controller)["damagedAtOffset"], end)
    drill.retention_ms = None
    nodes.start_in_order(drill.order)


def restore(nodes, controller, *options, reformatted=()):
    """Steps 2 to 4 of recovery.md, "Restore the metadata".

    The directory ids of the `reformatted` controllers are not in the restored voter set.
    """
    (restored,) = nodes.on_files(controller, "storage", "restore-metadata", *options)
    for node in nodes.layouts[controller].controllers:
        if node != controller:
            copy(nodes.metadata_log(controller), nodes.metadata_log(node))
        if not nodes.layouts[node].is_static and node in reformatted:
            (nodes.metadata_dir(node) / "meta.properties").unlink()
        format_new_disks(nodes, node)
    return restored
