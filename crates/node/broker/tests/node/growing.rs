//! A node that gets two others beside it. Its machine can be taken away for good then.

use super::cluster::{CONTROLLER, Machines, SECOND, address, create_replicated};
use super::replicated::{append, replica};
use super::*;
use context::testing::environment::directory_id;
use context::testing::requests::{commit_request, reassignment_request};
use controller::testing::{CLUSTER, formatted_node, pass};
use metadata::features::{KRAFT_VERSION, MetadataVersion};
use metadata::image::{ConfigResource, PartitionRegistration};
use metadata::topic_names::CONSUMER_OFFSETS;
use protocol::Uuid;
use protocol::generated::add_raft_voter_request::Listener;
use protocol::generated::create_topics_request::CreatableTopic;
use protocol::generated::metadata_request::MetadataRequestTopic;
use protocol::generated::offset_fetch_request::OffsetFetchRequestTopic;
use protocol::generated::update_features_request::FeatureUpdateKey;
use protocol::generated::{
    AddRaftVoterRequest, CreateTopicsRequest, FindCoordinatorRequest, MetadataRequest,
    OffsetFetchRequest, UpdateFeaturesRequest,
};
use protocol::ids::Offset;
use quorum::InitialVoters;
use raft::Endpoint;
use replica::Acks;
use std::path::PathBuf;

const KEYS: &str = "process.roles=broker,controller\n\
                    listeners=PLAINTEXT://{address}:1,CONTROLLER://{address}:2\n\
                    controller.quorum.bootstrap.servers=10.0.0.1:2,10.0.0.2:2,10.0.0.3:2\n\
                    offsets.topic.num.partitions=1\noffsets.topic.replication.factor=1\n";
const RETENTION: &str = "retention.ms";

fn directory(id: i32) -> Uuid {
    directory_id(usize::try_from(id).unwrap())
}

async fn formatted(id: i32, voters: InitialVoters) -> Arc<SimulatedDisk> {
    let log_dirs = vec![(PathBuf::from("/data"), directory(id))];
    formatted_node(id, true, MetadataVersion::LATEST, voters, log_dirs).await
}

/// Tries something until it is done.
async fn until_done(what: &str, mut try_once: impl AsyncFnMut() -> ErrorCode) {
    let mut last = ErrorCode::NONE;
    for _ in 0..600 {
        last = try_once().await;
        if last == ErrorCode::NONE {
            return;
        }
        pass(Duration::from_millis(100)).await;
    }
    panic!("{what}: {last:?}");
}

fn partition(node: &Node, topic: &str) -> Arc<PartitionRegistration> {
    let published = node.context.metadata.current();
    Arc::clone(&published.image.topics().by_name(topic).unwrap().partitions[&0])
}

/// The broker that coordinates the group.
async fn find_coordinator(client: &RequestConnection) -> i32 {
    let mut found = -1;
    until_done("find the coordinator", async || {
        let request = FindCoordinatorRequest { key: "g".into(), ..Default::default() };
        let answer = client.send(3, &request, 60 * SECOND).await.unwrap();
        let response = answer.decode().unwrap();
        found = response.node_id;
        response.error_code
    })
    .await;
    found
}

async fn commit_offset(client: &RequestConnection, offset: i64) {
    until_done("commit the offset", async || {
        let request = commit_request(offset);
        let answer = client.send(8, &request, 60 * SECOND).await.unwrap();
        answer.decode().unwrap().topics[0].partitions[0].error_code
    })
    .await;
}

async fn committed_offset(client: &RequestConnection) -> i64 {
    let mut committed = -1;
    until_done("fetch the offset", async || {
        let topic = OffsetFetchRequestTopic { name: "t".into(), partition_indexes: vec![0] };
        let request = OffsetFetchRequest {
            group_id: "g".into(),
            topics: Some(vec![topic]),
            ..Default::default()
        };
        let answer = client.send(7, &request, 60 * SECOND).await.unwrap();
        let response = answer.decode().unwrap();
        committed = response.topics.first().map_or(-1, |it| it.partitions[0].committed_offset);
        response.error_code
    })
    .await;
    committed
}

/// Has all three brokers copy the only partition of a topic.
async fn spread(client: &RequestConnection, node: &Node, topic: &'static str) {
    let request = reassignment_request(topic, &[1, 2, 3]);
    let answer = client.send(0, &request, 60 * SECOND).await.unwrap();
    let error = answer.decode().unwrap().responses[0].partitions[0].error_code;
    assert_eq!(error, ErrorCode::NONE);
    until_done("copy everything", async || match partition(node, topic).isr.len() {
        3 => ErrorCode::NONE,
        _ => ErrorCode::NOT_ENOUGH_REPLICAS,
    })
    .await;
}

async fn raise_kraft_version(client: &RequestConnection) {
    let update = FeatureUpdateKey {
        feature: KRAFT_VERSION.into(),
        max_version_level: 1,
        upgrade_type: 1,
        ..Default::default()
    };
    let request = UpdateFeaturesRequest { feature_updates: vec![update], ..Default::default() };
    let answer = client.send(2, &request, 60 * SECOND).await.unwrap();
    let response = answer.decode().unwrap();
    assert_eq!(response.error_code, ErrorCode::NONE, "{:?}", response.error_message);
}

async fn add_controller(client: &RequestConnection, id: i32) {
    until_done("add the controller", async || {
        let listener =
            Listener { name: "CONTROLLER".into(), host: address(id).to_string().into(), port: 2 };
        let request = AddRaftVoterRequest {
            cluster_id: Some(CLUSTER.into()),
            timeout_ms: 1000,
            voter_id: id,
            voter_directory_id: directory(id),
            listeners: vec![listener],
            ..Default::default()
        };
        let answer = client.send(0, &request, 60 * SECOND).await.unwrap();
        answer.decode().unwrap().error_code
    })
    .await;
}

/// Has a node grow, takes its machine away, and looks for everything that it had.
async fn outlive_the_first(voters: InitialVoters, first_keys: &str) {
    let is_static = voters == InitialVoters::Static;
    let mut machines = Machines::new(3).await;
    machines.insert_disk(1, formatted(1, voters).await);
    for id in [2, 3] {
        machines.insert_disk(id, formatted(id, InitialVoters::Static).await);
    }
    let first = machines.start(1, &format!("{KEYS}{first_keys}")).await.unwrap();
    let client = machines.connect(1).await;
    assert_eq!(create_replicated(&client, "t", 1, 1).await, ErrorCode::NONE);
    for (offset, value) in [(0, "a"), (1, "b")] {
        assert_eq!(append(&first, value, Acks::All).await, Ok(Offset(offset)));
    }
    let resource = ConfigResource::topic("t");
    let request = config_request(resource.kind, "t", RETENTION, Some("123456789"));
    let answer = client.send(1, &request, 60 * SECOND).await.unwrap();
    assert_eq!(answer.decode().unwrap().responses[0].error_code, ErrorCode::NONE);
    assert_eq!(find_coordinator(&client).await, 1);
    commit_offset(&client, 1).await;
    if is_static {
        raise_kraft_version(&client).await;
    }
    let second = machines.start(2, KEYS).await.unwrap();
    let third = machines.start(3, KEYS).await.unwrap();
    for topic in ["t", CONSUMER_OFFSETS] {
        spread(&client, &first, topic).await;
    }
    for id in [2, 3] {
        add_controller(&client, id).await;
    }
    for other in [2, 3] {
        machines.network.hold(address(1), address(other));
        machines.network.hold(address(other), address(1));
    }
    let client = machines.connect(2).await;
    until_done("create a topic", async || create_replicated(&client, "new", 1, 1).await).await;
    until_done("elect another leader", async || match partition(&second, "t").leader {
        2 | 3 => ErrorCode::NONE,
        _ => ErrorCode::LEADER_NOT_AVAILABLE,
    })
    .await;
    let leader = if partition(&second, "t").leader == 2 { &second } else { &third };
    until_done("lead", async || match replica(leader).is_some_and(|it| it.is_leader()) {
        true => ErrorCode::NONE,
        false => ErrorCode::LEADER_NOT_AVAILABLE,
    })
    .await;
    assert_eq!(append(leader, "c", Acks::All).await, Ok(Offset(2)));
    let image = &second.context.metadata.current().image;
    assert_eq!(image.configs().value(&resource, RETENTION), Some("123456789"));
    let coordinator = machines.connect(find_coordinator(&client).await).await;
    assert_eq!(committed_offset(&coordinator).await, 1);
    for node in [second, third] {
        node.stop().await;
    }
}

#[tokio::test(start_paused = true)]
async fn everything_outlives_the_first_of_three_machines() {
    let endpoint =
        Endpoint { name: "CONTROLLER".to_owned(), host: address(1).to_string(), port: 2 };
    outlive_the_first(InitialVoters::Standalone { endpoints: vec![endpoint] }, "").await;
}

#[tokio::test(start_paused = true)]
async fn everything_outlives_the_first_machine_of_a_cluster_that_had_configured_voters() {
    outlive_the_first(InitialVoters::Static, "controller.quorum.voters=1@10.0.0.1:2\n").await;
}

#[tokio::test(start_paused = true)]
async fn a_node_with_both_roles_does_not_join_another_cluster_and_says_so() {
    let mut machines = Machines::new(2).await;
    let endpoint =
        Endpoint { name: "CONTROLLER".to_owned(), host: address(1).to_string(), port: 2 };
    let alone = InitialVoters::Standalone { endpoints: vec![endpoint] };
    machines.insert_disk(1, formatted(1, alone).await);
    machines.insert_disk(2, formatted(2, InitialVoters::Static).await);
    let first = machines.start(1, KEYS).await.unwrap();
    machines.assert_stranger_is_refused(2, KEYS).await;
    first.stop().await;
}

fn minimum(node: &Node, topic: &str) -> Option<String> {
    let image = &node.context.metadata.current().image;
    image.configs().value(&ConfigResource::topic(topic), "min.insync.replicas").map(str::to_owned)
}

#[tokio::test(start_paused = true)]
async fn a_request_to_a_new_cluster_waits_for_the_third_broker() {
    let machines = Machines::new(3).await;
    let further_controller = "controller.quorum.bootstrap.servers=10.0.0.100:1,10.0.0.101:1";
    let _controller = machines.start(CONTROLLER, further_controller).await.unwrap();
    let first = machines.start(1, "").await.unwrap();
    let client = machines.connect(1).await;
    let impatient = create_replicated(&client, "t", 1, -1).await;
    assert_eq!(impatient, ErrorCode::THROTTLING_QUOTA_EXCEEDED);
    let name = Some("automatic".into());
    let topics = Some(vec![MetadataRequestTopic { name, ..Default::default() }]);
    let request = MetadataRequest { topics, allow_auto_topic_creation: true, ..Default::default() };
    for expected in [ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, ErrorCode::LEADER_NOT_AVAILABLE] {
        let response = client.send(12, &request, SECOND).await.unwrap();
        assert_eq!(response.decode().unwrap().topics[0].error_code, expected);
        pass(SECOND).await;
    }

    let topics = vec![CreatableTopic { replication_factor: -1, ..topic("t", 1) }, topic("own", 1)];
    let request = CreateTopicsRequest { topics, timeout_ms: 60_000, validate_only: false };
    let others = async {
        pass(3 * SECOND).await;
        // The waiting request does not delay the requests of other clients.
        let other = machines.connect(1).await;
        assert_eq!(create_replicated(&other, "other", 1, 1).await, ErrorCode::NONE);
        (machines.start(2, "").await.unwrap(), machines.start(3, "").await.unwrap())
    };
    let (answer, _others) = tokio::join!(client.send(7, &request, 60 * SECOND), others);
    let answer = answer.unwrap();
    let results = answer.decode().unwrap().topics;
    let results = results.iter().map(|it| (&*it.name, it.error_code, it.replication_factor));
    assert_eq!(Vec::from_iter(results), [("own", ErrorCode::NONE, 1), ("t", ErrorCode::NONE, 3)]);
    assert_eq!(minimum(&first, "t").as_deref(), Some("2"));
}

#[tokio::test(start_paused = true)]
async fn committed_offsets_get_three_copies_although_the_controller_restarts() {
    const KEYS: &str = "offsets.topic.num.partitions=1";
    let machines = Machines::new(3).await;
    let controller = machines.start(CONTROLLER, "").await.unwrap();
    let first = machines.start(1, KEYS).await.unwrap();
    let client = machines.connect(1).await;
    assert_eq!(create_replicated(&client, "t", 1, -1).await, ErrorCode::NONE);
    assert_eq!(find_coordinator(&client).await, 1);
    commit_offset(&client, 7).await;
    controller.stop().await;
    pass(SECOND).await;
    let _controller = machines.start(CONTROLLER, "").await.unwrap();
    let second = machines.start(2, KEYS).await.unwrap();
    pass(5 * SECOND).await;
    assert_eq!(partition(&second, CONSUMER_OFFSETS).replicas, [1]);
    let _third = machines.start(3, KEYS).await.unwrap();
    until_done("raise the minimum", async || match minimum(&second, CONSUMER_OFFSETS) {
        Some(_) => ErrorCode::NONE,
        None => ErrorCode::NOT_ENOUGH_REPLICAS,
    })
    .await;
    assert_eq!(partition(&second, CONSUMER_OFFSETS).isr.len(), 3);
    assert_eq!(partition(&second, "t").replicas, [1]);
    first.stop().await;
    let coordinator = find_coordinator(&machines.connect(2).await).await;
    assert_eq!(committed_offset(&machines.connect(coordinator).await).await, 7);
}
