//! The `server.properties` of each kind of node: Kafka's defaults, except for what its cluster
//! needs. They are the same for Klamm and Apache Kafka, and callers append further lines.

use std::path::Path;

/// The node id of a controller that is not a broker.
pub(super) const CONTROLLER_ID: usize = 100;

/// The only node of its cluster.
pub(crate) fn single(log_dirs: &str, broker: u16, controller: u16) -> String {
    combined(1, broker, controller)
        + &bootstrap(controller)
        + &format!(
            "log.dirs={log_dirs}
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
"
        )
}

/// One of three brokers, or their controller.
pub(super) fn dedicated(folder: &Path, id: usize, port: u16, controller: u16) -> String {
    let (role, listener) =
        if id == CONTROLLER_ID { ("controller", "CONTROLLER") } else { ("broker", "PLAINTEXT") };
    identity(role, id, &format!("{listener}://127.0.0.1:{port}"))
        + &bootstrap(controller)
        + &replicated(folder)
}

/// One of three combined nodes with static voters. `ports` has the broker's and the controller's
/// port of each node, in the order of their ids, which start at 1.
pub(crate) fn voter(folder: &Path, id: usize, ports: &[(u16, u16)]) -> String {
    let voters = ports.iter().zip(1..).map(|((_, port), id)| format!("{id}@127.0.0.1:{port}"));
    let voters = voters.collect::<Vec<_>>().join(",");
    let (broker, controller) = ports[id - 1];
    combined(id, broker, controller)
        + &format!("controller.quorum.voters={voters}\n")
        + &replicated(folder)
}

/// The default log directory of the node in `folder`.
pub(crate) fn log_dirs(folder: &Path) -> String {
    folder.join("data").display().to_string()
}

fn combined(id: usize, broker: u16, controller: u16) -> String {
    let listeners = format!("PLAINTEXT://127.0.0.1:{broker},CONTROLLER://127.0.0.1:{controller}");
    identity("broker,controller", id, &listeners)
}

fn identity(roles: &str, id: usize, listeners: &str) -> String {
    format!(
        "process.roles={roles}
node.id={id}
listeners={listeners}
controller.listener.names=CONTROLLER
"
    )
}

fn bootstrap(controller: u16) -> String {
    format!("controller.quorum.bootstrap.servers=127.0.0.1:{controller}\n")
}

fn replicated(folder: &Path) -> String {
    format!("log.dirs={}\ndefault.replication.factor=3\n", log_dirs(folder))
}
