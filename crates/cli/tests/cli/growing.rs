//! A node without a configuration file becomes three brokers, with its data.

use std::fs;
use std::time::{Duration, Instant};

use crate::cluster::{start_broker, start_node, tool};
use crate::node::process::Node;
use crate::program::TestDirectory;

const PARTITION_COUNT: usize = 3;

/// The batches of a partition in the data directory of a node.
fn records(directory: &TestDirectory, data: &str, partition: usize) -> Vec<u8> {
    let segment = format!("{data}/t-{partition}/00000000000000000000.log");
    let bytes = fs::read(directory.path(&segment)).unwrap();
    // Space that was reserved.
    let end = bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
    bytes[..end].to_vec()
}

#[test]
fn one_node_becomes_three_with_its_records_and_offsets() {
    let directory = TestDirectory::new("growing", "unused");
    let alone = Node::start(&directory, &[]);
    tool(
        &directory,
        &alone,
        "topics",
        &format!("--create --topic t --partitions {PARTITION_COUNT}"),
    );
    let produce = "--topic t --num-records 300 --payload-monotonic --throughput -1";
    tool(&directory, &alone, "producer-perf-test", produce);
    let transact = format!("{produce} --transactional-id teller");
    tool(&directory, &alone, "producer-perf-test", &transact);
    let consume = "--topic t --group g --from-beginning --max-messages 100";
    tool(&directory, &alone, "console-consumer", consume);
    let offsets = tool(&directory, &alone, "consumer-groups", "--describe --group g");
    assert_eq!(alone.stop().code(), Some(143));

    let listeners = "listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0";
    directory.write(
        "1.properties",
        &format!(
            "process.roles=broker,controller\nnode.id=1\nlog.dirs=klamm-data\n\
             {listeners}\ncontroller.listener.names=CONTROLLER\n\
             controller.quorum.bootstrap.servers=127.0.0.1:1\n"
        ),
    );
    let first = start_node(&directory, "1.properties");
    let others = [2, 3].map(|id| start_broker(&directory, &first, id, ""));
    // The internal topics grow by themselves, and health has the command for the other topic.
    let health = format!("cluster health --bootstrap-server {}", first.address);
    let command = "--replication-factor 3 --topic t --wait";
    let deadline = Instant::now() + Duration::from_secs(60);
    loop {
        let health = directory.klamm(&health).out;
        if health.contains(command) && !health.contains("being reassigned") {
            break;
        }
        assert!(Instant::now() < deadline, "{health}");
    }
    tool(&directory, &first, "reassign-partitions", command);
    tool(&directory, &first, "configs", "--alter --topic t --add-config min.insync.replicas=2");
    tool(&directory, &first, "topics", "--create --topic later");
    tool(&directory, &first, "producer-perf-test", &transact.replace("--topic t", "--topic later"));
    let topics = tool(&directory, &others[0], "topics", "--describe");
    let mut headings = topics.lines().filter(|line| line.starts_with("Topic: "));
    assert!(headings.all(|line| line.contains("min.insync.replicas=2")), "{topics}");
    let partitions = topics.lines().filter(|line| line.contains("Partition: "));
    for partition in partitions {
        let isr = partition.split("Isr: ").nth(1).unwrap().split_whitespace().next().unwrap();
        assert_eq!(isr.split(',').count(), 3, "{partition}");
    }
    let elect = "--election-type preferred --all-topic-partitions";
    tool(&directory, &first, "leader-election", elect);
    assert_eq!(tool(&directory, &others[1], "consumer-groups", "--describe --group g"), offsets);
    for node in others.into_iter().chain([first]) {
        assert_eq!(node.stop().code(), Some(143));
    }
    let mut size = 0;
    for partition in 0..PARTITION_COUNT {
        let [first, second, third] =
            ["klamm-data", "data-2", "data-3"].map(|data| records(&directory, data, partition));
        assert!(first == second && second == third, "t-{partition} differs");
        size += first.len();
    }
    assert!(size > 300);
}
