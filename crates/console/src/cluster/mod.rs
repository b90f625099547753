//! The state of the cluster: its poller, and the figures that pages derive from it.
//!
//! Invariants:
//! - The number of requests grows with the brokers, not with the partitions or the open tabs.
//! - A broker that fails leaves a [`Gap`]; the data of the others is still returned.
//! - Each poller has its own connections, so on a slow link its large responses delay no request
//!   of a page or of another poller.

mod details;
mod interest;
mod monitor;
pub(crate) mod nodes;
mod rates;
pub(crate) mod topics;
pub(crate) mod transactions;

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use balancer::SharedStore;
use client::admin::AclOperation;
use client::probe::Probe;
use client::{Address, Admin, Cluster};
use inspection::SILENCE;
use protocol::generated::{DescribeClusterRequest, MetadataRequest};
use serde::Serialize;
use tokio::time::sleep;

use crate::error::{ApiError, Result};

pub(crate) use details::{Details, Offsets};
pub(crate) use interest::Interest;
pub(crate) use monitor::{ClusterView, Monitor};

/// The timeout of a call that a person waits for, retries included.
pub(crate) const CALL_TIMEOUT: Duration = Duration::from_secs(10);
/// The time for which a page waits for the first result of a poller.
pub(crate) const FIRST_POLL_TIMEOUT: Duration = Duration::from_secs(30);
const LIVENESS_INTERVAL: Duration = Duration::from_millis(500);

/// The clients for the requests of an identity's pages, or for one of its pollers.
#[derive(Debug, Clone)]
pub(crate) struct Clients {
    pub cluster: Cluster,
    pub admin: Admin,
    pub probe: Probe,
    pub balancer: Arc<SharedStore>,
    /// Uses the connections of the pages.
    liveness: Probe,
}

/// Data that is missing from a response, and the reason.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Gap {
    pub node: i32,
    pub message: String,
}

impl Clients {
    pub(crate) fn new(cluster: &Cluster) -> client::Result<Self> {
        let admin = Admin::new(cluster)?.with_timeout(CALL_TIMEOUT);
        Ok(Self {
            cluster: cluster.clone(),
            balancer: Arc::new(SharedStore::new(&admin)),
            admin,
            probe: Probe::new(cluster, SILENCE),
            liveness: Probe::new(cluster, SILENCE),
        })
    }

    /// The clients of a poller, which has `cluster` to itself.
    pub(crate) fn for_poller(&self, cluster: &Cluster) -> client::Result<Self> {
        Ok(Self { liveness: self.liveness.clone(), ..Self::new(cluster)? })
    }

    /// Runs a transfer while its broker responds to small requests. A timeout alone could not tell
    /// a slow link from a broker that hangs.
    pub(crate) async fn while_responding<T>(
        &self,
        address: &Address,
        transfer: impl Future<Output = Result<T>>,
    ) -> Result<T> {
        let silence = async {
            loop {
                sleep(LIVENESS_INTERVAL).await;
                let (probe, address) = (self.liveness.clone(), address.clone());
                // A task of its own, because a canceled request closes its connection.
                let checked = net::spawn(async move {
                    let no_topics =
                        MetadataRequest { topics: Some(Vec::new()), ..Default::default() };
                    probe.send(&address, &no_topics).await.err()
                });
                if let Ok(Some(error)) = checked.await {
                    return error;
                }
            }
        };
        tokio::select! {
            biased;
            result = transfer => result,
            error = silence => Err(error.into()),
        }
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
