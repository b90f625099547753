//! `klamm acls` against a node with an authorizer. `tests/compat/acls` compares it with Kafka's.

use std::fs::File;

use serde_json::json;

use crate::cluster::Cluster;
use crate::node::process::Node;
use crate::program::{Ran, TestDirectory};

const TOOL: &str = "acls";
const PATTERN: &str = "ResourcePattern(resourceType=TOPIC, name=t, patternType=LITERAL)";
const ENTRY: &str = "(principal=User:a, host=*, operation=READ, permissionType=ALLOW)";
const READING: &str = "--allow-principal User:a --operation Read --topic t";

/// The tool is the super user.
fn start(name: &str) -> Cluster {
    let directory = TestDirectory::new(name, "unused");
    let overrides = [
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:ANONYMOUS",
    ];
    let node = Node::start(&directory, &overrides);
    Cluster { directory, node }
}

/// Runs the tool until the broker has applied a change and the output is the expected one.
fn await_output(cluster: &Cluster, arguments: &str, is_expected: impl Fn(&str) -> bool) {
    let mut outputs = (0..1000).map(|_| cluster.run(TOOL, arguments).succeeded());
    assert!(outputs.any(|output| is_expected(&output)), "{:?}", cluster.run(TOOL, arguments));
}

fn remove_with_answer(cluster: &Cluster, answer: &str) -> Ran {
    cluster.directory.write("answer", answer);
    let arguments = cluster.with_address(&format!("--remove {READING}"));
    let mut command = cluster.directory.command(&format!("{TOOL} {arguments}"));
    command.stdin(File::open(cluster.directory.path("answer")).unwrap()).output().unwrap().into()
}

#[test]
fn acls_are_added_listed_and_removed_only_after_a_yes() {
    let cluster = start("acls-changes");
    let add = format!("--add {READING}");
    cluster.expect(TOOL, &add, &format!("Adding ACLs for resource `{PATTERN}`: \n \t{ENTRY}\n\n"));
    let listed = format!("Current ACLs for resource `{PATTERN}`:\n\t{ENTRY}\n\n");
    await_output(&cluster, "--list", |output| output == listed);
    let question = format!(
        "Are you sure you want to remove ACLs: \n \t{ENTRY}\n from resource filter `{PATTERN}`? \
         (y/n)\n"
    );
    assert_eq!(remove_with_answer(&cluster, "n\n").succeeded(), question);
    assert_eq!(remove_with_answer(&cluster, "").code, Some(1));
    let exists = format!("Acl (pattern={PATTERN}, entry={ENTRY}) already exists.\n");
    cluster.expect(TOOL, &add, &exists);
    let acl = json!({
        "resourceType": "TOPIC", "resourceName": "t", "patternType": "LITERAL",
        "principal": "User:a", "host": "*", "operation": "READ", "permissionType": "ALLOW",
    });
    let controller = cluster.node.controller_address;
    let list = format!("acls --bootstrap-controller {controller} --list --output json");
    assert_eq!(cluster.directory.klamm(&list).objects(), [acl]);
    assert_eq!(remove_with_answer(&cluster, "Y\n").succeeded(), question);
    await_output(&cluster, "--list", str::is_empty);
}

#[test]
fn the_commands_of_an_explanation_allow_the_operation() {
    let cluster = start("acls-explain");
    let deny = "--add --deny-principal User:a --topic ord --resource-pattern-type prefixed";
    cluster.run(TOOL, deny).succeeded();
    let explain = "--explain --principal User:a --operation Write --topic orders --host 10.0.0.1";
    await_output(&cluster, explain, |output| output.contains("Decided by: the ACL Deny"));
    let denied = cluster.run(TOOL, &format!("{explain} --output json")).objects().remove(0);
    assert_eq!(
        (&denied["isAllowed"], &denied["acl"]["resourceName"]),
        (&json!(false), &json!("ord"))
    );
    for command in denied["commands"].as_array().unwrap() {
        let (program, arguments) = command.as_str().unwrap().split_once(' ').unwrap();
        cluster.directory.linked(program, &format!("{arguments} --force")).succeeded();
    }
    await_output(&cluster, explain, |output| output.starts_with("ALLOWED: User:a Write on"));
}

#[test]
fn a_node_without_an_authorizer_fails_the_tool() {
    let ran = Cluster::start("acls-disabled").run(TOOL, "--list --output json");
    let failure = crate::program::objects(&ran.out).remove(0);
    let class = "org.apache.kafka.common.errors.SecurityDisabledException";
    assert_eq!((ran.code, &failure["exception"]), (Some(1), &json!(class)));
}
