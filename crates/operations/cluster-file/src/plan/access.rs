//! Plans the changes of SCRAM users, ACLs and quotas.
//!
//! Invariant: a pruning never removes the login or the ACLs with which the caller or a broker
//! works.

use std::collections::BTreeSet;

use client::admin::{AclBinding, AclOperation, AclPermission, PatternType, ResourceType};
use inspection::topic_owner::TopicOwner;
use inspection::topic_settings::with_units;
use protocol::Collect;
use security::acl::{WILDCARD, WILDCARD_PRINCIPAL};

use super::{Action, Mode, Operation, Planner, transition};
use crate::definitions::{DEFAULT_ITERATIONS, SecretSource, client_names, quota_name};
use crate::ownership::Section;

impl Planner<'_> {
    /// A password cannot be read back, so each password that is available is set again.
    pub(super) fn plan_users(&mut self) {
        let existing = self.state.definitions.users.as_ref();
        for (name, user) in self.file.users.iter().flatten() {
            let (subject, current) =
                ((Section::Users, name.as_str(), user.line), existing.and_then(|it| it.get(name)));
            let mut stored = current.map(|current| current.mechanisms.clone()).unwrap_or_default();
            let unlisted = stored.difference(&user.mechanisms).copied().collect();
            let removed = self.removals(subject, unlisted, ToString::to_string);
            stored.retain(|mechanism| !removed.contains(mechanism));
            let iterations = user
                .iterations
                .or(current.and_then(|it| it.iterations))
                .unwrap_or(DEFAULT_ITERATIONS);
            let not_compared = match &user.password {
                SecretSource::Read(Ok(_)) => None,
                SecretSource::Read(Err(reason)) => Some(reason.as_str()),
                _ => Some("the brokers do not return passwords"),
            };
            // The former password must not keep working with a mechanism that the file omits.
            for &mechanism in user.mechanisms.union(&stored) {
                let (action, detail) = match (stored.contains(&mechanism), not_compared) {
                    (false, _) => (Action::Create, mechanism.to_string()),
                    (true, None) => (Action::Update, format!("{mechanism}, set the password")),
                    (true, Some(_)) => continue,
                };
                let password = user.password.clone();
                self.add(
                    action,
                    subject,
                    vec![detail],
                    Operation::SetPassword { mechanism, iterations, password },
                );
            }
            if let Some(reason) = not_compared.filter(|_| !stored.is_empty()) {
                self.plan.not_compared.push(format!("the password of {name}: {reason}"));
            }
            for mechanism in removed {
                self.add(
                    Action::Delete,
                    subject,
                    vec![mechanism.to_string()],
                    Operation::DeletePassword(mechanism),
                );
            }
        }
    }

    pub(super) fn prune_users(&mut self) {
        for (name, user) in self.unlisted(
            Section::Users,
            self.file.users.as_ref(),
            self.state.definitions.users.as_ref(),
        ) {
            if self.state.caller.as_ref() == Some(name) {
                self.plan.notes.push(format!("the user {name}, with which you have logged in"));
            } else if self.state.brokers_use_scram {
                self.plan.notes.push(format!("the user {name}, with which the brokers may log in"));
            } else if self.state.platform_principals.contains(&format!("User:{name}")) {
                self.plan
                    .notes
                    .push(format!("the user {name}, with which the platform may log in"));
            } else {
                for &mechanism in &user.mechanisms {
                    let operation = Operation::DeletePassword(mechanism);
                    self.add(
                        Action::Delete,
                        (Section::Users, name, 0),
                        vec![mechanism.to_string()],
                        operation,
                    );
                }
            }
        }
    }

    pub(super) fn plan_acls(&mut self) {
        let existing = self.state.definitions.acls.as_ref();
        for acl in self.file.acls.iter().flatten() {
            if existing.is_none_or(|existing| !existing.contains(acl)) {
                // An ACL that the cluster already has is no typing error of the file.
                self.plan.refusals.extend(self.file.doubtful_acls.get(acl).cloned());
                let operation = Operation::CreateAcl(acl.clone());
                self.add(
                    Action::Create,
                    (Section::Acls, &acl.principal, 0),
                    vec![rule(acl)],
                    operation,
                );
            }
        }
    }

    pub(super) fn prune_acls(&mut self) {
        let (Some(listed), Some(existing)) = (&self.file.acls, &self.state.definitions.acls) else {
            return;
        };
        let (needed, mut spared) = (self.needed_principals(existing), BTreeSet::new());
        let unlisted = Vec::from_iter(existing.difference(listed).filter(|acl| self.owns_acl(acl)));
        for acl in unlisted {
            let is_of_platform = acl.resource_type == ResourceType::Topic
                && TopicOwner::is_platform(&acl.resource_name);
            if acl.permission == AclPermission::Allow
                && (is_of_platform || needed.contains(acl.principal.as_str()))
            {
                match self.is_foreign_grant(acl) {
                    true => self.plan.drift.push(format!(
                        "ACL {}: {} is not in the file; you may depend on it, so only `klamm acls \
                         --remove` deletes it",
                        acl.principal,
                        rule(acl)
                    )),
                    false => _ = spared.insert(acl.principal.as_str()),
                }
            } else {
                let operation = Operation::DeleteAcl(acl.clone());
                self.add(
                    Action::Delete,
                    (Section::Acls, &acl.principal, 0),
                    vec![rule(acl)],
                    operation,
                );
            }
        }
        let note = |principal| format!("ACLs of {principal}, which you or the platform may need");
        self.plan.notes.extend(spared.into_iter().map(note));
    }

    pub(super) fn plan_quotas(&mut self) {
        let existing = self.state.definitions.quotas.as_ref();
        for (entity, values) in self.file.quotas.iter().flatten() {
            let current = existing.and_then(|quotas| quotas.get(entity));
            let now = |key: &str| current.and_then(|values| *values.get(key)?);
            let unlisted =
                current.into_iter().flatten().filter(|(key, _)| !values.contains_key(*key));
            let shown = |key: &&String| {
                format!("{key} {}", with_units(key, &now(key).unwrap_or(0.0).to_string()))
            };
            let subject = (Section::Quotas, &*quota_name(entity), 0);
            let removed = self.removals(subject, unlisted.map(|(key, _)| key).collect(), shown);
            let changed = values.iter().filter(|(key, value)| now(key) != **value);
            let changed = changed.chain(removed.into_iter().map(|key| (key, &None)));
            let changed = Vec::from_iter(changed.map(|(key, value)| (key.clone(), *value)));
            if changed.is_empty() || (current.is_some() && self.mode == Mode::CreateMissing) {
                continue;
            }
            let details = changed.iter().map(|(key, value)| {
                let shown = |value: Option<f64>| Some(with_units(key, &value?.to_string()));
                transition(key, shown(now(key)), shown(*value))
            });
            let action = if current.is_some() { Action::Update } else { Action::Create };
            let details = details.collect();
            self.add(action, subject, details, Operation::SetQuota(entity.clone(), changed));
        }
    }

    pub(super) fn prune_quotas(&mut self) {
        let (Some(listed), Some(existing)) = (&self.file.quotas, &self.state.definitions.quotas)
        else {
            return;
        };
        for (entity, values) in existing.iter().filter(|(entity, _)| !listed.contains_key(entity)) {
            if !self.covers(Section::Quotas, &client_names(entity)) {
                continue;
            }
            let removals = values.keys().map(|key| (key.clone(), None)).collect();
            let operation = Operation::SetQuota(entity.clone(), removals);
            self.add(
                Action::Delete,
                (Section::Quotas, &quota_name(entity), 0),
                Vec::new(),
                operation,
            );
        }
    }

    /// Whether an ACL that a pruning spares still gives access to the names of a file.
    fn is_foreign_grant(&self, acl: &AclBinding) -> bool {
        let (owners, name) = (&self.file.owners, acl.resource_name.as_str());
        acl.resource_type != ResourceType::Cluster
            && (owners.claiming(name).is_some()
                || acl.resource_type == ResourceType::Topic
                    && self.is_complete(Section::Topics, name))
    }

    /// An ACL belongs to the owner of its resource, because that team decides who has access. No
    /// prefix owns an ACL for the cluster or for all names. A file without prefixes also owns the
    /// unclaimed ACLs of its users.
    fn owns_acl(&self, acl: &AclBinding) -> bool {
        let (owners, name) = (&self.file.owners, acl.resource_name.as_str());
        let user = acl.principal.strip_prefix("User:").unwrap_or_default();
        let is_general = acl.resource_type == ResourceType::Cluster || name == WILDCARD;
        let is_topic =
            (acl.resource_type, acl.pattern_type) == (ResourceType::Topic, PatternType::Literal);
        let of_topic = owners.listing(Section::Topics, name).filter(|_| is_topic);
        let of_user = owners.listing(Section::Users, user);
        let of_user = of_user.filter(|_| is_general || owners.claiming(name).is_none());
        let listing = of_topic.or(of_user).filter(|file| file.prefixes.is_empty());
        listing.is_some_and(|file| file.is_complete && file.sections.contains(&Section::Acls))
            || self.covers(Section::Acls, &Vec::from_iter((!is_general).then_some(name)))
    }

    /// The brokers have ClusterAction. The caller changes ACLs, so it has Alter on the cluster or
    /// is a super user. If its name is unknown, it may be any principal with Alter. The ACLs of the
    /// wildcard apply to the caller too.
    fn needed_principals(&self, existing: &BTreeSet<AclBinding>) -> BTreeSet<String> {
        let caller = self.state.caller.as_ref().map(|name| format!("User:{name}"));
        let of_cluster = existing.iter().filter(|acl| {
            let is_needed = match acl.operation {
                AclOperation::ClusterAction | AclOperation::All => true,
                operation => operation == AclOperation::Alter && caller.is_none(),
            };
            is_needed
                && (acl.resource_type, acl.permission)
                    == (ResourceType::Cluster, AclPermission::Allow)
        });
        of_cluster
            .map(|acl| acl.principal.clone())
            .chain(caller.clone())
            .chain([WILDCARD_PRINCIPAL.to_owned()])
            .collect_set()
    }
}

fn rule(acl: &AclBinding) -> String {
    let AclBinding { permission, operation, resource_type, resource_name, host, .. } = acl;
    let prefix = if acl.pattern_type == PatternType::Prefixed { "with the prefix " } else { "" };
    let host = if host == WILDCARD { String::new() } else { format!(" from {host}") };
    format!("{permission} {operation} on {resource_type} {prefix}{resource_name}{host}")
}
