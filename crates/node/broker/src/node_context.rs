//! Holds the state that request handlers use on every node, regardless of the node's roles. A
//! broker adds its partitions and coordinators ([`crate::broker`]), and a controller adds the
//! quorum.

use crate::client_telemetry::ClientTelemetry;
use crate::connection_state::ConnectionState;
use crate::listener_security::NodeSecurity;
use config::ServedVersions;
use context::authorization::{Authorizer, Operation, Resource};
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
    /// The API versions that the node serves, which include the legacy versions if
    /// `klamm.protocol.legacy` is enabled.
    pub served_versions: ServedVersions,
    pub client_telemetry: Arc<ClientTelemetry>,
    pub security: Arc<NodeSecurity>,
    pub authorizer: Arc<Authorizer>,
    pub quotas: Arc<dyn Quotas>,
    pub disk_probe: DiskProbe,
}

/// The state that the request handlers of controller listeners use.
pub(crate) struct ControllerNode {
    pub node: Arc<NodeContext>,
    pub quorum: Arc<Quorum>,
    /// The `klamm.quorum.anonymous.voters` setting, which can admit Raft requests without
    /// authorization while the ACLs are not loaded yet.
    pub has_anonymous_voters: bool,
}

/// The ids of a node and its cluster.
pub(crate) type Identity = storage::directories::NodeIdentity;

impl NodeContext {
    /// Returns whether the client may perform a requested operation on a resource. The decision may
    /// also be written to the audit log.
    pub(crate) fn authorize(
        &self,
        context: &RequestContext,
        operation: Operation,
        resource: Resource<'_>,
    ) -> bool {
        self.authorizer.authorize(context.into(), operation, resource)
    }

    /// Authorizes like [`Self::authorize`], for a request that a connection keeps repeating. The
    /// connection remembers a permission until the ACLs change.
    pub(crate) fn authorize_repeated(
        &self,
        context: &RequestContext,
        operation: Operation,
        resource: Resource<'_>,
    ) -> bool {
        if !self.authorizer.is_enabled() {
            return true;
        }
        let grants = &mut ConnectionState::of(&context.connection).grants;
        self.authorizer.authorize_with(grants, context.into(), operation, resource)
    }

    /// Authorizes like [`Self::authorize`], but without an audit log entry. Use this function to
    /// filter results, and for a check whose failure falls back to another permission.
    pub(crate) fn authorize_silently(
        &self,
        context: &RequestContext,
        operation: Operation,
        resource: Resource<'_>,
    ) -> bool {
        self.authorizer.authorize_silently(context.into(), operation, resource)
    }

    /// Returns the bit set of the operations that the client may perform on the cluster, or 0 if
    /// the client may not describe the cluster.
    pub(crate) fn cluster_operations(&self, context: &RequestContext) -> i32 {
        match self.authorize_silently(context, Operation::Describe, Resource::Cluster) {
            true => self.authorized_operations(context, Resource::Cluster),
            false => 0,
        }
    }

    /// Returns the operations that the client may perform on a resource, as a bit set with one bit
    /// for each operation.
    pub(crate) fn authorized_operations(
        &self,
        context: &RequestContext,
        resource: Resource<'_>,
    ) -> i32 {
        self.authorizer.authorized_operations(context.into(), resource)
    }
}

impl ControllerNode {
    /// Checks a request with which another node replicates the metadata or takes part in an
    /// election. The sender needs CLUSTER_ACTION on the cluster, unless
    /// `klamm.quorum.anonymous.voters` exempts the request. If the request has a cluster id, the id
    /// must match this node's.
    ///
    /// # Errors
    /// Returns CLUSTER_AUTHORIZATION_FAILED or INCONSISTENT_CLUSTER_ID, for the response to the
    /// sender.
    pub(crate) fn check_node(
        &self,
        context: &RequestContext,
        cluster_id: Option<&str>,
    ) -> Result<(), ErrorCode> {
        // The ACLs are loaded only after an election, so until then only super users could vote.
        // Making anonymous voters super users would exempt all anonymous clients from the ACLs, so
        // `klamm.quorum.anonymous.voters` exempts only the quorum's requests.
        let principal = &context.connection.principal;
        let is_exempt = self.has_anonymous_voters && self.authorizer.exempts_voter(principal);
        if !is_exempt && !self.authorize(context, Operation::ClusterAction, Resource::Cluster) {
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
