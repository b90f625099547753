//! The parts of a node that requests use whatever roles it has. A broker adds partitions and groups
//! ([`crate::broker`]), a controller the quorum.

use crate::client_telemetry::ClientTelemetry;
use crate::listener_security::NodeSecurity;
use config::ServedVersions;
use context::authorisation::{Authorizer, Operation, Resource};
use context::disk_probe::DiskProbe;
use context::effective_config::EffectiveConfig;
use context::environment::Environment;
use context::metadata_cache::MetadataCache;
use context::quotas::Quotas;
use controller::ControllerChannel;
use net::request_context::RequestContext;
use protocol::ErrorCode;
use quorum::Quorum;
use std::fmt;
use std::ops::Deref;
use std::sync::Arc;

pub struct NodeContext {
    pub identity: Identity,
    pub config: Arc<EffectiveConfig>,
    pub environment: Environment,
    pub metadata: Arc<MetadataCache>,
    pub controller: ControllerChannel,
    /// `klamm.protocol.legacy`.
    pub served_versions: ServedVersions,
    pub client_telemetry: Arc<ClientTelemetry>,
    pub security: Arc<NodeSecurity>,
    pub authorizer: Arc<Authorizer>,
    pub quotas: Arc<dyn Quotas>,
    pub disk_probe: DiskProbe,
}

/// A node as its listeners for controllers serve it.
pub(crate) struct ControllerNode {
    pub node: Arc<NodeContext>,
    pub quorum: Arc<Quorum>,
    /// `klamm.quorum.anonymous.voters`.
    pub has_anonymous_voters: bool,
}

/// The ids of a node and its cluster.
pub(crate) type Identity = storage::directories::NodeIdentity;

impl NodeContext {
    /// Whether the client may do an operation that it has requested. The result is audited.
    pub(crate) fn authorise(
        &self,
        context: &RequestContext,
        operation: Operation,
        resource: Resource<'_>,
    ) -> bool {
        self.authorizer.authorise(context.into(), operation, resource)
    }

    /// As [`Self::authorise`], but not audited: for filtering, and for a check with an alternative.
    pub(crate) fn authorise_silently(
        &self,
        context: &RequestContext,
        operation: Operation,
        resource: Resource<'_>,
    ) -> bool {
        self.authorizer.authorise_silently(context.into(), operation, resource)
    }

    /// The operations that the client may do on the cluster, none if it may not describe it.
    pub(crate) fn cluster_operations(&self, context: &RequestContext) -> i32 {
        match self.authorise_silently(context, Operation::Describe, Resource::Cluster) {
            true => self.authorized_operations(context, Resource::Cluster),
            false => 0,
        }
    }

    /// The operations that the client may do on a resource, one bit each.
    pub(crate) fn authorized_operations(
        &self,
        context: &RequestContext,
        resource: Resource<'_>,
    ) -> i32 {
        self.authorizer.authorized_operations(context.into(), resource)
    }
}

impl ControllerNode {
    /// Checks that a node which copies the metadata or votes may do so, and is of this cluster if
    /// it says of which one it is.
    ///
    /// # Errors
    /// The code for that node.
    pub(crate) fn check_node(
        &self,
        context: &RequestContext,
        cluster_id: Option<&str>,
    ) -> Result<(), ErrorCode> {
        // The ACLs are loaded only after an election. Anonymous voters cannot be super users
        // without exempting all anonymous clients from the ACLs.
        let principal = &context.connection.principal;
        let is_exempt = self.has_anonymous_voters && self.authorizer.exempts_voter(principal);
        if !is_exempt && !self.authorise(context, Operation::ClusterAction, Resource::Cluster) {
            return Err(ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
        }
        match cluster_id.is_some_and(|id| id != self.identity.cluster_id) {
            true => Err(ErrorCode::INCONSISTENT_CLUSTER_ID),
            false => Ok(()),
        }
    }
}

impl Deref for ControllerNode {
    type Target = NodeContext;

    fn deref(&self) -> &NodeContext {
        &self.node
    }
}

impl fmt::Debug for NodeContext {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("NodeContext")
            .field("identity", &self.identity)
            .finish_non_exhaustive()
    }
}
