//! The nodes of a cluster and their registrations.

use protocol::ApiKey;
use protocol::generated::{
    DescribeClusterRequest, UnregisterBrokerRequest, UnregisterControllerRequest,
};

use super::Admin;
use super::call::{Call, Route};
use super::retry::Attempt;
use crate::{Error, Result};

/// The endpoint types in DescribeCluster (KIP-919).
const BROKERS: i8 = 1;
const CONTROLLERS: i8 = 2;

/// The identity and the nodes of a cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClusterDescription {
    /// The id of the cluster.
    pub cluster_id: String,
    /// The active controller. Brokers in KRaft mode name an arbitrary broker instead.
    pub controller_id: Option<i32>,
    /// The brokers, or the controllers if the client is connected to controllers; ordered by id.
    pub nodes: Vec<NodeDescription>,
}

/// A broker or a controller.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeDescription {
    /// Its `node.id`.
    pub id: i32,
    /// The advertised host.
    pub host: String,
    /// The advertised port.
    pub port: i32,
    /// Its `broker.rack`.
    pub rack: Option<String>,
    /// Whether it is registered, but excluded from serving clients.
    pub is_fenced: bool,
}

impl Admin {
    /// Describes the cluster and its running nodes.
    ///
    /// ```no_run
    /// # async fn example(admin: klamm_client::Admin) -> klamm_client::Result<()> {
    /// for node in admin.describe_cluster().await?.nodes {
    ///     println!("{} at {}:{}", node.id, node.host, node.port);
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// When no node responds in time.
    pub async fn describe_cluster(&self) -> Result<ClusterDescription> {
        self.describe_nodes(false).await
    }

    /// Describes the cluster, including its fenced brokers (KIP-1073).
    ///
    /// # Errors
    /// When no node responds in time, or the cluster is older than Kafka 4.0.
    pub async fn describe_cluster_with_fenced_brokers(&self) -> Result<ClusterDescription> {
        self.describe_nodes(true).await
    }

    /// Removes the registration of a broker.
    ///
    /// # Errors
    /// When the controller rejects the request or does not respond in time.
    pub async fn unregister_broker(&self, broker_id: i32) -> Result<()> {
        let call = Call::change("unregisterBroker").served_by_controllers();
        let send = |attempt: Attempt| async move {
            let response = attempt.send(&UnregisterBrokerRequest { broker_id }, 0).await?;
            let response = response.decode()?;
            Error::check(response.error_code, response.error_message.as_deref())
        };
        self.call(call, self.broker_or_active_controller(), send).await
    }

    /// Removes the registration of a controller.
    ///
    /// # Errors
    /// When the controller rejects the request or does not respond in time.
    pub async fn unregister_controller(&self, controller_id: i32) -> Result<()> {
        let call = Call::change("unregisterController").served_by_controllers();
        let send = |attempt: Attempt| async move {
            let response = attempt.send(&UnregisterControllerRequest { controller_id }, 0).await?;
            let response = response.decode()?;
            Error::check(response.error_code, response.error_message.as_deref())
        };
        self.call(call, self.broker_or_active_controller(), send).await
    }

    /// The current ids of the brokers, for a call that goes to all of them.
    pub(super) async fn broker_ids(&self, call: Call) -> Result<Vec<i32>> {
        let metadata = self.call(call, Route::Any, |_| self.cluster.refresh(&[])).await?;
        Ok(metadata.nodes().iter().map(|node| node.id).collect())
    }

    async fn describe_nodes(&self, include_fenced_brokers: bool) -> Result<ClusterDescription> {
        let endpoint_type = if self.cluster.is_controllers() { CONTROLLERS } else { BROKERS };
        let request =
            &DescribeClusterRequest { endpoint_type, include_fenced_brokers, ..Default::default() };
        let send = |attempt: Attempt| async move {
            let is_supported = attempt.connection.version(ApiKey::DescribeCluster, 2).is_ok();
            if !is_supported && !include_fenced_brokers {
                return self.describe_cluster_by_metadata().await;
            }
            let response = attempt.send(request, 2).await?;
            let response = response.decode()?;
            Error::check(response.error_code, response.error_message.as_deref())?;
            let nodes = response.brokers.into_iter().map(|node| NodeDescription {
                id: node.broker_id,
                host: node.host.into_owned(),
                port: node.port,
                rack: node.rack.map(Into::into),
                is_fenced: node.is_fenced,
            });
            Ok(ClusterDescription {
                cluster_id: response.cluster_id.into_owned(),
                controller_id: Some(response.controller_id).filter(|id| *id >= 0),
                nodes: nodes.collect(),
            })
        };
        let call = Call::idempotent("listNodes").served_by_controllers();
        let mut description = self.call(call, Route::Any, send).await?;
        description.nodes.sort_by_key(|node| node.id);
        Ok(description)
    }

    /// For brokers before Kafka 2.8.
    async fn describe_cluster_by_metadata(&self) -> Result<ClusterDescription> {
        let metadata = self.cluster.refresh(&[]).await?;
        let nodes = metadata.nodes().iter().map(|node| NodeDescription {
            id: node.id,
            host: node.address.host.clone(),
            port: node.address.port.into(),
            rack: node.rack.clone(),
            is_fenced: false,
        });
        Ok(ClusterDescription {
            cluster_id: metadata.cluster_id().unwrap_or_default().to_owned(),
            controller_id: metadata.controller_id(),
            nodes: nodes.collect(),
        })
    }
}
