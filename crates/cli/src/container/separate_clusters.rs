//! Detects brokers that name the same ZooKeeper. Kafka would form one cluster of them, but here
//! each is its own.
//!
//! Invariants:
//! - The node never waits for ZooKeeper.
//! - Kafka's znodes are not touched: a real cluster may be using them.

use std::thread;

use config::BrokerConfig;

/// The parent of one ephemeral znode per broker. A chroot is appended, since it may not exist.
const GROUP_PATH: &str = "/klamm-brokers";

pub(super) fn start_detection(connect_string: &str, config: &BrokerConfig) {
    let (servers, chroot) =
        connect_string.split_at(connect_string.find('/').unwrap_or(connect_string.len()));
    let group = format!("{GROUP_PATH}{}", chroot.trim_end_matches('/').replace('/', "-"));
    let (servers, member) = (servers.to_owned(), member_name(config));
    thread::spawn(move || {
        let Err(error) = zookeeper_shell::watch_group(&servers, &group, &member, &report);
        tracing::info!("cannot look for other brokers in ZooKeeper: {error:#}");
    });
}

/// A name that a recreated container keeps, so that it does not detect its previous session.
fn member_name(config: &BrokerConfig) -> String {
    let listeners = &config.listeners;
    let listener = listeners.advertised.iter().find(|it| it.name == listeners.inter_broker_name);
    let host = listener.and_then(|it| it.host.clone()).or_else(|| std::env::var("HOSTNAME").ok());
    let port = listener.map_or(0, |it| it.port);
    format!("{}@{}:{port}", config.node.id, host.unwrap_or_default())
}

fn report(members: &[String]) {
    if members.len() > 1 {
        tracing::error!(
            "the brokers {} name the same ZooKeeper, but each is a separate cluster, because Klamm \
             keeps no metadata in ZooKeeper; to form one cluster, give each its own \
             KAFKA_BROKER_ID, set KAFKA_CONTROLLER_QUORUM_VOTERS=ID@HOST:PORT,... on all of them \
             with an unused port such as 29093, and start them on empty volumes; with an \
             authorizer, KAFKA_SUPER_USERS must include the nodes",
            members.join(", ")
        );
    }
}
