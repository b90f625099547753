//! Connects to a running node with that node's own credentials. `klamm server restart`, for
//! example, queries a secured listener with the certificate and login that the node uses for other
//! nodes.

use std::sync::Arc;

use anyhow::{Context, Result};
use broker::node::{NodeCredentials, check_identity_providers};
use client::{Cluster, ClusterBuilder};
use config::{BrokerConfig, SecurityConfig};
use net::clock;
use net::transport::tcp::{TcpOptions, TcpTransport};
use process::statement::{ListenerStatement, ServingStatement};
use security::tls::Timestamp;
use storage::disk;

pub(super) struct OwnAccess {
    config: SecurityConfig,
    credentials: NodeCredentials,
}

/// The configuration and address of the node in this process, available once the node is ready.
#[derive(Debug, Clone)]
pub struct OwnNode {
    pub config: BrokerConfig,
    /// The listener that other brokers use, unless the node is only a controller.
    listener: Option<ListenerStatement>,
}

impl OwnNode {
    pub(crate) fn new(config: &BrokerConfig, serving: &ServingStatement) -> Self {
        let name = &config.listeners.inter_broker_name;
        let listener = serving.listeners.iter().find(|listener| listener.name == *name).cloned();
        Self { config: config.clone(), listener }
    }

    /// Returns a builder for a client that connects to the node as another broker would.
    ///
    /// # Errors
    /// Fails if the node is not a broker, or its key store or trust store cannot be used.
    pub fn cluster(&self) -> Result<ClusterBuilder> {
        self.cluster_with(self.config.security.clone())
    }

    /// Like [`Self::cluster`], with security settings that may have changed since the start.
    pub(crate) fn cluster_with(&self, security: SecurityConfig) -> Result<ClusterBuilder> {
        let listener = self.listener.as_ref().context("the node is not a broker")?;
        Ok(OwnAccess::load(security)?.builder(listener))
    }
}

impl OwnAccess {
    /// Loads the node's credentials. Fails if a key store, trust store or OAuth key set is
    /// unusable.
    pub(super) fn load(config: SecurityConfig) -> Result<Self> {
        let (disk, now) = (disk::for_command(), Timestamp(clock::wall_ms() / 1000));
        let credentials = process::runtime::run(async {
            let mut credentials = NodeCredentials::load(&disk, &config, now).await?;
            let transport = Arc::new(TcpTransport::new(TcpOptions::default()));
            credentials.problems.extend(check_identity_providers(&disk, transport, &config).await?);
            Ok(credentials)
        })?;
        Ok(Self { config, credentials })
    }

    /// The reasons for which the node or its clients would be rejected after a restart.
    pub(super) fn problems(&self) -> &[String] {
        &self.credentials.problems
    }

    /// Returns the listeners that are unsecured or that the node has credentials for. Broker
    /// listeners come before controller listeners.
    pub(super) fn listeners<'a>(
        &self,
        serving: &'a ServingStatement,
    ) -> impl Iterator<Item = &'a ListenerStatement> {
        serving.listeners.iter().filter(|listener| {
            self.config.listeners.get(&listener.name).is_none_or(|secured| secured.is_outgoing)
        })
    }

    pub(super) fn builder(&self, listener: &ListenerStatement) -> ClusterBuilder {
        let security = self.credentials.listeners.get(&listener.name).cloned();
        let builder = Cluster::builder(&listener.address.to_string());
        let builder = builder.loaded_security(security.unwrap_or_default());
        if listener.is_for_controllers { builder.controllers() } else { builder }
    }
}
