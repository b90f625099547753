//! The machine of the active controller loses its power, and says nothing any more.

use super::*;
use context::testing::environment::directory_id;
use controller::testing::formatted_node;
use metadata::features::MetadataVersion;
use quorum::InitialVoters;
use std::path::PathBuf;

const CONTROLLERS: [i32; 3] = [4, 5, 6];
const VOTERS: &str = "controller.quorum.voters=4@10.0.0.4:1,5@10.0.0.5:1,6@10.0.0.6:1\n";

/// A cluster with three controllers, and the other two beside the one that its tests ask.
async fn with_three_controllers() -> (Cluster, Vec<Node>) {
    let mut machines = Machines::new(6).await;
    for id in CONTROLLERS {
        let log_dirs = vec![(PathBuf::from("/data"), directory_id(100 + id as usize))];
        let version = MetadataVersion::LATEST;
        let disk = formatted_node(id, true, version, InitialVoters::Static, log_dirs).await;
        machines.insert_disk(id, disk);
    }
    let keys = format!("process.roles=controller\nlisteners=CONTROLLER://{{address}}:1\n{VOTERS}");
    let start = async |id| machines.start(id, &keys).await.unwrap();
    let (first, second, third) = tokio::join!(start(4), start(5), start(6));
    let mut controllers = vec![first, second, third];
    let mut brokers = Vec::new();
    for id in 1..=3 {
        brokers.push(machines.start(id, VOTERS).await.unwrap());
    }
    let client = machines.connect(1).await;
    assert_eq!(create_replicated(&client, "t", 1, 3).await, ErrorCode::NONE);
    let active = active_controller(&brokers[0]);
    let is_passive = |node: &Node| node.context.identity.node_id != active;
    let passive = controllers.iter().position(is_passive).unwrap();
    let controller = controllers.remove(passive);
    let cluster = Cluster { machines, controller, brokers };
    cluster
        .until("the topic is known", |it| it.brokers.iter().all(|it| replica(it).is_some()))
        .await;
    (cluster, controllers)
}

fn active_controller(node: &Node) -> i32 {
    let status = node.metadata_log.quorum().status();
    let leader = status.borrow().leader;
    leader.unwrap().id
}

#[tokio::test(start_paused = true)]
async fn a_replica_is_in_sync_again_soon_after_the_controller_has_fallen_silent() {
    let (cluster, others) = with_three_controllers().await;
    let leader = cluster.leader();
    let (leader_id, _) = cluster.registered();
    let follower_id = leader_id % 3 + 1;
    let network = &cluster.machines.network;
    network.hold(address(follower_id), address(leader_id));
    append(&cluster.brokers[leader], "a", Acks::All).await.unwrap();
    cluster.until("it is not in sync", |cluster| cluster.registered().1.len() == 2).await;
    let silent = active_controller(&cluster.brokers[leader]);
    for other in (1..=6).filter(|id| *id != silent) {
        network.hold(address(silent), address(other));
        network.hold(address(other), address(silent));
    }
    network.release(address(follower_id), address(leader_id));
    let begin = Instant::now();
    cluster.until_in_sync(&[1, 2, 3]).await;
    let waited = begin.elapsed();
    assert!(waited < 10 * SECOND, "{waited:?}");
    for other in (1..=6).filter(|id| *id != silent) {
        network.release(address(silent), address(other));
        network.release(address(other), address(silent));
    }
    cluster.stop().await;
    for node in others {
        node.stop().await;
    }
}
