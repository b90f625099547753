//! Controlled shutdown while the controllers stop too, fail over or are slow, in virtual time.

use super::cluster::{CONTROLLER, Machines, SECOND, address, create_replicated};
use super::controllers::{SERVERS, VOTERS, listed, three};
use super::replicated::Cluster;
use super::*;
use controller::testing::pass;
use quorum::InitialVoters;
use tokio::task::JoinSet;

/// Stops a node, checks that its logs were closed, and returns the time that it took.
async fn stop_cleanly(machines: &Machines, node: Node) -> Duration {
    let (id, start) = (node.identity().node_id, Instant::now());
    node.stop().await;
    let entries = machines.disk(id).list(Path::new("/data")).await.unwrap();
    assert!(entries.iter().any(|entry| entry.name == ".kafka_cleanshutdown"));
    start.elapsed()
}

/// Drops all packets from and to a machine, as when its container is gone.
fn disconnect(machines: &Machines, id: i32) {
    for other in (1..=4).filter(|other| *other != id) {
        machines.network.hold(address(id), address(other));
        machines.network.hold(address(other), address(id));
    }
}

/// Stops a broker that leads a partition, and returns whether the controller moved its leaderships.
async fn has_controlled_shutdown(node: Node) -> bool {
    let (id, metadata) = (node.identity().node_id, Arc::clone(&node.context.metadata));
    node.stop().await;
    !metadata.current().image.cluster().is_active(id)
}

/// Stops three combined nodes and a broker in several orders. Returns the longest shutdown.
async fn longest_shutdown(voters: InitialVoters, keys: &str, broker_keys: &str) -> Duration {
    let mut longest = Duration::ZERO;
    for (gap_ms, first) in [0, 20, 400].into_iter().flat_map(|gap| [(gap, 0), (gap, 1), (gap, 2)]) {
        let (machines, mut nodes) = three(voters.clone(), keys).await;
        nodes.push(machines.start(4, &format!("{SERVERS}{broker_keys}")).await.unwrap());
        assert_eq!(create_replicated(&machines.connect(1).await, "t", 4, 3).await, ErrorCode::NONE);
        nodes.rotate_left(first);
        let (machines, mut stops) = (Arc::new(machines), JoinSet::new());
        for node in nodes {
            let (id, machines) = (node.identity().node_id, Arc::clone(&machines));
            stops.spawn(async move {
                let elapsed = stop_cleanly(&machines, node).await;
                disconnect(&machines, id);
                elapsed
            });
            pass(Duration::from_millis(gap_ms)).await;
        }
        longest = stops.join_all().await.into_iter().fold(longest, Duration::max);
    }
    longest
}

#[tokio::test(start_paused = true)]
async fn all_nodes_stop_within_five_seconds_whatever_the_order_of_their_signals() {
    for (voters, keys) in [(InitialVoters::Static, VOTERS), (listed(3), "")] {
        let longest = longest_shutdown(voters, keys, keys).await;
        assert!(longest < 5 * SECOND, "{keys}{longest:?}");
    }
}

/// Its bootstrap servers may be any subset of the voters, so it cannot count a majority.
#[tokio::test(start_paused = true)]
async fn a_broker_that_does_not_know_the_static_voters_waits_for_the_last_controller() {
    let longest = longest_shutdown(InitialVoters::Static, VOTERS, "").await;
    assert!(longest < 7 * SECOND, "{longest:?}");
}

#[tokio::test(start_paused = true)]
async fn a_broker_waits_for_a_stopped_controller_only_if_its_session_timeout_is_set() {
    for (keys, seconds) in [("", 3), ("broker.session.timeout.ms=20000", 20)] {
        let Cluster { machines, controller, brokers } = Cluster::start(keys).await;
        controller.stop().await;
        for node in brokers {
            assert_eq!(stop_cleanly(&machines, node).await.as_secs(), seconds);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_controlled_shutdown_waits_for_a_controller_with_a_stalled_disk() {
    let mut cluster = Cluster::start("").await;
    let leader = cluster.brokers.remove(cluster.leader());
    cluster.machines.disk(CONTROLLER).stall();
    let stopping = net::spawn(has_controlled_shutdown(leader));
    pass(7 * SECOND).await;
    cluster.machines.disk(CONTROLLER).resume();
    assert!(stopping.await.unwrap());
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_controlled_shutdown_waits_for_a_slow_controller_failover() {
    let keys = "controller.quorum.fetch.timeout.ms=4000";
    let (machines, mut nodes) = three(listed(3), keys).await;
    assert_eq!(create_replicated(&machines.connect(1).await, "t", 3, 3).await, ErrorCode::NONE);
    nodes.sort_by_key(|node| *node.controller.as_ref().unwrap().activity().borrow());
    disconnect(&machines, nodes[2].identity().node_id);
    assert!(has_controlled_shutdown(nodes.remove(0)).await);
    for node in nodes {
        node.stop().await;
    }
}
