//! Generates the `server.properties` of the nodes, with comments for users who edit the files.

use std::path::Path;

use super::directory::Role;
use crate::credentials::{
    CLIENT_LISTENER, CONTROLLER_LISTENER, INTERNAL_LISTENER, NodeNames, node_settings,
};
use crate::replicas::Replicas;

/// The address of all nodes.
pub(super) const HOST: &str = "127.0.0.1";

/// The settings that differ between the nodes' files.
#[derive(Debug, Clone)]
pub(super) struct Properties {
    pub(super) id: u16,
    /// The port for clients.
    pub(super) port: u16,
    /// The port of the controller listener, if the node is also a controller.
    pub(super) controller_port: Option<u16>,
    /// The ports of all controllers.
    pub(super) quorum_ports: Vec<u16>,
    pub(super) replicas: Replicas,
    pub(super) is_secure: bool,
    pub(super) names: NodeNames,
}

impl Properties {
    pub(super) const fn role(&self) -> Role {
        match self.controller_port {
            Some(_) => Role::Both,
            None => Role::Broker,
        }
    }

    /// Returns the name and the port of each listener.
    pub(super) fn listeners(&self) -> impl Iterator<Item = (&'static str, u16)> {
        let of_controller = self.controller_port.map(|port| (CONTROLLER_LISTENER, port));
        // Brokers find each other's ports in the metadata, so any free one will do.
        let internal = self.is_secure.then_some((INTERNAL_LISTENER, 0));
        let of_clients = if self.is_secure { CLIENT_LISTENER } else { "PLAINTEXT" };
        [(of_clients, self.port)].into_iter().chain(internal).chain(of_controller)
    }

    pub(super) fn text(&self) -> String {
        let (id, replicas) = (self.id, self.replicas.text());
        let roles = self.role().names();
        let listeners = self.listeners().map(|(name, port)| format!("{name}://{HOST}:{port}"));
        let listeners = listeners.collect::<Vec<_>>().join(",");
        let quorum = self.quorum_ports.iter().map(|port| format!("{HOST}:{port}"));
        let quorum = quorum.collect::<Vec<_>>().join(",");
        let (about, callers) = match self.controller_port {
            None => (
                "A broker: it stores partitions and serves produce and fetch requests.",
                "Clients and other brokers connect here.",
            ),
            Some(_) => (
                "A broker, which stores partitions, and a controller: one of the controllers is\n# \
                 active and elects partition leaders, the others are standbys for failover.",
                "PLAINTEXT is for clients and other brokers, CONTROLLER for the controller quorum.",
            ),
        };
        let (callers, security) = match self.is_secure {
            true => (
                "SASL_SSL is for clients, INTERNAL (on any free port) for other brokers, and\n# \
                 CONTROLLER for the controller quorum.",
                node_settings(Path::new(""), &self.names) + "\n",
            ),
            false => (callers, String::new()),
        };
        format!(
            "# {about}\n\
             # Changes take effect when the node restarts, unless noted otherwise.\n\
             # All configuration keys: docs/reference/configuration.md\n\n\
             process.roles={roles}\n\
             # Do not change: the log directory is formatted with this id.\n\
             node.id={id}\n\
             # Relative to this directory, the node's working directory.\n\
             log.dirs=data\n\n\
             # {callers}\n\
             listeners={listeners}\n\
             # The addresses of the controller quorum, and the name of the controller listener.\n\
             controller.quorum.bootstrap.servers={quorum}\n\
             controller.listener.names={CONTROLLER_LISTENER}\n\n\
             {security}{replicas}\n\
             # How long a new consumer group waits for more members before its first rebalance.\n\
             group.initial.rebalance.delay.ms=0\n"
        )
    }
}

#[cfg(test)]
mod tests {
    use config::{Base, BrokerConfig, Sources};

    use super::*;

    fn config(properties: &Properties) -> BrokerConfig {
        let text = properties.text();
        let base = Base::File(text.as_bytes());
        let sources = Sources { base, environment: &[], overrides: &[] };
        let (config, warnings) = BrokerConfig::load(&sources).unwrap();
        assert!(warnings.is_empty(), "{warnings:?}");
        config
    }

    #[test]
    fn a_node_accepts_its_file_without_a_warning() {
        let replicas = Replicas::of_brokers(3);
        for (port, controller_port, is_secure) in
            [(93, None, false), (92, Some(91), false), (93, None, true), (92, Some(91), true)]
        {
            let (quorum_ports, names) = (vec![91, 90], NodeNames::Own { super_user_ids: vec![2] });
            let node = Properties {
                id: 2,
                port,
                controller_port,
                quorum_ports,
                replicas,
                is_secure,
                names,
            };
            let config = config(&node);
            assert_eq!(config.node.id.0, 2);
            assert_eq!(config.authorizer.is_some(), is_secure);
            let roles = config.node.roles;
            assert_eq!((roles.broker, roles.controller), (true, controller_port.is_some()));
            let listeners = config.listeners.listeners.iter();
            let listeners: Vec<_> = listeners.map(|it| (&*it.name, it.port)).collect();
            assert_eq!(listeners, node.listeners().collect::<Vec<_>>());
            let quorum = config.quorum.bootstrap_servers.iter().map(|server| server.port);
            assert_eq!(quorum.collect::<Vec<_>>(), [91, 90]);
            assert_eq!(Replicas::of_config(&config), replicas);
        }
    }
}
