//! Implements the node's authorizer, which evaluates the committed ACLs for each resource that a
//! request names.
//!
//! The rules of evaluation are in `security::acl`. Each request handler decides the effect of a
//! denial: some APIs omit the resource from the response, and others return an error.
//!
//! Invariants:
//! - If `authorizer.class.name` is not set, everything is allowed.
//! - Until the ACLs are loaded, only super users are allowed. `ControllerNode::check_node` makes an
//!   exception for voters that cannot authenticate.
//! - An ACL takes effect as soon as the node has read its committed record. ACLs do not wait for
//!   the metadata cache, so a hanging log directory cannot delay a revocation.

mod audit;
mod filter;
mod grants;
#[cfg(test)]
mod tests;

pub use audit::AUDIT_LOGGER;
pub(crate) use audit::logs_changes;
pub use audit::{Change, ChangeKind};
pub use filter::decode_filter;
pub use grants::Grants;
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

/// The sender of a request. For a forwarded request, the sender is the original client and not the
/// forwarding broker.
#[derive(Debug, Clone, Copy)]
pub struct Sender<'a> {
    pub principal: &'a Principal,
    pub host: IpAddr,
    pub api_key: ApiKey,
}

/// The evaluator of ACLs for requests. A node has one authorizer, which its broker and its
/// controller share.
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

    /// Returns whether ACLs are enforced, which is the case if `authorizer.class.name` is set.
    pub const fn is_enabled(&self) -> bool {
        self.policy.is_some()
    }

    /// Returns whether `klamm.quorum.anonymous.voters` may exempt a Raft request from
    /// authorization. That is the case if ACLs are enforced but not loaded yet, and
    /// `allow.everyone.if.no.acl.found` is true. An authenticated node should be a super user
    /// instead, so a warning is logged if such a node needs the exemption.
    pub fn exempts_voter(&self, principal: &Principal) -> bool {
        let Some(policy) = &self.policy else { return false };
        let is_exempt = policy.allow_everyone_if_no_acl_found && self.acls.borrow().is_none();
        let is_named = *principal != Principal::anonymous();
        if is_exempt && is_named && !policy.super_users.contains(principal) {
            self.audit.log_exempt_voter(principal);
        }
        is_exempt
    }

    /// Returns whether the sender may perform `operation` on `resource`. A denial goes to the audit
    /// log, which limits repeats. An allowed operation is audited only at DEBUG level, and only if
    /// ACLs are enforced.
    pub fn authorize(
        &self,
        sender: Sender<'_>,
        operation: Operation,
        resource: Resource<'_>,
    ) -> bool {
        let audits_allowed = self.is_enabled() && audit::logs_allowed();
        // Copy the reason out of the decision, so that the lock on the ACLs is released before the
        // audit log is written.
        let (is_allowed, reason) = self.decide(sender, operation, resource, |decision| {
            let is_allowed = decision.is_some_and(Decision::is_allowed);
            (is_allowed, (!is_allowed || audits_allowed).then(|| audit::reason(decision)))
        });
        if let Some(reason) = reason {
            let Sender { principal, host, .. } = sender;
            let Action { operation, resource, .. } =
                Action { principal, host, operation, resource }.effective();
            if is_allowed {
                audit::log_allowed(sender, operation, resource, &reason);
            } else {
                self.audit.log_denied(sender, operation, resource, &reason);
            }
        }
        is_allowed
    }

    /// Works like [`Self::authorize`], but writes nothing to the audit log. Use this method to
    /// filter results, or when another permission can also allow the request.
    pub fn authorize_silently(
        &self,
        sender: Sender<'_>,
        operation: Operation,
        resource: Resource<'_>,
    ) -> bool {
        self.decide(sender, operation, resource, |it| it.is_some_and(Decision::is_allowed))
    }

    /// Returns whether the sender may perform `operation` on at least one resource of the given
    /// type. Writes nothing to the audit log.
    pub fn authorize_by_resource_type(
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
                policy.authorize_by_resource_type(acls, principal, host, operation, resource_type)
            }
            None => policy.super_users.contains(principal),
        }
    }

    /// Returns the operations that the sender may perform on `resource`, as a bit field with one
    /// bit per operation code (KIP-430).
    pub fn authorized_operations(&self, sender: Sender<'_>, resource: Resource<'_>) -> i32 {
        let operations = resource.resource_type().operations().iter();
        operations
            .filter(|operation| self.authorize_silently(sender, **operation, resource))
            .fold(0, |bits, operation| bits | 1 << operation.code())
    }

    /// Returns the committed ACLs, which are empty until the ACLs have been loaded.
    pub fn acls(&self) -> AclsImage {
        self.acls.borrow().as_ref().map(|acls| acls.image.clone()).unwrap_or_default()
    }

    /// Returns a version that changes whenever the ACLs change, so that callers can cache
    /// decisions. Returns `None` if ACLs are not enforced or not loaded yet.
    pub fn version(&self) -> Option<Offset> {
        self.policy.as_ref()?;
        self.acls.borrow().as_ref().map(|acls| acls.version)
    }

    /// Evaluates the ACLs and passes the decision to `read`. A decision of `None` means that the
    /// operation is denied because the ACLs are not loaded yet.
    fn decide<T>(
        &self,
        Sender { principal, host, .. }: Sender<'_>,
        operation: Operation,
        resource: Resource<'_>,
        read: impl FnOnce(Option<Decision<'_>>) -> T,
    ) -> T {
        // If ACLs are not enforced, every principal has the rights of a super user.
        let Some(policy) = self.policy.as_ref().filter(|it| !it.super_users.contains(principal))
        else {
            return read(Some(Decision::SuperUser));
        };
        let (acls, action) = (self.acls.borrow(), Action { principal, host, operation, resource });
        let decision = acls.as_ref().map(|acls| policy.authorize(acls.image.set(), action));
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
