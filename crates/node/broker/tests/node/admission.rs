//! A broker between its start and its registration, and the controller's treatment of its requests.

use super::cluster::{CONTROLLER, Machines, SECOND, address};
use super::*;
use context::testing::log::CapturedLog;
use controller::testing::pass;
use net::transport::Transport;
use net::transport::memory::MemoryFaults;
use protocol::generated::{BrokerHeartbeatRequest, UnregisterBrokerRequest};
use std::io::ErrorKind;
use tokio::task::JoinSet;
use tokio::time::timeout;

const FILE: &str = "/data/broker-registration";

async fn unregister(controller: &Node, broker_id: i32) {
    let request = UnregisterBrokerRequest { broker_id };
    controller.context.controller.ask(&request, 0).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_starting_broker_refuses_connections_and_keeps_its_port() {
    let machines = Machines::new(1).await;
    let meanwhile = async {
        pass(5 * SECOND).await;
        let (transport, at) = (machines.network.node("n1", address(1)), Address::new("n1", 1));
        let refused = transport.connect(&at).await.unwrap_err();
        assert_eq!(refused.kind(), ErrorKind::ConnectionRefused);
        assert_eq!(transport.bind(&at).await.unwrap_err().kind(), ErrorKind::AddrInUse);
        machines.start(CONTROLLER, "").await.unwrap()
    };
    let (broker, controller) = tokio::join!(machines.start(1, ""), meanwhile);
    machines.connect(1).await;
    for node in [broker.unwrap(), controller] {
        node.stop().await;
    }
}

#[tokio::test(start_paused = true)]
async fn an_unregistered_broker_stays_removed_until_the_operator_adds_it_again() {
    let machines = Machines::new(1).await;
    let controller = machines.start(CONTROLLER, "").await.unwrap();
    machines.start(1, "").await.unwrap().stop().await;
    unregister(&controller, 1).await;
    for _ in 0..2 {
        let refused = machines.start(1, "").await.unwrap_err().to_string();
        assert!(refused.starts_with("broker 1 was removed") && refused.contains(FILE), "{refused}");
    }
    assert!(controller.context.metadata.current().image.cluster().broker(1).is_none());
    machines.disk(1).remove_file(Path::new(FILE)).await.unwrap();
    machines.start(1, "").await.unwrap().stop().await;
    controller.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_combined_node_whose_broker_was_removed_runs_as_a_controller() {
    let disk = formatted_disk_with(&["/data"]).await;
    let node = start(&disk, &[]).await.unwrap();
    unregister(&node, NODE).await;
    node.stop().await;
    let node = start(&disk, &[]).await.unwrap();
    timeout(SECOND, node.unregistered()).await.unwrap();
    assert!(node.warnings()[0].starts_with("broker 1 was removed"));
    assert!(node.broker.is_none() && node.listeners().iter().all(|it| it.is_controllers));
    node.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_removed_broker_returns_when_its_controller_is_given_the_role_again() {
    let machines = Machines::new(0).await;
    let combined = "process.roles=broker,controller\n\
                    listeners=CONTROLLER://{address}:1,PLAINTEXT://{address}:2";
    let node = machines.start(CONTROLLER, combined).await.unwrap();
    unregister(&node, CONTROLLER).await;
    node.stop().await;
    machines.start(CONTROLLER, "").await.unwrap().stop().await;
    pass(SECOND).await;
    let node = machines.start(CONTROLLER, combined).await.unwrap();
    assert!(node.broker.is_some());
    node.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_registration_file_of_a_later_version_is_not_overwritten() {
    let disk = formatted_disk_with(&["/data"]).await;
    storage::disk::replace_whole(disk.as_ref(), Path::new(FILE), b"version=1\n").await.unwrap();
    let refused = start(&disk, &[]).await.unwrap_err().to_string();
    assert!(refused.contains("of a later version"), "{refused}");
}

#[tokio::test(start_paused = true)]
async fn a_burst_of_admin_requests_does_not_cost_a_broker_its_session() {
    let machines = Machines::new(1).await;
    let controller = machines.start(CONTROLLER, "").await.unwrap();
    let broker = machines.start(1, "").await.unwrap();
    let delay = Duration::from_millis(50);
    let slow = MemoryFaults { delay_min: delay, delay_max: delay, ..MemoryFaults::default() };
    machines.network.set_faults(slow);
    pass(5 * SECOND).await;
    let mut burst = JoinSet::new();
    for _ in 0..800 {
        let channel = broker.context.controller.clone();
        // It ends without a record, so that only the connection is busy.
        burst.spawn(async move { create(&channel, topic("not a name", 1)).await });
    }
    pass(delay).await;
    let heartbeat = BrokerHeartbeatRequest::default();
    let asked = timeout(SECOND, broker.context.controller.ask(&heartbeat, 0)).await;
    asked.expect("a heartbeat does not wait behind the burst").unwrap();
    while let Some(created) = burst.join_next().await {
        assert_eq!(created.unwrap(), ErrorCode::INVALID_TOPIC_EXCEPTION);
        assert!(controller.context.metadata.current().image.cluster().is_alive(1));
    }
    for node in [broker, controller] {
        node.stop().await;
    }
}

#[tokio::test(start_paused = true)]
async fn brokers_that_advertise_the_same_address_are_named_in_the_log() {
    let log = CapturedLog::start();
    let machines = Machines::new(2).await;
    let mut nodes = vec![machines.start(CONTROLLER, "").await.unwrap()];
    for id in 1..=2 {
        nodes.push(machines.start(id, "advertised.listeners=PLAINTEXT://n1:1\n").await.unwrap());
    }
    pass(SECOND).await;
    let warnings: Vec<_> = log.lines().into_iter().filter(|it| it.starts_with("WARN")).collect();
    let expected = "brokers 1, 2 advertise the same address n1:1";
    assert!(warnings.iter().any(|it| it.contains(expected)), "{warnings:?}");
    for node in nodes.into_iter().rev() {
        node.stop().await;
    }
}
