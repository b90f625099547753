//! The admin client: topics, configurations, groups, offsets, quotas, credentials, ACLs, features,
//! replicas, transactions and the controller quorum. Calls have the names of Kafka's Java client.
//!
//! A call on several items returns an outcome for each of them. It sends one request to each node,
//! and retries only the items that failed.
//!
//! Invariants:
//! - A call ends within its timeout (`default.api.timeout.ms`).
//! - A change is sent again only if it is known not to have been applied.
//! - A request that may wait for the controller never delays one that a broker serves itself.

mod acls;
mod call;
mod cluster;
mod configs;
mod features;
mod groups;
mod machines;
mod offsets;
mod partitions;
mod quorum;
mod quotas;
mod rebalances;
mod replicas;
mod retry;
mod routes;
mod scram;
mod share_groups;
mod streams_groups;
#[cfg(test)]
mod tests;
mod tokens;
mod topics;
mod transactions;

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use crate::backoff::RetryBackoff;
use crate::properties::invalid;
use crate::{Cluster, Properties, PropertyError, Purpose, Result};

pub use cluster::{ClusterDescription, NodeDescription};
pub use configs::{
    ConfigEntry, ConfigOp, ConfigResource, ConfigResourceType, ConfigSource, ConfigSynonym,
};
pub use features::{FeatureMetadata, UpgradeType};
pub use groups::{ConsumerGroupDescription, GroupListing, GroupType, MemberDescription};
pub use machines::remote_member;
pub use offsets::{ListedOffset, OffsetSpec};
pub use quorum::{QuorumInfo, QuorumReplica, VoterEndpoint};
pub use quotas::{ClientQuotaEntity, QuotaMatch, QuotaOp};
pub use rebalances::Rebalance;
pub use replicas::{ElectionType, LogDirDescription, Reassignment, ReplicaInfo};
pub use scram::{ScramCredentialChange, ScramCredentialInfo};
pub use security::Principal;
pub use security::acl::{
    AclBinding, AclFilter, Operation as AclOperation, PatternFilter, PatternType,
    Permission as AclPermission, ResourceType,
};
pub use security::sasl::delegation::TokenHmac;
pub use security::sasl::scram::ScramMechanism;
pub use share_groups::ShareOffset;
pub use streams_groups::{MemberTasks, StreamsGroupDescription};
pub use tokens::{DelegationToken, NewDelegationToken};
pub use topics::{NewPartitions, NewTopic, PartitionDescription, TopicDescription};
pub use transactions::{
    ActiveProducer, DescribedTransaction, ListedTransaction, OpenTransaction, TransactionFilter,
};

/// The outcome for each item of a call.
pub type Outcomes<K, T = ()> = BTreeMap<K, Result<T>>;

/// Kafka's default of `default.api.timeout.ms`.
const API_TIMEOUT: Duration = Duration::from_secs(60);
/// Kafka's default of `request.timeout.ms`.
const REQUEST_TIMEOUT_MS: u64 = 30_000;

/// Administers a cluster. Clones share their connections.
///
/// Connected to controllers (`bootstrap.controllers`), it serves the calls on the cluster,
/// configurations, ACLs, features, reassignments and the quorum. Other calls then fail with
/// `UNSUPPORTED_ENDPOINT_TYPE`.
///
/// ```no_run
/// use klamm_client::admin::NewTopic;
/// use klamm_client::{Admin, Cluster};
///
/// # async fn example() -> klamm_client::Result<()> {
/// let cluster = Cluster::builder("localhost:9092").connect().await?;
/// let admin = Admin::new(&cluster)?;
/// for (name, outcome) in admin.create_topics(&[NewTopic::new("orders", 6, 3)]).await {
///     outcome?;
///     println!("created {name}");
/// }
/// # Ok(())
/// # }
/// ```
#[derive(Clone)]
pub struct Admin {
    cluster: Cluster,
    /// The connections for requests that may wait for the controller.
    slow_connections: Purpose,
    timeout: Duration,
    backoff: RetryBackoff,
    /// `retries`.
    retry_count_max: u32,
}

impl Admin {
    /// An admin client with the properties of the cluster.
    ///
    /// # Errors
    /// When a property is invalid.
    pub fn new(cluster: &Cluster) -> Result<Self> {
        let properties = cluster.properties();
        // Without effect: no metrics are pushed.
        properties.get("enable.metrics.push");
        Ok(Self {
            cluster: cluster.clone(),
            slow_connections: cluster.dedicated(),
            timeout: api_timeout(properties)?,
            backoff: RetryBackoff::read(properties, cluster)?,
            retry_count_max: properties.number("retries")?.unwrap_or(u32::MAX),
        })
    }

    /// The same client with another timeout for its calls.
    #[must_use]
    pub fn with_timeout(&self, timeout: Duration) -> Self {
        Self { timeout, ..self.clone() }
    }

    /// The cluster that it administers.
    pub const fn cluster(&self) -> &Cluster {
        &self.cluster
    }
}

impl fmt::Debug for Admin {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Admin").field("timeout", &self.timeout).finish_non_exhaustive()
    }
}

/// The timeout of a call: `default.api.timeout.ms`. As in Kafka, it is never shorter than
/// `request.timeout.ms`.
///
/// # Errors
/// When one of the two is invalid, or they contradict each other.
pub fn api_timeout(properties: &Properties) -> Result<Duration, PropertyError> {
    let name = "default.api.timeout.ms";
    let request = properties.milliseconds_or("request.timeout.ms", REQUEST_TIMEOUT_MS)?;
    match properties.milliseconds(name)? {
        None => Ok(API_TIMEOUT.max(request)),
        Some(timeout) if timeout < request => {
            let reason = "Value must be no smaller than that of request.timeout.ms";
            Err(invalid(name, &timeout.as_millis().to_string(), reason))
        }
        Some(timeout) => Ok(timeout),
    }
}
