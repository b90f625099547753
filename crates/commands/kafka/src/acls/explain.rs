//! Implements `--explain`, which evaluates a cluster's ACLs in the same way as the authorizer. For
//! each denied operation, the tool prints the commands that would allow the operation.
//!
//! Invariant: an explanation lists each unknown fact that could reverse its decision.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr};

use anyhow::Result;
use client::Admin;
use client::admin::{ConfigEntry, ConfigResource};
use security::Principal;
use security::acl::{
    AclBinding, AclFilter, AclSet, Action, Decision, Operation, PatternFilter, Permission, Policy,
    Resource, ResourceType, WILDCARD, WILDCARD_PRINCIPAL, host_text,
};
use terminal::json_line::Object;
use terminal::output::Output;
use terminal::words::quote;

use super::listing;
use super::selection::{
    Entry, LITERAL, Pattern, Selection, constant, entry_options, resource_option, split,
};
use crate::support::single_value::SingleValue;

const SUPER_USERS: &str = "super.users";
const ALLOW_EVERYONE: &str = "allow.everyone.if.no.acl.found";
/// The placeholder for an unknown host. No ACL for a real client address matches this address.
const SOME_HOST: IpAddr = IpAddr::V4(Ipv4Addr::UNSPECIFIED);

/// The principals, operations and resources to explain.
pub(super) struct Questions {
    principals: BTreeSet<Principal>,
    host: Option<IpAddr>,
    operations: BTreeMap<Pattern, BTreeSet<Operation>>,
    /// The program name and its connection options, with which each proposed command starts.
    command: String,
}

/// The authorizer's settings. A field is `None` if the node does not reveal the setting.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Settings {
    super_users: Option<BTreeSet<Principal>>,
    allow_everyone: Option<bool>,
}

/// The authorizer's decision for one principal, operation and resource.
pub(super) struct Explanation<'a> {
    action: Action<'a>,
    host: Option<IpAddr>,
    is_allowed: bool,
    reason: String,
    acl: Option<AclBinding>,
    unknowns: Vec<String>,
    commands: Vec<String>,
}

impl Settings {
    /// Reads the settings from one node. If that fails, for example because the user lacks the
    /// permission, the settings are unknown.
    async fn describe(admin: &Admin) -> Self {
        let nodes = admin.describe_cluster().await.map(|it| it.nodes).unwrap_or_default();
        let Some(node) = nodes.first() else { return Self::default() };
        let described = admin.describe_configs(&[ConfigResource::broker(node.id)], false).await;
        let entries = described.into_values().next().and_then(Result::ok);
        entries.map(|entries| Self::of(&entries)).unwrap_or_default()
    }

    /// Apache Kafka omits these keys if they are not set, and hides their values if they are.
    pub(super) fn of(entries: &[ConfigEntry]) -> Self {
        let value = |key: &str| match entries.iter().find(|entry| entry.name == key) {
            Some(entry) if entry.is_sensitive => None,
            entry => Some(entry.and_then(|entry| entry.value.as_deref()).unwrap_or_default()),
        };
        Self {
            super_users: value(SUPER_USERS).and_then(|it| Policy::parse_super_users(it).ok()),
            allow_everyone: value(ALLOW_EVERYONE).map(|it| it.trim().eq_ignore_ascii_case("true")),
        }
    }

    /// Returns the policy, with the default for each unknown setting.
    fn policy(&self) -> Policy {
        Policy {
            super_users: self.super_users.clone().unwrap_or_default(),
            allow_everyone_if_no_acl_found: self.allow_everyone.unwrap_or_default(),
        }
    }
}

impl Questions {
    pub(super) fn of(selection: &Selection<'_>) -> Result<Self> {
        let principals = selection.principals("principal")?;
        if principals.is_empty() {
            return selection.refuse("With --explain you must specify a --principal");
        }
        let Ok(host) = selection.parsed.single("host")?.map(str::parse).transpose() else {
            return selection.refuse("The value of --host must be an IP address");
        };
        let mut operations = selection.operations()?;
        for (pattern, operations) in &mut operations {
            if operations.remove(&Operation::All) {
                operations.extend(pattern.resource_type.operations());
            }
        }
        let mut command = selection.program.to_owned();
        for option in ["profile", "bootstrap-server", "bootstrap-controller", "command-config"] {
            let value = selection.values().last(option);
            command.extend(value.map(|value| argument(option, value)));
        }
        Ok(Self { principals, host, operations, command })
    }

    pub(super) async fn report(&self, admin: &Admin, out: &mut dyn Output) -> Result<()> {
        let of_cluster =
            AclFilter { resource_type: Some(ResourceType::Cluster), ..AclFilter::default() };
        let mut acls = BTreeSet::from_iter(admin.describe_acls(&of_cluster).await?);
        for pattern in self.operations.keys() {
            let filter = AclFilter { pattern: PatternFilter::Match, ..pattern.all_acls() };
            acls.extend(admin.describe_acls(&filter).await?);
        }
        for explanation in self.explain(&acls, &Settings::describe(admin).await) {
            out.rows([explanation.object()], || explanation.text())?;
        }
        Ok(())
    }

    /// `acls` must include the ACLs of all principals for the resources and for the cluster.
    pub(super) fn explain(
        &self,
        acls: &BTreeSet<AclBinding>,
        settings: &Settings,
    ) -> Vec<Explanation<'_>> {
        let (policy, set) = (settings.policy(), acls.iter().cloned().collect::<AclSet>());
        let explain = |action| {
            let deciding = deciding_action(action, &policy, &set);
            let decision = policy.authorize(&set, deciding);
            Explanation {
                action,
                host: self.host,
                is_allowed: decision.is_allowed(),
                reason: match (decision, settings.allow_everyone) {
                    (Decision::NoAclFound { .. }, None) => "the resource has no ACLs".to_owned(),
                    _ => decision.to_string(),
                },
                acl: if let Decision::Acl(acl) = decision { Some(acl.clone()) } else { None },
                unknowns: self.unknowns(deciding, decision, acls, settings),
                commands: self.commands(deciding, &policy, set.clone()),
            }
        };
        self.actions().map(explain).collect()
    }

    fn actions(&self) -> impl Iterator<Item = Action<'_>> {
        let host = self.host.unwrap_or(SOME_HOST);
        self.principals.iter().flat_map(move |principal| {
            self.operations.iter().flat_map(move |(pattern, operations)| {
                let resource = Resource::new(pattern.resource_type, &pattern.name);
                operations.iter().map(move |&operation| Action {
                    principal,
                    host,
                    operation,
                    resource,
                })
            })
        })
    }

    fn unknowns(
        &self,
        action: Action<'_>,
        decision: Decision<'_>,
        acls: &BTreeSet<AclBinding>,
        settings: &Settings,
    ) -> Vec<String> {
        let mut unknowns = Vec::new();
        let hidden = "which the node does not reveal";
        if !decision.is_allowed() && settings.super_users.is_none() {
            unknowns.push(format!("whether the principal is in {SUPER_USERS}, {hidden}"));
        }
        if matches!(decision, Decision::NoAclFound { .. }) && settings.allow_everyone.is_none() {
            unknowns.push(format!("the value of {ALLOW_EVERYONE}, {hidden}"));
        }
        if self.host.is_none() && decision != Decision::SuperUser {
            let of_hosts = acls.iter().filter(|acl| acl.host != WILDCARD && concerns(acl, action));
            let of_hosts = of_hosts.filter(|acl| acl.ineffective_because().is_none());
            unknowns.extend(of_hosts.map(|acl| format!("whether {acl} applies; pass --host")));
        }
        unknowns
    }

    /// Returns the commands that would allow `action`. The commands remove each Deny ACL that
    /// applies, and then add an Allow ACL if the action is still denied.
    fn commands(&self, action: Action<'_>, policy: &Policy, mut acls: AclSet) -> Vec<String> {
        let mut commands = Vec::new();
        loop {
            match policy.authorize(&acls, action) {
                decision if decision.is_allowed() => return commands,
                Decision::Acl(denial) => {
                    let denial = denial.clone();
                    acls.remove(&denial);
                    let (pattern, entry) = split(denial);
                    commands.push(self.command("remove", &pattern, &entry));
                }
                _ => break,
            }
        }
        let Action { principal, operation, resource, .. } = action;
        let (resource_type, name) = (resource.resource_type(), resource.name().to_owned());
        let host = self.host.map_or_else(|| WILDCARD.to_owned(), host_text);
        let entry = Entry {
            principal: principal.to_string(),
            host,
            operation,
            permission: Permission::Allow,
        };
        commands.push(self.command(
            "add",
            &Pattern { resource_type, name, filter: LITERAL },
            &entry,
        ));
        commands
    }

    fn command(&self, action: &str, pattern: &Pattern, entry: &Entry) -> String {
        let [principal, host] = entry_options(entry.permission);
        let mut command = format!("{} --{action}", self.command);
        command += &argument(principal, &entry.principal);
        if entry.host != WILDCARD {
            command += &argument(host, &entry.host);
        }
        command += &argument("operation", entry.operation.name());
        command += &match pattern.resource_type {
            ResourceType::Cluster => " --cluster".to_owned(),
            resource_type => argument(resource_option(resource_type), &pattern.name),
        };
        if pattern.filter != LITERAL {
            command += &argument("resource-pattern-type", &constant(pattern.filter).to_lowercase());
        }
        command
    }
}

/// Returns the action that decides whether `action` is allowed. A principal with Create on the
/// cluster may create any topic, regardless of the topic's ACLs.
fn deciding_action<'a>(action: Action<'a>, policy: &Policy, acls: &AclSet) -> Action<'a> {
    let on_cluster = Action { resource: Resource::Cluster, ..action };
    let creates_topic =
        matches!((action.operation, action.resource), (Operation::Create, Resource::Topic(_)));
    if creates_topic && policy.authorize(acls, on_cluster).is_allowed() {
        on_cluster
    } else {
        action.effective()
    }
}

/// Formats an option and its value for a shell command, with a leading space.
fn argument(option: &str, value: &str) -> String {
    format!(" --{option} {}", quote(value))
}

/// Whether `acl` applies to `action` from some host.
fn concerns(acl: &AclBinding, action: Action<'_>) -> bool {
    let of_resource = AclFilter {
        resource_type: Some(action.resource.resource_type()),
        resource_name: Some(action.resource.name().to_owned()),
        pattern: PatternFilter::Match,
        ..AclFilter::default()
    };
    of_resource.matches(acl)
        && acl.operation.applies_to(acl.permission, action.operation)
        && (acl.principal == WILDCARD_PRINCIPAL || acl.principal == action.principal.to_string())
}

impl Explanation<'_> {
    pub(super) fn text(&self) -> String {
        let Action { principal, operation, resource, .. } = self.action;
        let verdict = if self.is_allowed { "ALLOWED" } else { "DENIED" };
        let (kind, name) = (resource.resource_type(), resource.name());
        let from = self.host.map(|host| format!(" from {host}")).unwrap_or_default();
        let mut text = format!("{verdict}: {principal} {operation} on {kind}:{name}{from}\n");
        text += &format!("  Decided by: {}\n", self.reason);
        text.extend(self.unknowns.iter().map(|unknown| format!("  Unknown: {unknown}\n")));
        if !self.commands.is_empty() {
            text += "  To allow it:\n";
            text.extend(self.commands.iter().map(|command| format!("    {command}\n")));
        }
        text
    }

    fn object(&self) -> Object {
        let Action { principal, operation, resource, .. } = self.action;
        let acl = self.acl.clone().map(split);
        let acl = acl.map(|(pattern, entry)| listing::object(&pattern, &entry).finish());
        Object::new()
            .with("principal", principal.to_string())
            .with("host", self.host.map(|host| host.to_string()))
            .with("operation", operation.constant())
            .with("resourceType", resource.resource_type().constant())
            .with("resourceName", resource.name())
            .with("isAllowed", self.is_allowed)
            .with("reason", self.reason.as_str())
            .with_json("acl", acl.as_deref().unwrap_or("null"))
            .with("unknowns", self.unknowns.clone())
            .with("commands", self.commands.clone())
    }
}
