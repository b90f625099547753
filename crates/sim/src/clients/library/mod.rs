//! Applications on `klamm-client`. The other clients check the node independently of the library;
//! these check the library, with the same faults and the same checkers.

pub(crate) mod copier;
pub(crate) mod producer;

use super::{CLIENTS, ClientParts, PORT};
use client::Cluster;
use context::random::Random;
use std::sync::Arc;

/// A cluster that connects on its first request, so that it can be created during a fault.
pub(crate) fn cluster(parts: &ClientParts, name: &str, random: &Random) -> Cluster {
    let (transport, clock) = (parts.network.node("clients", CLIENTS), parts.clone());
    // Short enough for faults to cause timeouts.
    let timeout_ms = 3_000 + 10 * parts.round_trip_ms.unwrap_or(0);
    let builder = Cluster::builder(&servers(parts))
        .client_id(name)
        .property("request.timeout.ms", timeout_ms.to_string())
        .environment(Arc::new(transport), move || clock.wall_ms(), random.number());
    builder.build().expect("the properties are valid")
}

/// The value of `bootstrap.servers`.
pub(crate) fn servers(parts: &ClientParts) -> String {
    let servers: Vec<_> = parts.brokers.values().map(|ip| format!("{ip}:{PORT}")).collect();
    servers.join(",")
}
