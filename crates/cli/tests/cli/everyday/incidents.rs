//! Finding records, moving groups and watching their lag, as an operator does in an incident.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Stdio;

use client::{Cluster, Producer, Record};
use serde_json::json;

use super::Machine;
use crate::node::process::eventually;
use crate::server_control::clusters::free_ports;

/// Starts a cluster whose topic `orders` has the values `P-0` to `P-3` in each of three partitions.
/// The records of a partition are ten minutes apart, and the last is five minutes old.
fn with_orders(name: &str) -> Machine {
    let machine = Machine::start(name, "");
    machine.out("topics create orders -p 3");
    for partition in 0..3 {
        let lines = (0..4).map(|offset| {
            let timestamp = net::clock::wall_ms() - (35 - offset * 10) * 60_000;
            let (key, value) = (format!("K{offset}"), format!("{partition}-{offset}"));
            format!("{}\n", json!({"key": key, "value": value, "timestamp": timestamp}))
        });
        let produce = format!("produce orders --format json --partition {partition}");
        machine.pipe(String::from_iter(lines), &produce).succeeded();
    }
    machine
}

fn sorted(output: &str) -> String {
    let mut lines = Vec::from_iter(output.lines());
    lines.sort_unstable();
    lines.join(" ")
}

#[test]
fn records_are_selected_by_offset_period_key_and_pattern() {
    let machine = with_orders("incident-select");
    for (options, expected) in [
        ("--partition 2 --offset 1 --count 1", "2-1"),
        ("--partition 1 --since 30m --until 10m", "1-1 1-2"),
        ("--all --key K3", "0-3 1-3 2-3"),
        ("--all --grep ^2-[01]", "2-0 2-1"),
    ] {
        assert_eq!(sorted(&machine.out(&format!("consume orders {options}"))), expected);
    }
    machine.refuses("", "consume orders --offset 1", "--partition");
    machine.refuses("", "consume orders --from-beginning", "--all");
}

#[test]
fn a_seek_to_an_offset_moves_one_partition_and_can_be_undone() {
    let machine = with_orders("incident-seek");
    machine.out("consume orders -g billing --all");
    machine.refuses("", "groups seek billing --to 1", "--partition");
    machine.refuses("", "groups seek billing --partition 2 --to 5", "end");
    machine.stage.directory.write("offsets.csv", "orders,0,1\r\norders,x,1\r\n");
    machine.refuses("", "groups seek billing --from-file offsets.csv", "line 2");

    machine.out("groups seek billing --topic orders --partition 2 --to 1");
    let skipped = machine.run("groups seek billing --topic orders --partition 2 --to +1");
    assert_eq!(machine.run("groups list --output json").objects()[0]["lag"], 2);
    let printed = skipped.out + &skipped.errors;
    let undo = printed.lines().find_map(|line| Some(line.split_once("klamm ")?.1)).unwrap();
    machine.out(&undo.replace('\'', ""));
    assert_eq!(machine.out("consume orders -g billing --all"), "2-1\n2-2\n2-3\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn reading_all_records_waits_for_an_open_transaction() {
    let machine = Machine::start("incident-transaction", "");
    machine.out("topics create orders -p 1");
    let cluster = Cluster::builder(&machine.address).build().unwrap();
    let producer = Producer::builder(&cluster).transactional_id("checkout").build().unwrap();
    producer.init_transactions().await.unwrap();
    producer.begin_transaction().unwrap();
    producer.send_and_wait(Record::new("orders", "aborted")).await.unwrap();
    machine.pipe("later\n", "produce orders").succeeded();

    let mut command = machine.command("consume orders --all");
    let mut consumer = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    // The command announces its wait. If it does not wait, this reads the end of the pipe.
    let _ = consumer.stderr.as_mut().unwrap().read(&mut [0]).unwrap();
    producer.abort_transaction().await.unwrap();
    assert_eq!(consumer.wait_with_output().unwrap().stdout, b"later\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_step_forward_skips_a_record_and_not_a_transaction_marker() {
    let machine = Machine::start("incident-marker", "");
    machine.out("topics create orders -p 1");
    let cluster = Cluster::builder(&machine.address).build().unwrap();
    let producer = Producer::builder(&cluster).transactional_id("checkout").build().unwrap();
    producer.init_transactions().await.unwrap();
    for value in ["first", "poison", "last"] {
        producer.begin_transaction().unwrap();
        producer.send_and_wait(Record::new("orders", value)).await.unwrap();
        producer.commit_transaction().await.unwrap();
    }
    machine.out("consume orders -g billing --all");
    machine.out("groups seek billing --to 1");
    machine.out("groups seek billing --to +1");
    assert_eq!(machine.out("consume orders -g billing --all"), "last\n");
}

#[test]
fn brokers_export_the_lag_of_groups_and_the_space_of_disks() {
    let address = format!("127.0.0.1:{}", free_ports());
    let machine = with_orders("incident-metrics");
    machine.out("cluster stop");
    let (directory, file) = (&machine.stage.directory, "klamm-cluster/node-1/server.properties");
    directory.write(file, &format!("{}\nklamm.metrics.listener={address}\n", directory.read(file)));
    machine.out("cluster start");
    machine.out("consume orders -g billing --all");
    machine.out("groups seek billing --partition 2 --to 1");
    let value = |name: &str| {
        let (mut stream, mut text) = (TcpStream::connect(&address).unwrap(), String::new());
        stream.write_all(b"GET /metrics HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n").unwrap();
        stream.read_to_string(&mut text).unwrap();
        let line = text.lines().find(|line| line.starts_with(name))?;
        line.rsplit(' ').next()?.parse::<f64>().ok()
    };
    let lag = r#"klamm_group_lag_records{group="billing",topic="orders"}"#;
    eventually(|| value(lag).filter(|records| *records == 3.0));
    assert!(value("klamm_group_lag_seconds{").is_some_and(|seconds| seconds >= 300.0));
    assert!(value("klamm_log_directory_free_bytes{").is_some_and(|bytes| bytes > 0.0));
}

#[test]
fn a_retention_that_deletes_records_now_needs_a_confirmation() {
    let machine = with_orders("incident-retention");
    machine.refuses("", "topics set orders retention.ms=7", "for days, write 7d");
    machine.refuses("", "topics set orders retention.ms=20m", "6 records");
    machine.out("topics set orders retention.ms=1h retention.bytes=10Gi");
    machine.out("topics set orders cleanup.policy=compact");
    machine.out("topics set orders retention.ms=20m");
    machine.refuses("", "topics set orders cleanup.policy=delete", "6 records");
    machine.out("topics set orders cleanup.policy=delete --yes");
}
