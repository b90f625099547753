//! Checks that the ports of a node are free, before a command writes, starts or stops anything.

use std::net::TcpListener;

use anyhow::Result;
use broker::node::StartError;
use config::BrokerConfig;
use net::transport::Address;

use crate::occupants::name_occupant;

/// Checks that a listener can be opened.
///
/// # Errors
/// Fails if the port cannot be bound. If another process holds the port, the error names it.
pub fn check_free(name: &str, host: &str, port: u16) -> Result<()> {
    match TcpListener::bind((host, port)) {
        Ok(_) => Ok(()),
        Err(source) => {
            let address = Address::new(host, port);
            let error = StartError::Listen { name: name.to_owned(), address, source };
            Err(name_occupant(error.into(), true))
        }
    }
}

/// Checks that a node can open its listeners. Skips the ports that the node already `has`.
///
/// # Errors
/// Fails if a port cannot be bound.
pub fn check_listeners(config: &BrokerConfig, has: impl Fn(u16) -> bool) -> Result<()> {
    let listeners = config.listeners.listeners.iter();
    let listeners = listeners.map(|listener| {
        // A listener without a host binds to all interfaces.
        let host = listener.host.as_deref().unwrap_or("0.0.0.0");
        (listener.name.as_str(), host, listener.port)
    });
    let of_metrics = config.metrics.listener.iter();
    let of_metrics = of_metrics.map(|it| ("klamm.metrics.listener", it.host.as_str(), it.port));
    for (name, host, port) in listeners.chain(of_metrics).filter(|(_, _, port)| !has(*port)) {
        check_free(name, host, port)?;
    }
    Ok(())
}
