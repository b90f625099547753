//! Admin tools against brokers and controllers that demand TLS and SASL.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use crate::node::process::Node;
use crate::program::TestDirectory;

const CERTIFICATES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/certificates");
const LOGIN_MODULE: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";

/// Both listeners use SASL_SSL, whatever their names say.
fn start(directory: &TestDirectory) -> Node {
    let jaas = format!(r#"{LOGIN_MODULE} username="admin" password="right" user_admin="right";"#);
    let overrides = [
        "listener.security.protocol.map=PLAINTEXT:SASL_SSL,CONTROLLER:SASL_SSL",
        "inter.broker.listener.name=PLAINTEXT",
        "sasl.enabled.mechanisms=PLAIN",
        "sasl.mechanism.inter.broker.protocol=PLAIN",
        "sasl.mechanism.controller.protocol=PLAIN",
        &format!("listener.name.plaintext.plain.sasl.jaas.config={jaas}"),
        &format!("listener.name.controller.plain.sasl.jaas.config={jaas}"),
        "ssl.keystore.type=PEM",
        &format!("ssl.keystore.location={CERTIFICATES}/node.pem"),
        "ssl.truststore.type=PEM",
        &format!("ssl.truststore.location={CERTIFICATES}/ca.crt"),
    ];
    Node::start(directory, &overrides)
}

#[test]
fn brokers_and_controllers_are_administered_with_the_right_password_only() {
    let directory = TestDirectory::new("secured-tools", "unused");
    let node = start(&directory);
    for password in ["right", "wrong"] {
        let properties = format!(
            "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\n\
             sasl.jaas.config={LOGIN_MODULE} username=\"admin\" password=\"{password}\";\n\
             ssl.truststore.type=PEM\nssl.truststore.location={CERTIFICATES}/ca.crt\n"
        );
        directory.write(password, &properties);
    }
    let broker = format!("--bootstrap-server {}", node.address);
    let controller = format!("--bootstrap-controller {}", node.controller_address);
    for (tool, bootstrap, action, expected) in [
        ("broker-api-versions", &broker, "", "Produce(0)"),
        ("topics", &broker, "--create --topic a", "Created topic a."),
        ("topics", &broker, "--alter --topic a --partitions 2 --replica-assignment 1,1", ""),
        ("cluster list-endpoints", &broker, "--include-fenced-brokers", "unfenced"),
        ("cluster list-endpoints", &controller, "", "controller"),
        ("cluster api-versions", &controller, "", "Vote(52)"),
        ("metadata-quorum", &controller, "describe --status", "LeaderId:"),
        ("features", &controller, "describe --node-id 1", "metadata.version"),
        ("configs", &controller, "--describe --broker 1 --all", "node.id=1"),
        ("reassign-partitions", &controller, "--list", "No partition reassignments found."),
    ] {
        let run =
            |file| directory.klamm(&format!("{tool} {bootstrap} --command-config {file} {action}"));
        let printed = run("right").succeeded();
        assert!(printed.contains(expected), "{tool} {action}: {printed}");
        let rejected = run("wrong");
        assert_eq!(rejected.code, Some(1), "{tool} {action}");
        let printed = rejected.out + &rejected.errors;
        assert!(printed.contains("Invalid username or password"), "{tool} {action}: {printed}");
    }
}

#[test]
fn a_tool_without_a_login_points_to_sasl() {
    let directory = TestDirectory::new("secured-tools-no-login", "unused");
    let node = start(&directory);
    let properties =
        format!("security.protocol=SSL\nssl.truststore.location={CERTIFICATES}/ca.crt");
    directory.write("tls-only", &properties);
    let server = node.address.to_string();
    let mut command = Command::new(env!("CARGO_BIN_EXE_klamm"));
    command.args(["topics", "--list", "--bootstrap-server", &server, "--command-config"]);
    let mut tool = command.arg(directory.path("tls-only")).stderr(Stdio::piped()).spawn().unwrap();
    let mut warning = String::new();
    BufReader::new(tool.stderr.take().unwrap()).read_line(&mut warning).unwrap();
    tool.kill().unwrap();
    tool.wait().unwrap();
    assert!(warning.contains("may require SASL") && !warning.contains("start"), "{warning}");
}
