//! Decides whether `controller.quorum.bootstrap.servers` names only this controller.
//!
//! Invariant: a server counts as another node unless there is evidence that it is this node.
//! Mistaking another node for this node would start a second cluster with the same id, whereas the
//! opposite mistake only causes an error message.

use std::net::IpAddr;

use config::{BrokerConfig, HostPort, Listener};
use net::transport::{Address, Transport};

/// Returns whether any bootstrap server is another node.
pub(super) async fn has_other_controllers(
    transport: &dyn Transport,
    config: &BrokerConfig,
) -> bool {
    if config.settings().is_preset("controller.quorum.bootstrap.servers") {
        return false;
    }
    for server in &config.quorum.bootstrap_servers {
        if !is_own(transport, config, server).await {
            return true;
        }
    }
    false
}

async fn is_own(transport: &dyn Transport, config: &BrokerConfig, server: &HostPort) -> bool {
    let listeners = &config.listeners;
    let has_host = |listener: &Listener| {
        listener.host.as_ref().is_some_and(|host| host.eq_ignore_ascii_case(&server.host))
    };
    let has_port = |listener: &&Listener| listener.port == server.port;
    if listeners.controller_advertised.iter().filter(has_port).any(has_host) {
        return true;
    }
    let Some(listener) = listeners.of_controller().find(has_port) else {
        return false;
    };
    let is_wildcard = |host: &str| host.parse().is_ok_and(|ip: IpAddr| ip.is_unspecified());
    let named = transport.resolve(&server.host).await.unwrap_or_default();
    // A listener that was derived for a single node is on loopback, whatever the server's name.
    let is_derived = config.settings().is_preset("listeners");
    if let Some(bound) = listener.host.as_deref().filter(|host| !is_wildcard(host) && !is_derived) {
        let bound = transport.resolve(bound).await.unwrap_or_default();
        return names_one_node(&named, named.iter().filter(|ip| bound.contains(ip)).count());
    }
    let mut local_count = 0;
    for ip in &named {
        local_count += usize::from(transport.bind(&Address::new(ip.to_string(), 0)).await.is_ok());
    }
    if local_count > 0 {
        return names_one_node(&named, local_count);
    }
    // A pod's name may not resolve until the pod is ready, and a service has its own address.
    let first_label = |name: &str| name.split('.').next().unwrap_or(name).to_ascii_lowercase();
    let is_host_name = first_label(&server.host) == first_label(&transport.host_name());
    // Containers behind port mappings share their advertised host, and differ only in the port.
    let is_own_service = listeners.advertised.iter().any(has_host)
        && !listeners.controller_advertised.iter().any(has_host)
        && !config.quorum.joins;
    named.is_empty() && (is_host_name || server.host == "localhost") || is_own_service
}

/// Returns whether a host name with these addresses names only this node, which owns `own_count` of
/// the addresses. The name of a headless service also resolves to other pods.
fn names_one_node(addresses: &[IpAddr], own_count: usize) -> bool {
    own_count > 0 && (own_count == addresses.len() || addresses.iter().all(IpAddr::is_loopback))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_of_several_pods_is_not_this_node() {
        let pods: [IpAddr; 2] = [[10, 0, 0, 1].into(), [10, 0, 0, 2].into()];
        let loopback = ["127.0.0.1", "::1"].map(|address| address.parse().unwrap());
        assert!(names_one_node(&pods[..1], 1) && names_one_node(&loopback, 1));
        assert!(!names_one_node(&pods, 1) && !names_one_node(&[], 0));
    }
}
