"""The procedures of replacement.md for a node or a disk, while a majority keeps its log."""

import shutil

from deployment import MOVED, host
from disks import copy, empty
from drill import INTACT
from node import CLUSTER_ID
from nodes import IDS
from waiting import Failure, NotYet, expect

NEW_NODE = 4


def same_id(drill):
    """replacement.md, "With the same id"."""
    nodes = drill.nodes
    (cluster,) = nodes.admin("cluster cluster-id")
    expect("the cluster id", cluster["clusterId"], CLUSTER_ID)
    with drill.downtime(is_crash=True, loses_vote=True) as node:
        lost_id = nodes.directory_id(node)
        replace_machine(nodes, node)
    restore_vote(nodes, node, lost_id)
    rely_on(drill, node)


def another_id(drill):
    """replacement.md, "With another id", for a node that is still running."""
    nodes, old = drill.nodes, drill.victim
    nodes.add_machine(NEW_NODE, nodes.layouts[old]._replace(controllers=(*IDS, NEW_NODE)))
    nodes.format(NEW_NODE, "--no-initial-controllers")
    nodes.start_in_order([NEW_NODE])
    add_controller(nodes, NEW_NODE)
    remove_controller(nodes, old, nodes.directory_id(old))
    nodes.admin("reassign-partitions", "--drain-broker", old, "--throttle", 50000000, "--wait")
    if old in nodes.running():
        nodes.stop(old)
    nodes.admin("cluster unregister", "--id", old)
    nodes.change_layout(nodes.running(), controllers=nodes.running())
    rolling_restart(drill)


def another_id_after_failure(drill):
    """replacement.md, "With another id", for a node that has failed permanently."""
    drill.nodes.kill(drill.victim)
    drill.advance()
    another_id(drill)


def other_addresses(drill):
    """replacement.md, "With other addresses": all nodes that are stopped move."""
    nodes = drill.nodes
    drill.finish_load()
    drill.start_load(*(f"{host(it + MOVED)}:{nodes.port(it, 'PLAINTEXT')}" for it in drill.order))
    with drill.downtime():
        nodes.HOSTS |= {node: host(node + MOVED) for node in drill.order}
    rely_on(drill, drill.victim)


def data_disk(drill):
    """replacement.md, "Replace a disk"."""
    with drill.downtime() as node:
        empty(drill.nodes.data_dir(node))
        format_new_disks(drill.nodes, node)


def metadata_disk(drill):
    """replacement.md, "Replace a disk", for the disk of the metadata log."""
    nodes = drill.nodes
    with drill.downtime(is_crash=True) as node:
        empty(nodes.metadata_dir(node))
        try:
            format_new_disks(nodes, node)
        except NotYet as rejection:
            expect(rejection, "from the active controller" in str(rejection), True)
        else:
            raise Failure("an empty metadata disk was formatted beside partitions")
        copy(nodes.metadata_log(nodes.active_controller()), nodes.metadata_log(node))
        format_new_disks(nodes, node)
    rely_on(drill, node)


def moved_metadata_log(drill):
    """replacement.md, "Move the metadata log", out of a directory of `log.dirs`."""
    nodes = drill.nodes
    with drill.downtime() as node:
        old_log, old_id = nodes.metadata_log(node), nodes.directory_id(node)
        nodes.change_layout([node], metadata_dir="new-metadata")
        format_new_disks(nodes, node)
        shutil.rmtree(old_log)
    restore_vote(nodes, node, old_id)
    rely_on(drill, node)


def moved_metadata_directory(drill):
    """replacement.md, "Move the metadata log", with a directory of its own."""
    nodes = drill.nodes
    with drill.downtime() as node:
        old_directory = nodes.metadata_dir(node)
        nodes.change_layout([node], metadata_dir="new-metadata")
        old_directory.rename(nodes.metadata_dir(node))
    rely_on(drill, node)


def more_static_voters(drill):
    """replacement.md, "A controller without its log": `controller.quorum.voters` grows to three."""
    nodes = drill.nodes
    drill.outage(is_crash=True)
    nodes.change_layout(IDS, controllers=IDS)
    for node in set(IDS) - {INTACT}:
        copy(nodes.metadata_log(INTACT), nodes.metadata_log(node))
    nodes.start_in_order(drill.order)
    rely_on(drill, drill.victim)


def rolling_restart(drill):
    for node in drill.nodes.running():
        restart(drill, node)


def rely_on(drill, node):
    """Restarts another node, so that the quorum and the minimum ISR need `node`."""
    active = drill.nodes.active_controller()
    others = [each for each in drill.nodes.running() if each != node]
    restart(drill, active if active in others else others[0])


def restart(drill, node):
    drill.nodes.wait_until_recovered()
    drill.nodes.stop(node)
    drill.progress()
    drill.nodes.settle()
    drill.nodes.start_in_order([node])


def replace_failed_node(nodes, node):
    lost_id = nodes.directory_id(node)
    replace_machine(nodes, node)
    nodes.start_in_order([node])
    restore_vote(nodes, node, lost_id)


def replace_machine(nodes, node):
    nodes.lose_disks(node)
    nodes.format(node, *([] if nodes.layouts[node].is_static else ["--no-initial-controllers"]))


def format_new_disks(nodes, node):
    nodes.format(node, "--ignore-formatted", "--no-initial-controllers")


def restore_vote(nodes, node, lost_id):
    if not nodes.layouts[node].is_static:
        remove_controller(nodes, node, lost_id)
        add_controller(nodes, node)


def add_controller(nodes, node):
    command = ["--command-config", nodes.config_file(node), "add-controller"]
    change_voters(nodes, command, lambda voters: nodes.directory_id(node) in voters)


def remove_controller(nodes, node, directory_id):
    voter = ["--controller-id", node, "--controller-directory-id", directory_id]
    change_voters(nodes, ["remove-controller", *voter], lambda voters: directory_id not in voters)


def change_voters(nodes, command, is_done):
    """A request that has timed out may have been applied, and then its retry is rejected."""

    def attempt():
        (quorum,) = nodes.admin("metadata-quorum", "describe", "--status")
        if not is_done([voter["directoryId"] for voter in quorum["currentVoters"]]):
            nodes.tool("metadata-quorum", *nodes.bootstrap(), *command)
        return True

    nodes.until("the voter set has changed", attempt)
