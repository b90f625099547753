//! Converts the command-line options into the resource patterns and ACL entries that they select.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use client::exception::Exception;
use protocol::Collect;
use security::Principal;
use security::acl::{
    AclBinding, AclFilter, CLUSTER_NAME, Operation, PatternFilter, PatternType, Permission,
    ResourceType, WILDCARD,
};
use terminal::arguments::Values;
use terminal::arguments::jopt::Parsed;

use super::options::TOOL;
use crate::support::single_value::SingleValue;

pub(super) const LITERAL: PatternFilter = PatternFilter::Exact(PatternType::Literal);
const PATTERN_FILTERS: [PatternFilter; 4] = [
    PatternFilter::Any,
    PatternFilter::Match,
    LITERAL,
    PatternFilter::Exact(PatternType::Prefixed),
];

/// A resource pattern, or a filter for patterns.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Pattern {
    pub(super) resource_type: ResourceType,
    pub(super) name: String,
    pub(super) filter: PatternFilter,
}

/// An ACL without its pattern.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Entry {
    pub(super) principal: String,
    pub(super) host: String,
    pub(super) operation: Operation,
    pub(super) permission: Permission,
}

pub(super) type EntriesByPattern = BTreeMap<Pattern, BTreeSet<Entry>>;

/// The parsed command line.
pub(super) struct Selection<'a> {
    pub(super) program: &'a str,
    pub(super) parsed: &'a Parsed,
}

impl Pattern {
    /// Returns a filter that matches all ACLs of this pattern.
    pub(super) fn all_acls(&self) -> AclFilter {
        AclFilter {
            resource_type: Some(self.resource_type),
            resource_name: Some(self.name.clone()),
            pattern: self.filter,
            ..AclFilter::default()
        }
    }

    /// Returns a filter that matches the ACLs of this pattern that have `entry`.
    pub(super) fn acls_with(&self, entry: &Entry) -> AclFilter {
        AclFilter {
            principal: Some(entry.principal.clone()),
            host: Some(entry.host.clone()),
            operation: Some(entry.operation),
            permission: Some(entry.permission),
            ..self.all_acls()
        }
    }

    /// Combines this pattern and `entry` into an ACL. Returns `None` if this is only a filter.
    pub(super) fn bind(&self, entry: &Entry) -> Option<AclBinding> {
        let PatternFilter::Exact(pattern_type) = self.filter else { return None };
        let Entry { principal, host, operation, permission } = entry.clone();
        Some(AclBinding {
            resource_type: self.resource_type,
            resource_name: self.name.clone(),
            pattern_type,
            principal,
            host,
            operation,
            permission,
        })
    }
}

pub(super) fn split(acl: AclBinding) -> (Pattern, Entry) {
    let AclBinding { resource_type, principal, host, operation, permission, .. } = acl;
    let filter = PatternFilter::Exact(acl.pattern_type);
    let pattern = Pattern { resource_type, name: acl.resource_name, filter };
    (pattern, Entry { principal, host, operation, permission })
}

/// Returns the name of the matching constant in Kafka's `PatternType`.
pub(super) const fn constant(filter: PatternFilter) -> &'static str {
    match filter {
        PatternFilter::Any => "ANY",
        PatternFilter::Match => "MATCH",
        PatternFilter::Exact(pattern_type) => pattern_type.constant(),
    }
}

pub(super) const fn resource_option(resource_type: ResourceType) -> &'static str {
    match resource_type {
        ResourceType::Topic => "topic",
        ResourceType::Group => "group",
        ResourceType::Cluster => "cluster",
        ResourceType::TransactionalId => "transactional-id",
        ResourceType::DelegationToken => "delegation-token",
        ResourceType::User => "user-principal",
    }
}

/// Returns the options that name the principals and the hosts of entries with `permission`.
pub(super) const fn entry_options(permission: Permission) -> [&'static str; 2] {
    match permission {
        Permission::Allow => ["allow-principal", "allow-host"],
        Permission::Deny => ["deny-principal", "deny-host"],
    }
}

impl Selection<'_> {
    pub(super) const fn values(&self) -> &Values {
        &self.parsed.values
    }

    /// Fails with a usage error, which is printed together with the help.
    pub(super) fn refuse<T>(&self, message: &str) -> Result<T> {
        Err(TOOL.refusal(self.program, message).into())
    }

    fn pattern_filter(&self) -> Result<PatternFilter> {
        let Some(text) = self.parsed.single("resource-pattern-type")? else { return Ok(LITERAL) };
        let found = PATTERN_FILTERS.into_iter().find(|it| constant(*it).eq_ignore_ascii_case(text));
        let message = format!("Cannot parse argument '{text}' of option resource-pattern-type");
        Ok(found.ok_or_else(|| Exception::illegal_argument(message))?)
    }

    /// Returns the patterns of all resource options. As in Kafka, `--cluster` is ignored unless the
    /// pattern type is literal. The exception is that `--remove` also accepts the prefixed type,
    /// because the API can create a prefixed ACL for the cluster.
    pub(super) fn patterns(&self) -> Result<BTreeSet<Pattern>> {
        let filter = self.pattern_filter()?;
        let removes_prefix =
            self.values().has("remove") && filter == PatternFilter::Exact(PatternType::Prefixed);
        let mut patterns = BTreeSet::new();
        for &resource_type in ResourceType::VALUES {
            for value in self.values().all(resource_option(resource_type)) {
                let name = match resource_type {
                    ResourceType::Cluster if filter == LITERAL || removes_prefix => CLUSTER_NAME,
                    ResourceType::Cluster => continue,
                    ResourceType::TransactionalId => value,
                    _ => value.trim(),
                };
                patterns.insert(Pattern { resource_type, name: name.to_owned(), filter });
            }
        }
        Ok(patterns)
    }

    /// Parses the principals in `option`. Only `--principal` may be given without a value.
    pub(super) fn principals(&self, option: &str) -> Result<BTreeSet<Principal>> {
        let given = self.values().all(option).filter(|it| option != "principal" || !it.is_empty());
        let principals = given.map(str::trim).map(|text| {
            let expected = "expected a string in format principalType:principalName";
            let invalid = || Exception::illegal_argument(format!("{expected} but got {text}"));
            let (kind, name) = text.split_once(':').ok_or_else(invalid)?;
            Ok(Principal::new(kind, name))
        });
        principals.collect()
    }

    /// Returns the operations for each pattern, from `--producer` and `--consumer` or from
    /// `--operation`.
    pub(super) fn operations(&self) -> Result<BTreeMap<Pattern, BTreeSet<Operation>>> {
        let patterns = self.patterns()?;
        if patterns.is_empty() {
            return self.refuse(
                "You must provide at least one resource: --topic <topic> or --cluster or --group \
                 <group> or --delegation-token <Delegation Token ID>",
            );
        }
        let has_role = self.values().has("producer") || self.values().has("consumer");
        let mut operations = BTreeMap::new();
        for pattern in patterns {
            let of_pattern = match has_role {
                true => self.operations_of_roles(pattern.resource_type),
                false => self.named_operations(pattern.resource_type)?,
            };
            if !of_pattern.is_empty() {
                operations.insert(pattern, of_pattern);
            }
        }
        if self.values().has("idempotent") {
            let (resource_type, name) = (ResourceType::Cluster, CLUSTER_NAME.to_owned());
            let cluster = Pattern { resource_type, name, filter: LITERAL };
            operations.insert(cluster, [Operation::IdempotentWrite].into());
        }
        Ok(operations)
    }

    fn operations_of_roles(&self, resource_type: ResourceType) -> BTreeSet<Operation> {
        use Operation::{Create, Describe, Read, Write};
        const ROLES: [(&str, ResourceType, &[Operation]); 4] = [
            ("producer", ResourceType::Topic, &[Write, Describe, Create]),
            ("producer", ResourceType::TransactionalId, &[Write, Describe]),
            ("consumer", ResourceType::Topic, &[Read, Describe]),
            ("consumer", ResourceType::Group, &[Read]),
        ];
        let roles =
            ROLES.iter().filter(|(role, on, _)| *on == resource_type && self.values().has(role));
        roles.flat_map(|(.., operations)| operations.iter().copied()).collect_set()
    }

    fn named_operations(&self, resource_type: ResourceType) -> Result<BTreeSet<Operation>> {
        if !self.values().has("operation") {
            return Ok([Operation::All].into());
        }
        let supported = [resource_type.operations(), &[Operation::All]].concat();
        let parse =
            |name: &str| Operation::parse(name.trim()).filter(|known| supported.contains(known));
        let operations: Option<_> = self.values().all("operation").map(parse).collect();
        operations.map(Ok).unwrap_or_else(|| {
            let names: Vec<_> = supported.iter().map(|operation| operation.constant()).collect();
            let (kind, names) = (resource_type.constant(), names.join(", "));
            self.refuse(&format!("ResourceType {kind} only supports operations [{names}]"))
        })
    }

    /// Returns the entries for each pattern. The sets are empty if no principal is given.
    pub(super) fn entries(&self) -> Result<EntriesByPattern> {
        let mut subjects = Vec::new();
        for &permission in Permission::VALUES {
            let [principals, hosts] = entry_options(permission);
            let hosts: Vec<_> = self.values().all(hosts).map(str::trim).collect();
            let hosts = if hosts.is_empty() { vec![WILDCARD] } else { hosts };
            for principal in self.principals(principals)? {
                subjects.extend(hosts.iter().map(|host| (principal.clone(), *host, permission)));
            }
        }
        let with_operation = |operation| {
            subjects.iter().map(move |(principal, host, permission)| Entry {
                principal: principal.to_string(),
                host: (*host).to_owned(),
                operation,
                permission: *permission,
            })
        };
        let entries = self.operations()?.into_iter().map(|(pattern, operations)| {
            (pattern, operations.into_iter().flat_map(&with_operation).collect_set())
        });
        Ok(entries.collect_map())
    }

    /// Returns the entries that `--add` should create.
    pub(super) fn new_entries(&self) -> Result<EntriesByPattern> {
        if let filter @ (PatternFilter::Any | PatternFilter::Match) = self.pattern_filter()? {
            let name = constant(filter);
            return self.refuse(&format!(
                "A '--resource-pattern-type' value of '{name}' is not valid when adding acls."
            ));
        }
        let entries = self.entries()?;
        if entries.values().any(BTreeSet::is_empty) {
            return self.refuse(
                "You must specify one of: --allow-principal, --deny-principal when trying to add \
                 ACLs.",
            );
        }
        Ok(entries)
    }
}
