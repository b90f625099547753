//! A set of ACLs, indexed for checks.
//!
//! The index leads from a principal to its ACLs of one resource type, operation and permission,
//! and from there by pattern to the hosts. A check therefore never scans the ACLs of other
//! principals, operations, resources or single addresses.
//!
//! Invariants:
//! - The entries of a pattern are sorted by host.
//! - A clone shares all data, and a change copies only the path to the changed ACL.
//! - An ACL that was inserted twice stays until it has been removed twice.

use std::net::IpAddr;
use std::sync::Arc;

use imbl::OrdMap;

use super::binding::{AclBinding, Resource, WILDCARD_PRINCIPAL};
use super::host::HostPattern;
use super::kinds::{Operation, Permission, ResourceType};
use super::patterns::Patterns;
use crate::Principal;

#[derive(Debug, Clone, PartialEq)]
pub(super) struct Entry {
    host: HostPattern,
    acl: Arc<AclBinding>,
}

/// The ACLs of one principal that differ only in their patterns and hosts.
#[derive(Debug, Clone)]
pub(super) struct Rules {
    pub(super) resource_type: ResourceType,
    pub(super) operation: Operation,
    pub(super) permission: Permission,
    pub(super) patterns: Patterns<Vec<Entry>>,
}

impl Rules {
    fn holds(&self, acl: &AclBinding) -> bool {
        (self.resource_type, self.operation, self.permission)
            == (acl.resource_type, acl.operation, acl.permission)
    }
}

/// The ACLs in `entries` that apply to a client at `host`.
pub(super) fn for_host<'a>(
    entries: impl Iterator<Item = &'a Vec<Entry>>,
    host: IpAddr,
) -> impl Iterator<Item = &'a AclBinding> {
    let address = HostPattern::Address(host.to_canonical());
    let candidates = entries.flat_map(move |entries| {
        let others = entries.iter().take_while(|it| !matches!(it.host, HostPattern::Address(_)));
        others.chain(entries.get(entries.partition_point(|entry| entry.host < address)))
    });
    candidates.filter(move |entry| entry.host.matches(host)).map(|entry| &*entry.acl)
}

/// The index of the entry for the host of `acl`, or the index at which it belongs.
fn search(entries: &[Entry], acl: &AclBinding) -> Result<usize, usize> {
    let key = (HostPattern::parse(&acl.host), &acl.host);
    entries.binary_search_by(|entry| (entry.host, &entry.acl.host).cmp(&key))
}

/// ACLs, indexed for [`Policy`](super::Policy). Cloning is cheap.
#[derive(Debug, Clone, Default)]
pub struct AclSet {
    by_principal: OrdMap<Principal, Arc<Vec<Rules>>>,
    /// The ACLs of `User:*`.
    everyone: Arc<Vec<Rules>>,
    /// The number of ACLs of all principals for each pattern.
    counts: OrdMap<ResourceType, Patterns<usize>>,
}

impl AclSet {
    pub fn insert(&mut self, acl: Arc<AclBinding>) {
        self.counts.entry(acl.resource_type).or_default().update(&acl, |count| *count += 1);
        let entry = Entry { host: HostPattern::parse(&acl.host), acl: Arc::clone(&acl) };
        self.update(&acl, |entries| {
            let (Ok(index) | Err(index)) = search(entries, &acl);
            entries.insert(index, entry);
        });
    }

    /// Removes `acl`, if it is in the set.
    pub fn remove(&mut self, acl: &AclBinding) {
        if !self.contains(acl) {
            return;
        }
        self.counts.entry(acl.resource_type).or_default().update(acl, |count| *count -= 1);
        self.update(acl, |entries| {
            if let Ok(index) = search(entries, acl) {
                entries.remove(index);
            }
        });
    }

    pub fn contains(&self, acl: &AclBinding) -> bool {
        let rules = match principal_of(acl) {
            Some(principal) => self.by_principal.get(&principal),
            None => Some(&self.everyone),
        };
        rules
            .and_then(|rules| rules.iter().find(|rules| rules.holds(acl)))
            .and_then(|rules| rules.patterns.get(acl.pattern_type, &acl.resource_name))
            .is_some_and(|entries| search(entries, acl).is_ok())
    }

    /// Changes the entries that differ from `acl` at most in their host.
    fn update(&mut self, acl: &AclBinding, change: impl FnOnce(&mut Vec<Entry>)) {
        let principal = principal_of(acl);
        let all = Arc::make_mut(match &principal {
            Some(principal) => self.by_principal.entry(principal.clone()).or_default(),
            None => &mut self.everyone,
        });
        let index = all.iter().position(|rules| rules.holds(acl)).unwrap_or_else(|| {
            let AclBinding { resource_type, operation, permission, .. } = *acl;
            all.push(Rules { resource_type, operation, permission, patterns: Patterns::default() });
            all.len() - 1
        });
        all[index].patterns.update(acl, change);
        all.retain(|rules| !rules.patterns.is_empty());
        if let Some(principal) = principal.filter(|_| all.is_empty()) {
            self.by_principal.remove(&principal);
        }
    }

    /// The rules of `principal`, then those of `User:*`.
    pub(super) fn rules_of<'a>(
        &'a self,
        principal: &Principal,
    ) -> impl Iterator<Item = &'a Rules> + Clone + use<'a> {
        let own = self.by_principal.get(principal).map_or(&[][..], |rules| rules.as_slice());
        own.iter().chain(self.everyone.iter())
    }

    /// Whether an ACL of any principal has a pattern that applies to `resource`.
    pub(super) fn mentions(&self, resource: Resource<'_>) -> bool {
        let counts = self.counts.get(&resource.resource_type());
        counts.is_some_and(|counts| counts.matching(resource.name()).next().is_some())
    }
}

impl FromIterator<AclBinding> for AclSet {
    fn from_iter<I: IntoIterator<Item = AclBinding>>(acls: I) -> Self {
        let mut set = Self::default();
        for acl in acls {
            set.insert(Arc::new(acl));
        }
        set
    }
}

/// The principal of `acl`, or `None` for the wildcard.
fn principal_of(acl: &AclBinding) -> Option<Principal> {
    let (kind, name) = acl.principal.split_once(':').unwrap_or(("", &acl.principal));
    (acl.principal != WILDCARD_PRINCIPAL).then(|| Principal::new(kind, name))
}
