//! The authorizer of a node: evaluates the committed ACLs for each resource that a request names.
//!
//! Not the job of this module: the rules (`security::acl`), and the effect of a denial. Some APIs
//! omit the resource from the response and others return an error; their handlers decide.
//!
//! Invariants:
//! - Without `authorizer.class.name`, everything is allowed.
//! - Until the ACLs are loaded, only super users are allowed. `ControllerNode::check_node` has an
//!   exception for voters that cannot authenticate.
//! - ACLs take effect when the node has read their commit. They do not wait for the metadata cache,
//!   so a log directory that hangs delays no revocation.

mod audit;
mod filter;
#[cfg(test)]
mod tests;

pub use audit::AUDIT_LOGGER;
pub(crate) use audit::logs_changes;
pub use audit::{Change, ChangeKind};
pub use filter::decode_filter;
pub use security::acl::{Operation, Resource, ResourceType};

use crate::metadata_log::CommittedAcls;
use crate::telemetry::{Exposition, GaugeSource, families};
use audit::AuditLog;
use metadata::image::AclsImage;
use net::request_context::{Principal, RequestContext};
use protocol::ids::Offset;
use protocol::{ApiKey, mutant};
use security::acl::{Action, Decision, Policy};
use std::net::IpAddr;
use tokio::sync::watch;

/// The sender of a request. For a forwarded request, this is the client and not the broker.
#[derive(Debug, Clone, Copy)]
pub struct Sender<'a> {
    pub principal: &'a Principal,
    pub host: IpAddr,
    pub api_key: ApiKey,
}

/// One per node, shared by its broker and its controller.
#[derive(Debug)]
pub struct Authorizer {
    policy: Option<Policy>,
    acls: watch::Receiver<Option<CommittedAcls>>,
    audit: AuditLog,
}

impl<'a> From<&'a RequestContext> for Sender<'a> {
    fn from(context: &'a RequestContext) -> Self {
        let connection = &context.connection;
        Self {
            principal: &connection.principal,
            host: connection.peer.ip(),
            api_key: context.api_key,
        }
    }
}

impl Authorizer {
    pub fn new(policy: Option<Policy>, acls: watch::Receiver<Option<CommittedAcls>>) -> Self {
        if let Some(policy) = &policy {
            audit::log_policy(policy);
        }
        Self { policy, acls, audit: AuditLog::default() }
    }

    /// Whether `authorizer.class.name` is set.
    pub const fn is_enabled(&self) -> bool {
        self.policy.is_some()
    }

    /// Whether `klamm.quorum.anonymous.voters` admits a Raft request: the ACLs are not loaded yet,
    /// and a resource without ACLs is open to everyone. A node that authenticates needs no such
    /// exemption, so the log warns about its principal.
    pub fn exempts_voter(&self, principal: &Principal) -> bool {
        let Some(policy) = &self.policy else { return false };
        let is_exempt = policy.allow_everyone_if_no_acl_found && self.acls.borrow().is_none();
        let is_named = *principal != Principal::anonymous();
        if is_exempt && is_named && !policy.super_users.contains(principal) {
            self.audit.log_exempt_voter(principal);
        }
        is_exempt
    }

    /// Whether the sender may do an operation that it has requested. The result is audited.
    pub fn authorise(
        &self,
        sender: Sender<'_>,
        operation: Operation,
        resource: Resource<'_>,
    ) -> bool {
        let audits_allowed = self.is_enabled() && audit::logs_allowed();
        // The reason is copied, so that the ACLs are not locked while the log is written.
        let (is_allowed, reason) = self.decide(sender, operation, resource, |decision| {
            let is_allowed = decision.is_some_and(Decision::is_allowed);
            (is_allowed, (!is_allowed || audits_allowed).then(|| audit::reason(decision)))
        });
        match reason {
            Some(reason) if is_allowed => audit::log_allowed(sender, operation, resource, &reason),
            Some(reason) => self.audit.log_denied(sender, operation, resource, &reason),
            None => {}
        }
        is_allowed
    }

    /// As [`Self::authorise`], but not audited: for filtering, and for a check with an alternative.
    pub fn authorise_silently(
        &self,
        sender: Sender<'_>,
        operation: Operation,
        resource: Resource<'_>,
    ) -> bool {
        self.decide(sender, operation, resource, |it| it.is_some_and(Decision::is_allowed))
    }

    /// Whether the sender may do an operation on at least one resource of a type. Not audited.
    pub fn authorise_by_resource_type(
        &self,
        sender: Sender<'_>,
        operation: Operation,
        resource_type: ResourceType,
    ) -> bool {
        let (Some(policy), Sender { principal, host, .. }) = (&self.policy, sender) else {
            return true;
        };
        match &*self.acls.borrow() {
            Some(acls) => {
                let acls = acls.image.set();
                policy.authorise_by_resource_type(acls, principal, host, operation, resource_type)
            }
            None => policy.super_users.contains(principal),
        }
    }

    /// The operations that the sender may do on a resource, one bit each (KIP-430).
    pub fn authorized_operations(&self, sender: Sender<'_>, resource: Resource<'_>) -> i32 {
        let operations = resource.resource_type().operations().iter();
        operations
            .filter(|operation| self.authorise_silently(sender, **operation, resource))
            .fold(0, |bits, operation| bits | 1 << operation.code())
    }

    /// The ACLs in effect; empty until they are loaded.
    pub fn acls(&self) -> AclsImage {
        self.acls.borrow().as_ref().map(|acls| acls.image.clone()).unwrap_or_default()
    }

    /// A value that changes whenever the result of a check may have changed.
    pub fn version(&self) -> Option<Offset> {
        self.policy.as_ref()?;
        self.acls.borrow().as_ref().map(|acls| acls.version)
    }

    /// Passes the decision to `read`: `None` denies, because the ACLs are not loaded.
    fn decide<T>(
        &self,
        Sender { principal, host, .. }: Sender<'_>,
        operation: Operation,
        resource: Resource<'_>,
        read: impl FnOnce(Option<Decision<'_>>) -> T,
    ) -> T {
        // Without an authorizer, every principal has the rights of a super user.
        let Some(policy) = self.policy.as_ref().filter(|it| !it.super_users.contains(principal))
        else {
            return read(Some(Decision::SuperUser));
        };
        let (acls, action) = (self.acls.borrow(), Action { principal, host, operation, resource });
        let decision = acls.as_ref().map(|acls| policy.authorise(acls.image.set(), action));
        mutant!(all_are_allowed_until_acls_are_loaded:
            decision = decision.or(Some(Decision::SuperUser)));
        read(decision)
    }
}

impl GaugeSource for Authorizer {
    fn collect(&self, exposition: &mut Exposition) {
        if self.is_enabled() {
            exposition.sample(&families::ACL_COUNT, &[], self.acls().count() as u64);
            exposition.sample(&families::AUTHORIZATION_DENIALS, &[], self.audit.denial_count());
        }
    }
}
