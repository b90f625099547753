//! Replication while the DNS name of a broker leads to another broker.

use super::*;

#[tokio::test(start_paused = true)]
async fn followers_rejoin_the_isr_once_the_name_of_their_leader_is_correct_again() {
    let machines = Machines::new(3).await;
    let controller = machines.start(CONTROLLER, "").await.unwrap();
    let mut brokers = Vec::new();
    for id in 1..=3 {
        let keys = format!("advertised.listeners=PLAINTEXT://n{id}:1\n");
        brokers.push(machines.start(id, &keys).await.unwrap());
    }
    let cluster = Cluster { machines, controller, brokers };
    let network = &cluster.machines.network;
    for id in 1..=3 {
        network.node(&format!("n{id}"), address(id % 3 + 1));
    }
    let client = cluster.machines.connect(1).await;
    assert_eq!(create_replicated(&client, "t", 1, 3).await, ErrorCode::NONE);
    pass(5 * SECOND).await;
    for id in 1..=3 {
        network.node(&format!("n{id}"), address(id));
    }
    append(&cluster.brokers[cluster.leader()], "a", Acks::All).await.unwrap();
    cluster.until_all_have_the_same().await;
    cluster.until_in_sync(&[1, 2, 3]).await;
    cluster.stop().await;
}
