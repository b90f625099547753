//! The state of the cluster: its poller, and the figures that pages derive from it.
//!
//! Invariants:
//! - The number of requests grows with the brokers, not with the partitions or the open tabs.
//! - A broker that fails leaves a [`Gap`]; the data of the others is still returned.

mod details;
mod monitor;
pub(crate) mod nodes;
mod rates;
pub(crate) mod topics;
pub(crate) mod transactions;

use std::fmt::Display;
use std::time::Duration;

use client::admin::AclOperation;
use client::probe::Probe;
use client::{Admin, Cluster};
use protocol::generated::DescribeClusterRequest;
use serde::Serialize;
use tools::cluster::SILENCE;

use crate::error::{ApiError, Result};

pub(crate) use details::{Details, Offsets};
pub(crate) use monitor::{ClusterView, Monitor};

/// The timeout of a call that a person waits for, retries included.
pub(crate) const CALL_TIMEOUT: Duration = Duration::from_secs(10);

/// The clients of one identity.
#[derive(Debug, Clone)]
pub(crate) struct Clients {
    pub cluster: Cluster,
    pub admin: Admin,
    pub probe: Probe,
}

/// Data that is missing from a response, and the reason.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Gap {
    pub node: i32,
    pub message: String,
}

impl Clients {
    pub(crate) fn new(cluster: &Cluster) -> client::Result<Self> {
        Ok(Self {
            cluster: cluster.clone(),
            admin: Admin::new(cluster)?.with_timeout(CALL_TIMEOUT),
            probe: Probe::new(cluster, SILENCE),
        })
    }

    /// Fails unless the ACLs allow this operation on the cluster.
    pub(crate) async fn require(&self, operation: AclOperation) -> Result<()> {
        let address = self.probe.responding_broker().await;
        let address = address.ok_or_else(|| ApiError::unavailable("no broker responds"))?;
        let request = DescribeClusterRequest {
            include_cluster_authorized_operations: true,
            ..Default::default()
        };
        let response = self.probe.send(&address, &request).await?;
        match response.decode()?.cluster_authorized_operations & (1 << operation.code()) {
            0 => {
                Err(ApiError::forbidden(format!("you need {operation} permission on the cluster")))
            }
            _ => Ok(()),
        }
    }
}

impl Gap {
    pub(crate) fn new(node: i32, message: impl Display) -> Self {
        Self { node, message: message.to_string() }
    }
}
