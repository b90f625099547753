//! Quorums of several controllers: who is named as active, who may vote, and who says that it does
//! not.

use super::cluster::{CONTROLLER, Machines, SECOND, address, create_replicated};
use super::replicated::{append, replica};
use super::unclean_recovery::copy;
use super::*;
use context::testing::environment::directory_id;
use controller::testing::{CLUSTER, formatted_node, pass};
use metadata::features::MetadataVersion;
use protocol::generated::add_raft_voter_request::Listener;
use protocol::generated::{AddRaftVoterRequest, DescribeClusterRequest};
use protocol::ids::Offset;
use protocol::time::Now;
use quorum::{InitialVoters, METADATA_DIRECTORY};
use raft::ReplicaKey;
use raft::{Endpoint, Voter, VoterSet};
use replica::Acks;
use storage::disk::{read_whole, replace_whole};
use tokio::time::timeout;

const COMBINED: &str = "process.roles=broker,controller\n\
                        listeners=PLAINTEXT://{address}:1,CONTROLLER://{address}:2\n";
pub(super) const SERVERS: &str =
    "controller.quorum.bootstrap.servers=10.0.0.1:2,10.0.0.2:2,10.0.0.3:2\n";
pub(super) const VOTERS: &str = "controller.quorum.voters=1@10.0.0.1:2,2@10.0.0.2:2,3@10.0.0.3:2\n";

async fn formatted(id: i32, directory: usize, voters: InitialVoters) -> Arc<SimulatedDisk> {
    let log_dirs = vec![("/data".into(), directory_id(directory))];
    formatted_node(id, true, MetadataVersion::LATEST, voters, log_dirs).await
}

/// The first `count` nodes as the initial voters of a dynamic quorum.
pub(super) fn listed(count: i32) -> InitialVoters {
    let voter = |id: i32| {
        let key = ReplicaKey { id, directory_id: Some(directory_id(id as usize)) };
        let (name, host) = ("CONTROLLER".to_owned(), address(id).to_string());
        Voter::new(key, vec![Endpoint { name, host, port: 2 }])
    };
    InitialVoters::Listed { voters: VoterSet::new((1..=count).map(voter)) }
}

/// Starts the combined nodes 1 to 3; there is a fourth machine.
pub(super) async fn three(voters: InitialVoters, keys: &str) -> (Machines, Vec<Node>) {
    let mut machines = Machines::new(4).await;
    for id in 1..=3 {
        machines.insert_disk(id, formatted(id, id as usize, voters.clone()).await);
    }
    let keys = format!("{COMBINED}{SERVERS}{keys}");
    let start = |id| machines.start(id, &keys);
    let (one, two, three) = tokio::join!(start(1), start(2), start(3));
    let nodes = [one, two, three].map(Result::unwrap).into();
    pass(2 * SECOND).await;
    (machines, nodes)
}

async fn stop(nodes: Vec<Node>) {
    for node in nodes {
        node.stop().await;
    }
}

async fn delete_metadata_log(disk: &SimulatedDisk) {
    let directory = Path::new("/data").join(METADATA_DIRECTORY);
    for entry in disk.list(&directory).await.unwrap() {
        disk.remove_file(&directory.join(entry.name)).await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn every_controller_names_the_active_one() {
    let (_machines, nodes) = three(InitialVoters::Static, VOTERS).await;
    let is_active = |node: &&Node| *node.controller.as_ref().unwrap().activity().borrow();
    let active_id = nodes.iter().find(is_active).unwrap().identity().node_id;
    for node in &nodes {
        let client = connect(node, &node.listeners()[1].address.into()).await;
        let request = DescribeClusterRequest { endpoint_type: 2, ..Default::default() };
        let response = client.send(1, &request, SECOND).await.unwrap();
        assert_eq!(response.decode().unwrap().controller_id, active_id);
        assert_eq!(node.warnings(), [] as [&str; 0]);
    }
    stop(nodes).await;
}

#[tokio::test(start_paused = true)]
async fn a_broker_with_the_id_of_a_static_voter_is_refused_and_never_counts_as_that_voter() {
    let (mut machines, mut nodes) = three(InitialVoters::Static, VOTERS).await;
    let leads = |node: &Node| matches!(node.metadata_log.quorum().role(), raft::Role::Leader(_));
    let standby = nodes.remove(nodes.iter().position(|node| !leads(node)).unwrap());
    let id = standby.identity().node_id;
    standby.stop().await;
    pass(SECOND).await;
    let leader = nodes.iter().find(|node| leads(node)).unwrap();
    let progress = || {
        let described =
            leader.metadata_log.quorum().describe(leader.context.environment.clock.now());
        described.unwrap().voters.into_iter().find(|it| it.key.id == id).unwrap().log_end_offset
    };
    let before = progress();
    machines.insert_disk(id, formatted(id, 50, InitialVoters::Static).await);
    let refused = machines.start(id, SERVERS).await.unwrap_err().to_string();
    assert!(refused.contains("belongs to a controller of the static quorum"), "{refused}");
    assert_eq!(progress(), before);
    nodes.push(machines.start(4, SERVERS).await.unwrap());
    pass(SECOND).await;
    let quorum = nodes.iter().find(|node| leads(node)).unwrap().metadata_log.quorum();
    let observers = quorum.describe(nodes[0].context.environment.clock.now()).unwrap().observers;
    assert_eq!(observers.iter().map(|it| it.key.id).collect::<Vec<_>>(), [4]);
    stop(nodes).await;
}

#[tokio::test(start_paused = true)]
async fn a_controller_becomes_a_voter_only_at_an_address_that_reaches_it() {
    let mut machines = Machines::new(2).await;
    machines.insert_disk(1, formatted(1, 1, listed(1)).await);
    machines.insert_disk(2, formatted(2, 2, InitialVoters::Static).await);
    let keys = format!("{COMBINED}{SERVERS}");
    let first = machines.start(1, &keys).await.unwrap();
    let second = machines.start(2, &keys).await.unwrap();
    assert!(second.warnings()[0].contains("it is an observer"));
    pass(SECOND).await;
    let client = machines.connect(1).await;
    let add = async |host: i32, port| {
        let listener =
            Listener { name: "CONTROLLER".into(), host: address(host).to_string().into(), port };
        let request = AddRaftVoterRequest {
            cluster_id: Some(CLUSTER.into()),
            timeout_ms: 1000,
            voter_id: 2,
            voter_directory_id: directory_id(2),
            listeners: vec![listener],
            ..Default::default()
        };
        let response = client.send(0, &request, 60 * SECOND).await.unwrap();
        let response = response.decode().unwrap();
        (response.error_code, response.error_message.unwrap_or_default().into_owned())
    };
    machines.network.hold(address(1), address(9));
    let wrong = [(2, 7, "not reachable"), (9, 2, "not reachable"), (1, 2, "not this controller")];
    for (host, port, reason) in wrong {
        let (code, message) = add(host, port).await;
        assert!(code == ErrorCode::REQUEST_TIMED_OUT && message.contains(reason), "{message}");
        assert_eq!(first.metadata_log.quorum().voter_count(), 1);
    }
    assert_eq!(add(2, 2).await.0, ErrorCode::NONE);
    assert_eq!(second.warnings(), [] as [&str; 0]);
    stop(vec![second, first]).await;
}

#[tokio::test(start_paused = true)]
async fn a_controller_with_a_new_disk_says_how_to_restore_its_vote() {
    let (mut machines, mut nodes) = three(listed(3), "").await;
    nodes.pop().unwrap().stop().await;
    let controller_only = "process.roles=controller\nlisteners=CONTROLLER://{address}:2\n";
    for (directory, roles) in [(50, COMBINED), (51, controller_only)] {
        machines.insert_disk(3, formatted(3, directory, InitialVoters::Static).await);
        let replaced = machines.start(3, &format!("{roles}{SERVERS}")).await.unwrap();
        let advice = format!("--controller-id 3 --controller-directory-id {}", directory_id(3));
        assert!(replaced.warnings()[0].contains(&advice), "{:?}", replaced.warnings());
        replaced.stop().await;
    }
    stop(nodes).await;
}

#[tokio::test(start_paused = true)]
async fn a_controller_of_a_static_quorum_without_its_voters_names_the_key() {
    let (machines, mut nodes) = three(InitialVoters::Static, VOTERS).await;
    nodes.pop().unwrap().stop().await;
    let node = machines.start(3, &format!("{COMBINED}{SERVERS}")).await.unwrap();
    assert!(node.warnings()[0].contains("set controller.quorum.voters on every controller"));
    nodes.push(node);
    stop(nodes).await;
}

#[tokio::test(start_paused = true)]
async fn controllers_with_partitions_and_no_metadata_log_fetch_it_and_start_no_new_cluster() {
    let (machines, mut nodes) = three(InitialVoters::Static, VOTERS).await;
    assert_eq!(create_replicated(&machines.connect(1).await, "t", 1, 3).await, ErrorCode::NONE);
    pass(SECOND).await;
    let keys = format!("{COMBINED}{VOTERS}");
    nodes.pop().unwrap().stop().await;
    delete_metadata_log(machines.disk(3)).await;
    let third = machines.start(3, &keys).await.unwrap();
    assert_eq!(third.warnings(), [] as [&str; 0]);
    assert_eq!(broker(&third).partitions.all().len(), 1);
    nodes.push(third);
    stop(nodes).await;
    for id in [2, 3] {
        delete_metadata_log(machines.disk(id)).await;
    }
    let majority = async {
        tokio::select! {
            biased;
            started = machines.start(2, &keys) => started,
            started = machines.start(3, &keys) => started,
        }
    };
    let started = timeout(30 * SECOND, majority).await;
    assert!(started.is_err(), "{started:?}");
}

/// Starts the nodes `order` ten seconds apart, without waiting for them to be ready.
async fn start_in_order(machines: &Machines, order: [i32; 3]) -> Vec<Node> {
    let keys = format!("{COMBINED}{VOTERS}");
    let start = async |index: u32| {
        pass(index * 10 * SECOND).await;
        machines.start(order[index as usize], &keys).await.unwrap()
    };
    let nodes = tokio::join!(start(0), start(1), start(2));
    pass(5 * SECOND).await;
    <[Node; 3]>::from(nodes).into()
}

const ORDERS: [[i32; 3]; 6] = [[1, 2, 3], [1, 3, 2], [2, 1, 3], [2, 3, 1], [3, 1, 2], [3, 2, 1]];

/// Node 3 lacks the topic `t`, node 1 has it with one record, and node 2 has a new disk.
async fn with_an_emptied_and_a_lagging_voter(order: [i32; 3]) -> Machines {
    let mut machines = Machines::new(3).await;
    for id in 1..=3 {
        machines.insert_disk(id, formatted(id, id as usize, InitialVoters::Static).await);
    }
    let mut nodes = start_in_order(&machines, order).await;
    assert!(nodes.iter().all(|node| node.warnings().is_empty()), "{order:?}");
    nodes.sort_by_key(|node| node.identity().node_id);
    nodes.pop().unwrap().stop().await;
    pass(5 * SECOND).await;
    assert_eq!(create_replicated(&machines.connect(1).await, "t", 1, 2).await, ErrorCode::NONE);
    pass(SECOND).await;
    let leader = nodes.iter().find(|node| replica(node).unwrap().is_leader()).unwrap();
    assert_eq!(append(leader, "a", Acks::All).await, Ok(Offset::ZERO));
    let (second, first) = (nodes.pop().unwrap(), nodes.pop().unwrap());
    second.stop().await;
    first.stop().await;
    machines.insert_disk(2, formatted(2, 50, InitialVoters::Static).await);
    machines
}

#[tokio::test(start_paused = true)]
async fn an_emptied_static_voter_loses_no_topic_in_any_order_of_starts() {
    for order in ORDERS {
        let machines = with_an_emptied_and_a_lagging_voter(order).await;
        let nodes = start_in_order(&machines, order).await;
        for node in &nodes {
            let end = replica(node).map(|replica| replica.log().log_end_offset());
            assert_eq!(end, (node.identity().node_id != 3).then_some(Offset(1)), "{order:?}");
            assert!(node.metadata_log.quorum().is_caught_up(), "{order:?}");
        }
        stop(nodes).await;
    }
}

#[tokio::test(start_paused = true)]
async fn two_emptied_voters_start_no_new_cluster_beside_the_third() {
    let mut machines = with_an_emptied_and_a_lagging_voter(ORDERS[0]).await;
    machines.insert_disk(3, formatted(3, 51, InitialVoters::Static).await);
    let keys = format!("{COMBINED}{VOTERS}");
    let start = |id| machines.start(id, &keys);
    let any = async {
        tokio::select! {
            biased;
            started = start(1) => started,
            started = start(2) => started,
            started = start(3) => started,
        }
    };
    let started = timeout(30 * SECOND, any).await;
    assert!(started.is_err(), "{started:?}");
}

#[tokio::test(start_paused = true)]
async fn two_emptied_voters_vote_with_a_restored_copy_of_the_remaining_log() {
    let mut machines = with_an_emptied_and_a_lagging_voter(ORDERS[0]).await;
    machines.insert_disk(3, formatted(3, 51, InitialVoters::Static).await);
    pass(SECOND).await;
    let config = BrokerConfig::standalone(Path::new("/data")).unwrap();
    restore_metadata(machines.disk(1).as_ref(), &config, None, NOON_MS + 3_600_000).await.unwrap();
    let (source, directory) = (machines.disk(1), Path::new("/data").join(METADATA_DIRECTORY));
    for disk in [2, 3].map(|id| machines.disk(id)) {
        disk.create_directories(&directory).await.unwrap();
        for entry in source.list(&directory).await.unwrap().iter().filter(|it| !it.is_directory) {
            let path = directory.join(&entry.name);
            let bytes = read_whole(source.as_ref(), &path, usize::MAX).await.unwrap().unwrap();
            replace_whole(disk.as_ref(), &path, &bytes).await.unwrap();
        }
    }
    let nodes = start_in_order(&machines, [2, 3, 1]).await;
    assert_eq!(replica(&nodes[2]).unwrap().log().log_end_offset(), Offset(1));
    stop(nodes).await;
}

/// The other two voters cannot tell that the topic was committed, and its last holder has crashed
/// before it has checkpointed that.
#[tokio::test(start_paused = true)]
async fn metadata_that_a_rolled_back_voter_has_cost_are_saved_for_a_week() {
    let keys = format!("{COMBINED}{SERVERS}");
    let (mut machines, mut nodes) = three(listed(3), "").await;
    nodes.pop().unwrap().stop().await;
    pass(5 * SECOND).await;
    let snapshots = [1, 2].map(|_| Arc::new(SimulatedDisk::new(1)));
    copy(machines.disk(2), "/data", &snapshots[1], "/data").await;
    assert_eq!(create_replicated(&machines.connect(1).await, "lost", 1, 1).await, ErrorCode::NONE);
    copy(machines.disk(1), "/data", &snapshots[0], "/data").await;
    stop(nodes).await;
    for (id, snapshot) in [1, 2].into_iter().zip(snapshots) {
        machines.insert_disk(id, snapshot);
    }
    let (second, third) = tokio::join!(machines.start(2, &keys), machines.start(3, &keys));
    let nodes = vec![second.unwrap(), third.unwrap(), machines.start(1, &keys).await.unwrap()];
    let is_saved = |path: &Path| path.to_string_lossy().contains("metadata-0/truncated.");
    let saved = machines.disk(1).durable_files(is_saved);
    assert!(saved.iter().any(|(_, bytes)| bytes.windows(4).any(|it| it == b"lost")));
    for (days, is_kept) in [(6, true), (8, false)] {
        let now = Now { wall_ms: NOON_MS + days * 86_400_000, monotonic_ms: 0 };
        nodes[2].metadata_log.quorum().clean(now).await.unwrap();
        let names = machines.disk(1).list(&Path::new("/data").join(METADATA_DIRECTORY)).await;
        assert_eq!(names.unwrap().iter().any(|it| it.name.starts_with("truncated.")), is_kept);
    }
    stop(nodes).await;
}

#[tokio::test(start_paused = true)]
async fn one_static_voter_grows_to_three() {
    for delay in [Duration::ZERO, 3 * SECOND] {
        let mut machines = Machines::new(3).await;
        for id in 1..=3 {
            machines.insert_disk(id, formatted(id, id as usize, InitialVoters::Static).await);
        }
        let alone = format!("{COMBINED}controller.quorum.voters=1@10.0.0.1:2");
        let node = machines.start(1, &alone).await.unwrap();
        assert_eq!(create_topic(&node, "t", 1).await, ErrorCode::NONE);
        node.stop().await;
        let keys = format!("{COMBINED}{VOTERS}");
        let start = async |id: i32| {
            pass(delay * (id as u32 - 1)).await;
            timeout(60 * SECOND, machines.start(id, &keys)).await.unwrap().unwrap()
        };
        let mut nodes = Vec::from(<[Node; 3]>::from(tokio::join!(start(1), start(2), start(3))));
        pass(2 * SECOND).await;
        // The new voters have the topic, and elect a leader without the first one.
        nodes.remove(0).stop().await;
        pass(5 * SECOND).await;
        assert_eq!(create_topic(&nodes[0], "u", 1).await, ErrorCode::NONE);
        assert!(nodes[1].context.metadata.current().image.topics().by_name("t").is_some());
        stop(nodes).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_dedicated_controller_watches_the_listener_that_a_broker_names() {
    let machines = Machines::new(1).await;
    let controller = machines.start(CONTROLLER, "broker.session.timeout.ms=18000").await.unwrap();
    let keys = "listeners=OUT://{address}:1,IN://{address}:2\ninter.broker.listener.name=IN\n\
                listener.security.protocol.map=OUT:PLAINTEXT,IN:PLAINTEXT,CONTROLLER:PLAINTEXT";
    let _broker = machines.start(1, keys).await.unwrap();
    pass(2 * SECOND).await;
    machines.network.hold(address(1), address(CONTROLLER));
    machines.network.crash(address(1));
    machines.network.release(address(1), address(CONTROLLER));
    let metadata = &controller.context.metadata;
    let fenced = metadata.until(|published| !published.image.cluster().is_alive(1));
    timeout(2 * SECOND, fenced).await.unwrap();
}
