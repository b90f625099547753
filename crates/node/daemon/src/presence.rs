//! Describes a node in the plain data of a [`process::statement::Statement`].

use broker::node::Node;
use config::BrokerConfig;
use net::transport::Address;
use process::statement::{
    Condition, ListenerStatement, NodeStatement, ServingStatement, published_path,
};

pub(crate) fn serving(node: &Node, config: &BrokerConfig) -> ServingStatement {
    let cluster_id = node.identity().cluster_id.clone();
    let (listeners, quorum) = (advertised_listeners(node, config), &config.quorum);
    let own = listeners.iter().filter(|it| it.is_for_controllers).map(|it| it.address.port);
    let voters = quorum.voters.iter().map(|voter| voter.address.port);
    let quorum_ports = own.chain(voters).chain(quorum.bootstrap_servers.iter().map(|it| it.port));
    ServingStatement { cluster_id, quorum_ports: quorum_ports.collect(), listeners }
}

pub(crate) fn condition(of_node: &broker::node::Condition) -> Condition {
    Condition {
        offline_log_dirs: of_node
            .offline_log_dirs
            .iter()
            .map(|path| published_path(path))
            .collect(),
        is_voter: of_node.is_voter,
        has_active_controller: of_node.has_active_controller,
    }
}

pub(crate) fn node_statement(config: &BrokerConfig) -> NodeStatement {
    let node = &config.node;
    let roles = [(node.roles.broker, "broker"), (node.roles.controller, "controller")];
    let roles = roles.into_iter().filter(|(has, _)| *has);
    NodeStatement {
        node_id: node.id.0,
        roles: roles.map(|(_, name)| name.to_owned()).collect(),
        log_dirs: node.log_dirs.iter().map(|path| published_path(path)).collect(),
        metadata_log_dir: published_path(&node.metadata_log_dir),
    }
}

pub(crate) fn advertised_listeners(node: &Node, config: &BrokerConfig) -> Vec<ListenerStatement> {
    let listeners = &config.listeners;
    let listeners = listeners.advertised.iter().chain(&listeners.controller_advertised);
    let statements = listeners.map(|listener| {
        let mut bound = node.listeners().iter();
        let bound = bound.find(|bound| bound.name.as_str() == listener.name);
        let bound = bound.map(|bound| bound.address);
        let port = match listener.port {
            0 => bound.map_or(0, |address| address.port()),
            port => port,
        };
        let host = listener.host.clone();
        let host = host.or_else(|| bound.map(|address| address.ip().to_string()));
        ListenerStatement {
            name: listener.name.clone(),
            address: Address::new(host.unwrap_or_default(), port),
            is_for_controllers: config.listeners.controller_names.contains(&listener.name),
        }
    });
    statements.collect()
}
