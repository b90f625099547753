//! Adding, replacing and removing ACLs.
//!
//! Invariants:
//! - A removal names one ACL exactly; it is never a filter that could match others.
//! - ACLs are removed only after their replacements have been added.

use std::collections::BTreeSet;

use client::admin::{
    AclBinding, AclFilter, AclOperation, AclPermission, PatternType, ResourceType,
};
use protocol::Collect;
use serde::Deserialize;

use super::plan::{Difference, Plan, Preview};
use crate::error::{ApiError, Result};
use crate::http::Caller;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Edit {
    #[serde(default)]
    add: Vec<Acl>,
    #[serde(default)]
    remove: Vec<Acl>,
}

/// As in the list of ACLs.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct Acl {
    principal: String,
    resource_type: String,
    resource_name: String,
    pattern_type: String,
    operation: String,
    permission: String,
    host: String,
}

pub(super) async fn edit(caller: &Caller, edit: Edit) -> Result<Plan> {
    let (wanted, unwanted) = (bindings(edit.add)?, bindings(edit.remove)?);
    caller.clients.require(AclOperation::Alter).await?;
    let admin = caller.clients.admin.clone();
    let existing = BTreeSet::from_iter(admin.describe_acls(&AclFilter::default()).await?);
    let added: Vec<_> = wanted.difference(&existing).cloned().collect();
    let removed = unwanted.difference(&wanted).filter(|acl| existing.contains(*acl));
    let removed: Vec<_> = removed.cloned().collect();
    if added.is_empty() && removed.is_empty() {
        return Ok(Plan::unneeded("there is no ACL to add or remove"));
    }
    added.iter().try_for_each(check)?;

    let rows = removed.iter().map(|acl| Difference::removed(pattern(acl), entry(acl)));
    let rows = rows.chain(added.iter().map(|acl| Difference::added(pattern(acl), entry(acl))));
    let mut lines = commands(caller, &["--add"], &added);
    lines.extend(commands(caller, &["--remove", "--force"], &removed));
    let mut preview = Preview::new("Change ACLs", rows.collect(), lines.join(" &&\n"));
    add_warnings(&mut preview, &existing, &added, &removed);
    let filters: Vec<_> = removed.into_iter().map(AclFilter::from).collect();
    Ok(preview.executed_by(async move {
        for outcome in admin.create_acls(&added).await.into_values() {
            outcome?;
        }
        for outcome in admin.delete_acls(&filters).await.into_values() {
            outcome?;
        }
        Ok(())
    }))
}

fn bindings(acls: Vec<Acl>) -> Result<BTreeSet<AclBinding>> {
    fn known<T>(text: &str, parse: fn(&str) -> Option<T>) -> Result<T> {
        parse(text).ok_or_else(|| ApiError::bad_request(format!("{text:?} is not valid in an ACL")))
    }
    let binding = |acl: Acl| -> Result<AclBinding> {
        Ok(AclBinding {
            resource_type: known(&acl.resource_type, ResourceType::parse)?,
            pattern_type: known(&acl.pattern_type, PatternType::parse)?,
            operation: known(&acl.operation, AclOperation::parse)?,
            permission: known(&acl.permission, AclPermission::parse)?,
            resource_name: acl.resource_name,
            principal: acl.principal,
            host: acl.host,
        })
    };
    acls.into_iter().map(binding).collect()
}

/// Checks a new ACL, for which the protocol has no validation request.
fn check(acl: &AclBinding) -> Result<()> {
    acl.validate(true).map_err(ApiError::bad_request)?;
    let (kind, operation) = (acl.resource_type, acl.operation);
    if operation != AclOperation::All && !kind.operations().contains(&operation) {
        return Err(ApiError::bad_request(format!("a {kind} has no operation {operation}")));
    }
    if kind == ResourceType::Cluster && acl.pattern_type == PatternType::Prefixed {
        return Err(ApiError::bad_request("an ACL of the cluster cannot have a prefix"));
    }
    Ok(())
}

fn add_warnings(
    preview: &mut Preview,
    existing: &BTreeSet<AclBinding>,
    added: &[AclBinding],
    removed: &[AclBinding],
) {
    let denials = added.iter().filter(|acl| acl.permission == AclPermission::Deny);
    if let Some(acl) = removed.iter().chain(denials).next() {
        let warning = "This changes the access of running clients at once, possibly your own.";
        preview.mark_destructive(&acl.principal, warning);
    }
    for reason in added.iter().filter_map(AclBinding::ineffective_because).collect_set() {
        preview.warn(format!("A new ACL applies to no client: {reason}."));
    }
    let before = existing.iter().map(pattern).collect_set();
    let kept = existing.iter().filter(|acl| !removed.contains(acl));
    let after = kept.chain(added).map(pattern).collect_set();
    let setting = "With allow.everyone.if.no.acl.found=true";
    for name in after.difference(&before) {
        preview.warn(format!("{name} gets its first ACL. {setting}, others may lose access."));
    }
    for name in before.difference(&after) {
        preview.warn(format!("{name} loses its last ACL. {setting}, everyone may gain access."));
    }
}

fn pattern(acl: &AclBinding) -> String {
    format!("{}:{}:{}", acl.resource_type, acl.pattern_type.constant(), acl.resource_name)
}

fn entry(acl: &AclBinding) -> String {
    format!("{} {} {} from {}", acl.permission, acl.principal, acl.operation, acl.host)
}

/// One command for each run of ACLs that differ only in their operation.
fn commands(caller: &Caller, action: &[&str], acls: &[AclBinding]) -> Vec<String> {
    let runs = acls.chunk_by(|a, b| options(a) == options(b));
    let commands = runs.map(|run| {
        let mut arguments = action.to_vec();
        arguments.extend(options(&run[0]));
        arguments.extend(run.iter().flat_map(|acl| ["--operation", acl.operation.name()]));
        caller.settings.command("acls", &arguments)
    });
    commands.collect()
}

/// The options of `klamm acls` for an ACL, without its operation.
fn options(acl: &AclBinding) -> Vec<&str> {
    let (principal, host, name) = (&*acl.principal, &*acl.host, &*acl.resource_name);
    let mut options = match acl.permission {
        AclPermission::Allow => vec!["--allow-principal", principal, "--allow-host", host],
        AclPermission::Deny => vec!["--deny-principal", principal, "--deny-host", host],
    };
    match acl.resource_type {
        ResourceType::Cluster => options.push("--cluster"),
        ResourceType::Topic => options.extend(["--topic", name]),
        ResourceType::Group => options.extend(["--group", name]),
        ResourceType::TransactionalId => options.extend(["--transactional-id", name]),
        ResourceType::DelegationToken => options.extend(["--delegation-token", name]),
        ResourceType::User => options.extend(["--user-principal", name]),
    }
    if acl.pattern_type == PatternType::Prefixed {
        options.extend(["--resource-pattern-type", "prefixed"]);
    }
    options
}

#[cfg(test)]
mod tests {
    use super::*;

    fn acl(operation: AclOperation, permission: AclPermission) -> AclBinding {
        AclBinding {
            resource_type: ResourceType::Group,
            resource_name: "g".to_owned(),
            pattern_type: PatternType::Literal,
            principal: "User:a".to_owned(),
            host: "*".to_owned(),
            operation,
            permission,
        }
    }

    #[test]
    fn an_operation_must_exist_for_its_resource() {
        assert!(check(&acl(AclOperation::All, AclPermission::Allow)).is_ok());
        assert!(check(&acl(AclOperation::Write, AclPermission::Allow)).is_err());
    }

    #[test]
    fn a_removal_or_a_denial_asks_for_the_principal() {
        let allow = [acl(AclOperation::Read, AclPermission::Allow)];
        let deny = [acl(AclOperation::Read, AclPermission::Deny)];
        let warned = |added: &[AclBinding], removed: &[AclBinding]| {
            let mut preview = Preview::default();
            add_warnings(&mut preview, &removed.iter().cloned().collect(), added, removed);
            (preview.confirmation.is_some(), preview.warnings.concat().contains("last ACL"))
        };
        assert_eq!(warned(&allow, &[]), (false, false));
        assert_eq!(warned(&deny, &[]), (true, false));
        assert_eq!(warned(&allow, &deny), (true, false));
        assert_eq!(warned(&[], &allow), (true, true));
    }
}
