//! The log directories of a single node and of a cluster.

use std::thread;

use serde_json::Value;

use super::{Unpacked, unpack_all};
use crate::node::process::{Node, eventually};
use crate::program::objects;
use crate::server_control::clusters::free_ports;

const NODE_IDS: [u16; 3] = [1, 2, 3];

#[test]
fn directories_open_whole_after_a_clean_stop() {
    unpack_all("clean").iter().for_each(open_node);
}

#[test]
fn directories_open_whole_after_a_kill() {
    unpack_all("killed").iter().for_each(open_node);
}

#[test]
fn a_cluster_keeps_its_replicas_transactions_credentials_and_acls() {
    unpack_all("cluster").iter().for_each(open_cluster);
}

#[test]
fn share_groups_keep_their_start_offsets_and_delivery_counts() {
    unpack_all("shares").iter().for_each(open_node);
}

#[test]
fn remote_segments_keep_their_records_and_aborted_transactions() {
    for copy in unpack_all("tier") {
        let store = copy.directory.path("store");
        let mut start = copy.directory.command("server start server.properties --override");
        start.arg(format!("klamm.remote.storage.url=file://{}", store.display()));
        check_node(&copy, Node::start_as(start));
        let mut command = copy.directory.command("tier verify --url");
        let sound = command.arg(format!("file://{}", store.display())).output().unwrap();
        assert!(sound.status.success(), "{}: {sound:?}", copy.release);
    }
}

fn open_node(copy: &Unpacked) {
    check_node(copy, copy.start_node());
}

fn check_node(copy: &Unpacked, node: Node) {
    expect_answers(copy, &copy.recorded.replace("SERVER", &node.address.to_string()));
    assert_eq!(node.stop().code(), Some(143));
    verify(copy, "server.properties");
}

fn open_cluster(copy: &Unpacked) {
    let port = free_ports();
    let voters = NODE_IDS.map(|id| format!("{id}@127.0.0.1:{}", port - id)).join(",");
    let commands = NODE_IDS.map(|id| {
        copy.directory.command(&format!(
            "server start {id}.properties --override controller.quorum.voters={voters} --override \
             listeners=PLAINTEXT://127.0.0.1:0,USERS://127.0.0.1:{},CONTROLLER://127.0.0.1:{}",
            port + id,
            port - id
        ))
    });
    // No node is ready before a majority runs.
    let starts = commands.map(|command| thread::spawn(move || Node::start_as(command)));
    let nodes = starts.map(thread::JoinHandle::join).map(Result::unwrap);
    let server = nodes[0].address.to_string();
    let lagging =
        format!("topics --bootstrap-server {server} --describe --under-replicated-partitions");
    eventually(|| {
        let ran = copy.directory.klamm(&lagging);
        (ran.code == Some(0) && ran.out.is_empty()).then_some(())
    });
    let recorded = copy.recorded.replace("SASL_ADDRESS", &format!("127.0.0.1:{}", port + 1));
    expect_answers(copy, &recorded.replace("SERVER", &server));
    drop(nodes);
    for id in NODE_IDS {
        verify(copy, &format!("{id}.properties"));
    }
}

/// Runs each recorded command, which must print the recorded objects in any order.
pub(super) fn expect_answers(copy: &Unpacked, recorded: &str) {
    let release = &copy.release;
    for block in recorded.split("$ klamm ").skip(1) {
        let (command, lines) = block.split_once('\n').unwrap();
        let mut found = copy.directory.klamm(&format!("{command} --output json")).objects();
        for expected in objects(lines) {
            let position = found.iter().position(|each| includes(each, &expected));
            let Some(position) = position else {
                panic!("{release}: {command}: no {expected} in {found:#?}");
            };
            found.remove(position);
        }
        assert!(found.is_empty(), "{release}: {command}: also {found:#?}");
    }
}

fn verify(copy: &Unpacked, config: &str) {
    let sound = copy.directory.klamm(&format!("log verify --config {config}"));
    assert_eq!(sound.code, Some(0), "{}: {sound:?}", copy.release);
}

/// Whether `value` has everything of `part`; objects may have gained fields since.
fn includes(value: &Value, part: &Value) -> bool {
    match (value, part) {
        (Value::Object(value), Value::Object(part)) => part
            .iter()
            .all(|(name, part)| value.get(name).is_some_and(|value| includes(value, part))),
        (Value::Array(value), Value::Array(part)) => {
            let mut pairs = value.iter().zip(part);
            value.len() == part.len() && pairs.all(|(value, part)| includes(value, part))
        }
        _ => value == part,
    }
}
