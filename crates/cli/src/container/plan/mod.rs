//! Decides what a container runs. All input comes from the variables and from [`Machine`].
//!
//! Invariants:
//! - A variable that asks for security is applied, or the plan fails.
//! - Data in the directory of another image is used, or named in a warning or an error.
//! - No message contains a secret. The types that hold secrets do not implement `Debug`.

mod bitnami;
mod bitnami_names;
mod bitnami_users;
mod confluent;
mod console;
mod environment;
mod kafka_ui;
mod log_levels;
mod node;
mod node_settings;
mod other_products;
mod peers;
mod plaintext;
mod registry;
mod role;
#[cfg(test)]
mod tests;
mod volumes;
mod worker;
mod wurstmeister;
mod zookeeper;

use anyhow::Result;
use connect::api::ConfigMap;

use super::machine::Machine;
use environment::Environment;
use role::Role;

pub(super) use confluent::COPY_SUFFIX;
pub(super) use console::ConsolePlan;
pub(super) use node::NodePlan;

pub(super) struct Plan {
    pub(super) server: Server,
    /// The environment as the server is to see it.
    pub(super) variables: Vec<(String, String)>,
    pub(super) warnings: Vec<String>,
}

pub(super) enum Server {
    Node(NodePlan),
    ZooKeeper,
    Worker(ConfigMap),
    Registry(ConfigMap),
    Console(ConsolePlan),
}

impl Plan {
    pub(super) fn new(variables: Vec<(String, String)>, machine: &dyn Machine) -> Result<Self> {
        let mut environment = Environment::new(variables, machine);
        let role = Role::choose(&mut environment)?;
        confluent::refuse_unread_files(&environment, role)?;
        log_levels::translate(&mut environment, role);
        let server = match role {
            Role::Node => Server::Node(NodePlan::new(&mut environment)?),
            Role::ZooKeeper => {
                zookeeper::choose_directories(&mut environment)?;
                Server::ZooKeeper
            }
            Role::Worker => Server::Worker(worker::properties(&environment)?),
            Role::Registry => Server::Registry(registry::properties(&environment)?),
            Role::Console => Server::Console(ConsolePlan::new(&mut environment)?),
        };
        Ok(Self { server, variables: environment.variables(), warnings: environment.warnings })
    }
}
