//! Tests that start whole nodes on simulated disks, with a network in memory and virtual time.

#![allow(clippy::unwrap_used, reason = "a failure here fails a test")]
#![allow(clippy::print_stdout, reason = "the test harness shows the output of a failed test")]

mod acls;
mod admission;
mod advertising;
mod clocks;
mod cluster;
mod control_runtime;
mod controllers;
mod cordoning;
mod delegation_tokens;
mod full_disk;
mod full_replicas;
mod growing;
mod later_versions;
mod lives;
mod lost_files;
mod metadata_location;
mod moves;
mod oauth;
mod proxy;
mod registration;
mod replicated;
mod restore;
mod scrubbing;
mod secured;
mod shares;
mod shutdown;
mod slow_directory;
mod tiering;
mod transactions;
mod unclean_recovery;

use broker::broker::Broker;
use broker::node::*;
use config::BrokerConfig;
use config::{Base, Sources};
use context::effective_config::TopicConfigs;
use context::environment::Environment;
use context::random::Random;
use context::testing::environment::{NOON_MS, StoppedClock, environment};
use context::testing::records;
use context::testing::requests::{client_options, config_request};
use controller::testing::{NODE, create, formatted_disk_with, topic};
use metadata::image::{NO_LEADER, ResourceKind};
use net::request_connection::{RequestConnection, RequestConnectionOptions};
use net::transport::Address;
use protocol::ErrorCode;
use protocol::generated::{
    ApiVersionsRequest, DeleteTopicsRequest, IncrementalAlterConfigsResponse,
};
use protocol::records::BatchTemplate;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use storage::disk::simulated::{Fault, Operation, SimulatedDisk};
use storage::disk::{Disk, DiskErrorKind};
use tokio::time::Instant;

/// By default, an idle controller writes two records per second. Replicating them would take most
/// of the time of a test that waits for minutes.
const FEW_IDLE_RECORDS: &str = "metadata.max.idle.interval.ms=10000";

/// Starts a node whose configuration has these keys on top.
async fn start(disk: &Arc<SimulatedDisk>, overrides: &[&str]) -> Result<Node, StartError> {
    // Another life, with other ids.
    let seed = 1 + disk.counters().directory_syncs;
    start_with(disk, overrides, Random::from_seed(seed)).await
}

/// The same with a random source, from which the broker's incarnation id is drawn too.
async fn start_with(
    disk: &Arc<SimulatedDisk>,
    overrides: &[&str],
    random: Random,
) -> Result<Node, StartError> {
    let environment = Environment { random, ..environment(disk, StoppedClock(NOON_MS)) };
    start_in(environment, overrides).await
}

async fn start_in(environment: Environment, overrides: &[&str]) -> Result<Node, StartError> {
    let overrides = [FEW_IDLE_RECORDS].iter().chain(overrides);
    let overrides: Vec<_> = overrides.map(|text| (*text).to_owned()).collect();
    let sources = Sources {
        base: Base::Standalone(Path::new("/data")),
        environment: &[],
        overrides: &overrides,
    };
    let (config, _) = BrokerConfig::load(&sources).unwrap();
    let directories =
        NodeDirectories::claim(&environment.disk, &config, &environment.random).await?;
    Node::start(environment, Arc::new(config), directories).await
}

fn broker(node: &Node) -> &Arc<Broker> {
    &node.broker.as_ref().expect("the node is a broker").broker
}

fn order(disk: &SimulatedDisk, operation: Operation, path_suffix: &str) {
    disk.order_fault(Fault::new(operation, path_suffix, DiskErrorKind::Failed));
}

/// A batch of one record.
fn batch(value: &[u8]) -> Vec<u8> {
    records::batch(BatchTemplate::new(0), &[value], NOON_MS)
}

async fn create_topic(node: &Node, name: &str, partition_count: i32) -> ErrorCode {
    create(&node.context.controller, topic(name, partition_count)).await
}

/// The leader of each partition, as soon as the node has read what was decided until now.
async fn leaders(node: &Node, name: &str) -> Vec<i32> {
    let end_offset = node.metadata_log.quorum().high_watermark().unwrap();
    let published = node.context.metadata.wait_until_applied(end_offset).await;
    let topic = published.image.topics().by_name(name).unwrap();
    topic.partitions.values().map(|partition| partition.leader).collect()
}

#[tokio::test(start_paused = true)]
async fn a_metadata_log_that_cannot_be_synced_ends_the_node_without_waiting_for_leave() {
    let disk = formatted_disk_with(&["/data"]).await;
    let mut node = start(&disk, &[]).await.unwrap();
    order(&disk, Operation::Sync, "__cluster_metadata-0/00000000000000000000.log");
    assert_ne!(create_topic(&node, "t", 1).await, ErrorCode::NONE);
    let failure = node.wait_for_failure().await.to_string();
    assert!(failure.contains("sync"), "{failure}");
    let start = Instant::now();
    node.stop().await;
    assert!(start.elapsed() < Duration::from_secs(10), "{:?}", start.elapsed());
}

#[tokio::test(start_paused = true)]
async fn a_node_whose_metadata_log_fails_while_it_takes_leave_stops_at_once() {
    let disk = formatted_disk_with(&["/data"]).await;
    let node = start(&disk, &[]).await.unwrap();
    order(&disk, Operation::Sync, "__cluster_metadata-0/00000000000000000000.log");
    let start = Instant::now();
    node.stop().await;
    assert!(start.elapsed() < Duration::from_secs(10), "{:?}", start.elapsed());
}

#[tokio::test(start_paused = true)]
async fn a_log_directory_that_fails_takes_its_partitions_along_and_no_others() {
    let disk = formatted_disk_with(&["/data", "/other"]).await;
    let mut node = start(&disk, &["log.dirs=/data,/other"]).await.unwrap();
    assert_eq!(create_topic(&node, "t", 4).await, ErrorCode::NONE);
    assert_eq!(leaders(&node, "t").await, [NODE; 4]);
    let other = &broker(&node).partitions.logs().directories()[1];
    assert_eq!(other.partition_count(), 2);
    order(&disk, Operation::SyncDirectory, "/other");
    assert_eq!(create_topic(&node, "u", 1).await, ErrorCode::NONE);
    assert_eq!(create_topic(&node, "v", 1).await, ErrorCode::NONE);
    let partitions = broker(&node).partitions.all();
    let leads = |path: &str| {
        let in_directory = partitions.iter().filter(|partition| {
            partition.log().directory().starts_with(path) && partition.is_leader()
        });
        in_directory.count()
    };
    assert_eq!((leads("/data"), leads("/other")), (4, 0));
    assert!(tokio::time::timeout(Duration::from_secs(60), node.wait_for_failure()).await.is_err());
    node.stop().await;
}

#[tokio::test(start_paused = true)]
async fn the_last_log_directory_for_partitions_ends_the_node_and_the_controller_is_told() {
    let disk = formatted_disk_with(&["/metadata", "/data"]).await;
    let keys = ["log.dirs=/data", "metadata.log.dir=/metadata"];
    let mut node = start(&disk, &keys).await.unwrap();
    assert_eq!(create_topic(&node, "t", 1).await, ErrorCode::NONE);
    order(&disk, Operation::SyncDirectory, "/data");
    create_topic(&node, "u", 1).await;
    let failure = node.wait_for_failure().await.to_string();
    assert!(failure.contains("all log directories are offline"), "{failure}");
    let no_leader = async {
        while leaders(&node, "t").await != [NO_LEADER] {
            tokio::time::advance(Duration::from_millis(100)).await;
        }
    };
    let told = tokio::time::timeout(Duration::from_secs(5), no_leader).await;
    assert!(told.is_ok(), "the controller was not told");
    node.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_listener_has_the_limit_that_is_said_of_it_and_the_others_do_not() {
    let disk = formatted_disk_with(&["/data"]).await;
    let own = "listener.name.plaintext.max.connections=1";
    let node = start(&disk, &[own]).await.unwrap();
    for listener in node.listeners() {
        let address = listener.address.into();
        let mut served = Vec::new();
        for _ in 0..2 {
            served.push(ask(&node, &address).await);
        }
        let counts = served.iter().map(|(is_served, _)| *is_served);
        let expected = [true, listener.is_controllers];
        assert_eq!(counts.collect::<Vec<_>>(), expected);
    }
    node.stop().await;
}

/// Sets a key of a broker, or of all under an empty name, and waits until that is in effect.
async fn set(node: &Node, broker: &str, key: &str, value: Option<&str>) {
    let request = config_request(ResourceKind::BROKER, broker, key, value);
    let answer = node.context.controller.ask(&request, 1).await.unwrap();
    let response: IncrementalAlterConfigsResponse<'_> = answer.decode().unwrap();
    assert_eq!(response.responses[0].error_code, ErrorCode::NONE);
    let end_offset = node.metadata_log.quorum().high_watermark().unwrap();
    node.context.metadata.wait_until_applied(end_offset).await;
}

/// The `max.message.bytes` of the logs of the node's partitions.
fn message_bytes_max(node: &Node) -> Vec<u32> {
    let partitions = broker(node).partitions.all();
    let logs = partitions.iter().map(|partition| partition.log().config());
    logs.map(|config| config.max_message_bytes).collect()
}

#[tokio::test(start_paused = true)]
async fn dynamic_values_hold_at_once_the_brokers_over_those_of_all() {
    let disk = formatted_disk_with(&["/data"]).await;
    let keys = ["message.max.bytes=1000"];
    let node = start(&disk, &keys).await.unwrap();
    assert_eq!(create_topic(&node, "t", 1).await, ErrorCode::NONE);
    assert_eq!(leaders(&node, "t").await, [NODE]);
    assert_eq!(message_bytes_max(&node), [1000]);
    let (name, own) = ("message.max.bytes", NODE.to_string());
    set(&node, "", name, Some("2000")).await;
    assert_eq!(message_bytes_max(&node), [2000]);
    set(&node, &own, name, Some("3000")).await;
    assert_eq!(message_bytes_max(&node), [3000]);
    set(&node, "", name, Some("4000")).await;
    assert_eq!(message_bytes_max(&node), [3000]);
    set(&node, &own, name, None).await;
    assert_eq!(message_bytes_max(&node), [4000]);
    set(&node, "", name, None).await;
    assert_eq!(message_bytes_max(&node), [1000]);
    let expiration_ms = || node.context.config.producer_expiration_ms();
    set(&node, "", "producer.id.expiration.ms", Some("5")).await;
    assert_eq!(expiration_ms(), 5);
    node.stop().await;
}

async fn connect(node: &Node, address: &Address) -> RequestConnection {
    let environment = &node.context.environment;
    let transport = environment.transport.as_ref();
    let connection =
        RequestConnection::open(transport, address, client_options(), &environment.timers).await;
    connection.unwrap()
}

/// Connects and asks something; returns whether there was an answer, and the connection.
async fn ask(node: &Node, address: &Address) -> (bool, RequestConnection) {
    let connection = connect(node, address).await;
    let request = ApiVersionsRequest::default();
    let answer = connection.send(0, &request, Duration::from_secs(1)).await;
    (answer.is_ok(), connection)
}

#[tokio::test(start_paused = true)]
async fn connections_are_taken_by_the_limits_of_the_moment() {
    let disk = formatted_disk_with(&["/data"]).await;
    let node = start(&disk, &[]).await.unwrap();
    set(&node, "", "max.connections.per.ip", Some("1")).await;
    let address = node.listeners()[0].address.into();
    let (is_served, _first) = ask(&node, &address).await;
    assert!(is_served);
    assert!(!ask(&node, &address).await.0);
    set(&node, "", "max.connections.per.ip", None).await;
    assert!(ask(&node, &address).await.0);
    node.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_host_may_have_a_limit_by_its_name_and_has_to_have_an_address() {
    let disk = formatted_disk_with(&["/data"]).await;
    let key = "max.connections.per.ip.overrides";
    let unknown = start(&disk, &[&format!("{key}=elsewhere:1")]).await;
    let error = unknown.unwrap_err().to_string();
    assert!(error.contains("resolve host elsewhere of"), "{error}");
    let node = start(&disk, &[&format!("{key}=node:1")]).await.unwrap();
    let address = node.listeners()[0].address.into();
    let (is_served, _first) = ask(&node, &address).await;
    assert!(is_served);
    let (is_served, _other) = ask(&node, &address).await;
    assert!(!is_served);
    set(&node, "", key, Some("node:2,elsewhere:1")).await;
    let (is_served, _other) = ask(&node, &address).await;
    assert!(is_served);
    node.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_listener_takes_connections_by_its_own_limit_of_the_moment() {
    let disk = formatted_disk_with(&["/data"]).await;
    let node = start(&disk, &[]).await.unwrap();
    let key = "listener.name.plaintext.max.connections";
    set(&node, "", key, Some("1")).await;
    let address = node.listeners()[0].address.into();
    let (is_served, _first) = ask(&node, &address).await;
    assert!(is_served);
    let (is_served, _other) = ask(&node, &address).await;
    assert!(!is_served);
    set(&node, "", key, None).await;
    let (is_served, _other) = ask(&node, &address).await;
    assert!(is_served);
    node.stop().await;
}

#[tokio::test(start_paused = true)]
async fn the_files_of_deleted_topics_stay_for_the_delay_of_the_moment() {
    let disk = formatted_disk_with(&["/data"]).await;
    let node = start(&disk, &[]).await.unwrap();
    assert_eq!(create_topic(&node, "t", 1).await, ErrorCode::NONE);
    assert_eq!(leaders(&node, "t").await, [NODE]);
    set(&node, "", "log.segment.delete.delay.ms", Some("0")).await;
    let request = DeleteTopicsRequest {
        topic_names: vec!["t".into()],
        timeout_ms: 1_000,
        ..DeleteTopicsRequest::default()
    };
    node.context.controller.ask(&request, 5).await.unwrap();
    node.context.environment.timers.sleep(Duration::from_secs(1)).await;
    let left = disk.list(Path::new("/data")).await.unwrap();
    assert!(!left.iter().any(|entry| entry.name.starts_with("t-0")));
    node.stop().await;
}
