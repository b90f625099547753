//! Evaluates an action against the ACLs, and names the reason for the result.
//!
//! The order: a super user is allowed; a matching Deny denies; a matching Allow allows; a resource
//! without any ACL follows `allow.everyone.if.no.acl.found`; everything else is denied.

use std::collections::BTreeSet;
use std::fmt;
use std::net::IpAddr;

use protocol::mutant;
use protocol::topic_names::BALANCER;

use super::binding::{AclBinding, Resource};
use super::kinds::{Operation, PatternType, Permission, ResourceType};
use super::set::{AclSet, Rules, for_host};
use crate::Principal;

/// An operation that a client attempts on a resource.
#[derive(Debug, Clone, Copy)]
pub struct Action<'a> {
    pub principal: &'a Principal,
    /// The address of the client.
    pub host: IpAddr,
    pub operation: Operation,
    pub resource: Resource<'a>,
}

impl Action<'_> {
    /// Returns the action whose ACLs decide on this action.
    ///
    /// The brokers execute the records of the balancer's topic with their own rights. A writer
    /// therefore needs the permission to reassign partitions, not just a wildcard for topics.
    #[must_use]
    pub fn effective(self) -> Self {
        match (self.operation, self.resource) {
            (Operation::Write, Resource::Topic(BALANCER)) => {
                Self { operation: Operation::Alter, resource: Resource::Cluster, ..self }
            }
            _ => self,
        }
    }
}

/// The reason why an action is allowed or denied.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Decision<'a> {
    /// Allowed: the principal is in `super.users`.
    SuperUser,
    /// Allowed or denied by this ACL, according to its permission.
    Acl(&'a AclBinding),
    /// No ACL of any principal applies to the resource.
    NoAclFound {
        /// The value of `allow.everyone.if.no.acl.found`, which decides.
        allow_everyone: bool,
    },
    /// Denied: the resource has ACLs, but none for this principal, host and operation.
    NoMatch,
}

impl Decision<'_> {
    pub fn is_allowed(self) -> bool {
        match self {
            Self::SuperUser => true,
            Self::Acl(acl) => acl.permission == Permission::Allow,
            Self::NoAclFound { allow_everyone } => allow_everyone,
            Self::NoMatch => false,
        }
    }
}

impl fmt::Display for Decision<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::SuperUser => formatter.write_str("the principal is a super user"),
            Self::Acl(acl) => write!(formatter, "the ACL {acl}"),
            Self::NoAclFound { allow_everyone } => write!(
                formatter,
                "the resource has no ACLs, and allow.everyone.if.no.acl.found is {allow_everyone}"
            ),
            Self::NoMatch => formatter
                .write_str("no ACL of the resource matches the principal, host and operation"),
        }
    }
}

/// The settings of the authorizer.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Policy {
    /// `super.users`. `User:*` is not a wildcard here.
    pub super_users: BTreeSet<Principal>,
    /// `allow.everyone.if.no.acl.found`.
    pub allow_everyone_if_no_acl_found: bool,
}

impl Policy {
    /// Parses the value of `super.users`: principals, separated by semicolons. The error is the
    /// first entry that is not a principal.
    pub fn parse_super_users(list: &str) -> Result<BTreeSet<Principal>, &str> {
        list.split(';')
            .map(str::trim)
            .filter(|entry| !entry.is_empty())
            .map(|entry| {
                entry.split_once(':').map(|(kind, name)| Principal::new(kind, name)).ok_or(entry)
            })
            .collect()
    }

    /// Decides on `action`, without allocating.
    pub fn authorize<'a>(&self, acls: &'a AclSet, action: Action<'_>) -> Decision<'a> {
        let Action { principal, host, operation, resource } = action.effective();
        if self.super_users.contains(principal) {
            return Decision::SuperUser;
        }
        let rules = acls.rules_of(principal);
        let find = |permission: Permission| {
            rules
                .clone()
                .filter(|rules| rules.resource_type == resource.resource_type())
                .filter(|rules| rules.permission == permission)
                .filter(|rules| rules.operation.applies_to(permission, operation))
                .find_map(|rules| for_host(rules.patterns.matching(resource.name()), host).next())
        };
        let denial = find(Permission::Deny);
        mutant!(allow_wins_over_deny:
            denial = denial.filter(|_| find(Permission::Allow).is_none()));
        match denial.or_else(|| find(Permission::Allow)) {
            Some(acl) => Decision::Acl(acl),
            None if acls.mentions(resource) => Decision::NoMatch,
            None => Decision::NoAclFound { allow_everyone: self.allow_everyone_if_no_acl_found },
        }
    }

    /// Whether `operation` is allowed on at least one resource of the type: an Allow exists whose
    /// pattern no Deny covers completely. Implied operations do not count.
    pub fn authorize_by_resource_type(
        &self,
        acls: &AclSet,
        principal: &Principal,
        host: IpAddr,
        operation: Operation,
        resource_type: ResourceType,
    ) -> bool {
        // Kafka detects super users and allow.everyone.if.no.acl.found by checking this name.
        let resource = Resource::new(resource_type, "hardcode");
        if self.authorize(acls, Action { principal, host, operation, resource }).is_allowed() {
            return true;
        }
        let rules = acls.rules_of(principal).filter(|rules| {
            rules.resource_type == resource_type
                && [operation, Operation::All].contains(&rules.operation)
        });
        let with = |permission| rules.clone().filter(move |rules| rules.permission == permission);
        with(Permission::Allow)
            .flat_map(|rules| for_host(rules.patterns.values(), host))
            .any(|allow| !with(Permission::Deny).any(|denials| covers(denials, allow, host)))
    }
}

/// Whether one of `denials` applies to all resources that `allow` applies to.
fn covers(denials: &Rules, allow: &AclBinding, host: IpAddr) -> bool {
    let (patterns, name) = (&denials.patterns, allow.resource_name.as_str());
    match allow.pattern_type {
        PatternType::Literal => for_host(patterns.matching(name), host).next().is_some(),
        PatternType::Prefixed => for_host(patterns.covering(name), host).next().is_some(),
    }
}
