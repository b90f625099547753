//! Tests the arguments and the explanations of `klamm acls` without a cluster.

use std::collections::BTreeSet;

use client::admin::{ConfigEntry, ConfigSource};
use security::acl::AclBinding;
use terminal::words::split;

use super::explain::{Explanation, Questions, Settings};
use super::*;

/// Parses a command line and calls `read`. On failure, returns the first line of the message.
fn select<T>(line: &str, read: impl FnOnce(&Selection<'_>) -> Result<T>) -> Result<T, String> {
    let (arguments, _) = split(&format!("--bootstrap-server a:1 {line} "));
    let parsed = TOOL.read_checked("acls", &arguments, options::check).map_err(anyhow::Error::from);
    let selected = parsed.and_then(|parsed| read(&Selection { program: "acls", parsed: &parsed }));
    selected.map_err(|error| error.to_string().lines().next().unwrap().to_owned())
}

fn added(line: &str) -> Result<BTreeSet<AclBinding>, String> {
    let entries = select(&format!("--add {line}"), |selection| selection.new_entries())?;
    let acls = entries.iter().flat_map(|(of, entries)| entries.iter().map(|entry| of.bind(entry)));
    Ok(acls.flatten().collect())
}

fn names(line: &str) -> Vec<String> {
    added(line).unwrap().iter().map(ToString::to_string).collect()
}

/// Builds the settings from configuration keys. A key without a value counts as sensitive.
fn settings(keys: &[(&str, Option<&str>)]) -> Settings {
    let entries = keys.iter().map(|(name, value)| ConfigEntry {
        name: (*name).to_owned(),
        value: value.map(str::to_owned),
        is_sensitive: value.is_none(),
        source: ConfigSource::StaticBroker,
        synonyms: Vec::new(),
    });
    Settings::of(&entries.collect::<Vec<_>>())
}

fn explained(question: &str, acls: &[&str], settings: &Settings) -> String {
    let acls = acls.iter().flat_map(|line| added(line).unwrap()).collect();
    let questions = select(&format!("--explain {question}"), Questions::of).unwrap();
    questions.explain(&acls, settings).iter().map(Explanation::text).collect()
}

#[test]
fn roles_stand_for_operations_on_each_resource_type() {
    let line = "--allow-principal User:a --producer --consumer --idempotent --topic t --group g \
                --transactional-id x --resource-pattern-type PREFIXED";
    let expected = [
        "Read on Topic:PREFIXED:t",
        "Write on Topic:PREFIXED:t",
        "Create on Topic:PREFIXED:t",
        "Describe on Topic:PREFIXED:t",
        "Read on Group:PREFIXED:g",
        "IdempotentWrite on Cluster:LITERAL:kafka-cluster",
        "Write on TransactionalId:PREFIXED:x",
        "Describe on TransactionalId:PREFIXED:x",
    ];
    assert_eq!(names(line), expected.map(|acl| format!("Allow User:a {acl} from *")));
}

#[test]
fn hosts_belong_to_the_principals_of_their_permission() {
    let line = "--allow-principal ' User:a' --deny-principal User:b --deny-host 10.0.0.1 \
                --deny-host 10.1.0.0/16 --cluster";
    let expected = [
        "Allow User:a All on Cluster:LITERAL:kafka-cluster from *",
        "Deny User:b All on Cluster:LITERAL:kafka-cluster from 10.0.0.1",
        "Deny User:b All on Cluster:LITERAL:kafka-cluster from 10.1.0.0/16",
    ];
    assert_eq!(names(line), expected);
}

#[test]
fn invalid_arguments_are_rejected() {
    let check = |line: &str, beginning: &str| {
        let message = added(line).unwrap_err();
        assert!(message.starts_with(beginning), "{line}: {message}");
    };
    check("--list", "Command must include exactly one action");
    check("--bootstrap-controller b:1", "Only one of --bootstrap-server");
    check("--allow-principal User:a", "You must provide at least one resource");
    check("--topic t", "You must specify one of: --allow-principal");
    check("--topic t --allow-principal alice", "expected a string in format");
    check("--topic t --allow-principal ''", "expected a string in format");
    check("--group g --operation Write", "ResourceType GROUP only supports operations [READ, ");
    check(
        "--topic t --resource-pattern-type match",
        "A '--resource-pattern-type' value of 'MATCH'",
    );
    check("--topic t --resource-pattern-type glob", "Cannot parse argument 'glob'");
    check("--topic t --consumer", "With --consumer you must specify");
    check("--topic t --producer --operation Read", "Option \"[producer]\" can't be used");
    check("--topic t --host 10.0.0.1", "The --host option is only available");
    let question = |line| select(line, Questions::of).err().unwrap();
    assert_eq!(question("--explain --cluster"), "With --explain you must specify a --principal");
    let by_name = "--explain --cluster --principal User:a --host example.com";
    assert_eq!(question(by_name), "The value of --host must be an IP address");
}

#[test]
fn a_denial_is_explained_with_every_command_that_lifts_it() {
    let acls = [
        "--deny-principal User:* --deny-host 10.0.0.0/8 --topic ord \
         --resource-pattern-type prefixed",
        "--deny-principal 'User:CN=a b' --operation Read --topic *",
    ];
    let question = "--principal 'User:CN=a b' --operation Read --topic orders --host 10.0.0.1";
    let expected = "\
DENIED: User:CN=a b Read on Topic:orders from 10.0.0.1
  Decided by: the ACL Deny User:CN=a b Read on Topic:LITERAL:* from *
  To allow it:
    acls --bootstrap-server a:1 --remove --deny-principal 'User:CN=a b' --operation Read --topic '*'
    acls --bootstrap-server a:1 --remove --deny-principal 'User:*' --deny-host 10.0.0.0/8 \
--operation All --topic ord --resource-pattern-type prefixed
    acls --bootstrap-server a:1 --add --allow-principal 'User:CN=a b' --allow-host 10.0.0.1 \
--operation Read --topic orders
";
    assert_eq!(explained(question, &acls, &settings(&[])), expected);
}

#[test]
fn a_prefixed_acl_of_the_cluster_can_be_removed_but_not_added() {
    let count = |action| {
        let line = format!("--{action} --cluster --resource-pattern-type prefixed");
        select(&line, |selection| Ok(selection.patterns()?.len())).unwrap()
    };
    assert_eq!((count("add"), count("remove")), (0, 1));
}

#[test]
fn revealed_settings_decide_and_hidden_ones_are_named() {
    let explain = |keys| explained("--principal User:a --operation Alter --cluster", &[], keys);
    let (super_user, everyone, hidden) = (
        settings(&[("super.users", Some("User:b;User:a"))]),
        settings(&[("allow.everyone.if.no.acl.found", Some("TRUE")), ("super.users", None)]),
        settings(&[("allow.everyone.if.no.acl.found", None), ("super.users", None)]),
    );
    let allowed = "ALLOWED: User:a Alter on Cluster:kafka-cluster\n  Decided by: the";
    assert_eq!(explain(&super_user), format!("{allowed} principal is a super user\n"));
    let reason = "resource has no ACLs, and allow.everyone.if.no.acl.found is true";
    assert_eq!(explain(&everyone), format!("{allowed} {reason}\n"));
    let expected = "\
DENIED: User:a Alter on Cluster:kafka-cluster
  Decided by: the resource has no ACLs
  Unknown: whether the principal is in super.users, which the node does not reveal
  Unknown: the value of allow.everyone.if.no.acl.found, which the node does not reveal
  To allow it:
    acls --bootstrap-server a:1 --add --allow-principal User:a --operation Alter --cluster
";
    assert_eq!(explain(&hidden), expected);
}

#[test]
fn without_a_host_the_acls_that_depend_on_it_are_named() {
    let acls = [
        "--allow-principal User:a --operation Read --group g",
        "--deny-principal User:a --deny-principal User:b --deny-host 10.0.0.1 --group g --topic g",
    ];
    let expected = "\
ALLOWED: User:a Describe on Group:g
  Decided by: the ACL Allow User:a Read on Group:LITERAL:g from *
  Unknown: whether Deny User:a All on Group:LITERAL:g from 10.0.0.1 applies; pass --host
";
    let question = "--principal User:a --operation Describe --group g";
    assert_eq!(explained(question, &acls, &settings(&[])), expected);
}

#[test]
fn create_on_the_cluster_explains_the_creation_of_a_topic() {
    let acls = ["--allow-principal User:a --operation Create --cluster"];
    let text = explained("--principal User:a --operation Create --topic t", &acls, &settings(&[]));
    assert!(text.starts_with("ALLOWED: User:a Create on Topic:t\n"), "{text}");
    assert!(text.ends_with("Create on Cluster:LITERAL:kafka-cluster from *\n"), "{text}");
}

#[test]
fn acls_that_never_match_are_recognized() {
    let is_ineffective = |options: &str| {
        let acls = added(&format!("--cluster --deny-principal {options}")).unwrap();
        acls.first().unwrap().ineffective_because().is_some()
    };
    let options = ["User:a", "User:a --deny-host localhost", "User:a --deny-host ::1", "user:a"];
    assert_eq!(options.map(is_ineffective), [false, true, true, true]);
}
