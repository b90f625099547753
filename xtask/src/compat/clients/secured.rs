//! The secured node of the clients: `SASL_SSL` with SCRAM, mutual TLS on the controller listener,
//! and an authorizer that denies by default. Klamm and Apache Kafka get the same configuration.
//!
//! The clients' user is no super user and has no ACL on the cluster, so that every request is
//! authorized by the topics and groups that it names.

use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::compat::node::{Node, Server};
use crate::{certificates, workspace};

const MECHANISM: &str = "SCRAM-SHA-512";

/// The super user that grants the ACLs. The broker also logs in as this user.
const ADMIN: User = User { name: "admin", password: "admin-secret" };
const CLIENT: User = User { name: "alice", password: "alice-secret" };

/// The operations that [`CLIENT`] is allowed on all resources of a type.
const ACLS: &[(&str, &[&str])] = &[
    ("--topic", &["Read", "Write", "Create", "Delete", "Alter", "DescribeConfigs", "AlterConfigs"]),
    ("--group", &["Read", "Delete"]),
];

struct User {
    name: &'static str,
    password: &'static str,
}

impl User {
    fn credential(&self) -> String {
        format!("{MECHANISM}=[name={},password={}]", self.name, self.password)
    }

    fn jaas(&self) -> String {
        let module = "org.apache.kafka.common.security.scram.ScramLoginModule";
        format!(r#"{module} required username="{}" password="{}";"#, self.name, self.password)
    }

    /// Writes the file that a tool needs to log in as this user.
    fn command_config(&self, root: &Path, scratch: &Path) -> Result<PathBuf> {
        let properties = format!(
            "security.protocol=SASL_SSL\nsasl.mechanism={MECHANISM}\nsasl.jaas.config={}\n{}",
            self.jaas(),
            certificates::trust_properties(root)
        );
        let path = scratch.join(format!("{}.properties", self.name));
        fs::write(&path, properties).with_context(|| format!("write {}", path.display()))?;
        Ok(path)
    }
}

/// The environment variables that make a client program log in to the node.
pub(super) fn environment(root: &Path) -> [(&'static str, OsString); 3] {
    [
        ("SASL_SSL_CA", certificates::ca(root).into()),
        ("SASL_SSL_USER", CLIENT.name.into()),
        ("SASL_SSL_PASSWORD", CLIENT.password.into()),
    ]
}

/// Starts a single node with further lines of configuration, and grants the clients' ACLs.
///
/// # Errors
/// When the node does not start, or does not deny the clients' user what it has no ACL for.
pub(super) fn start(root: &Path, server: Server, scratch: &Path, further: &str) -> Result<Node> {
    let properties = node_properties(root) + further;
    let credentials = [ADMIN.credential(), CLIENT.credential()];
    let node = Node::start_secured(root, server, scratch, &properties, &credentials)?;
    // In the old release, the ACL tool has another class than `tests/compat/kafka/run` starts.
    let tools = if server == Server::OldKafka { Server::Kafka } else { server };
    let acls_as = |user: &User| -> Result<Command> {
        let mut tool = tools.program(root)?.tool(&["acls"]);
        tool.arg("--bootstrap-server").arg(node.address().to_string());
        tool.arg("--command-config").arg(user.command_config(root, scratch)?);
        Ok(tool)
    };
    for (resource, operations) in ACLS {
        let mut tool = acls_as(&ADMIN)?;
        tool.args(["--add", "--allow-principal", &format!("User:{}", CLIENT.name), resource, "*"]);
        tool.args(operations.iter().flat_map(|operation| ["--operation", operation]));
        workspace::output(&mut tool)?;
    }
    let listing = acls_as(&CLIENT)?.arg("--list").output().context("start the ACL tool")?;
    let text = [listing.stdout, listing.stderr].concat();
    let text = String::from_utf8_lossy(&text);
    ensure!(text.contains("ClusterAuthorization"), "list ACLs as the clients' user: {text}");
    Ok(node)
}

fn node_properties(root: &Path) -> String {
    format!(
        "listener.security.protocol.map=SASL_SSL:SASL_SSL,CONTROLLER:SSL
inter.broker.listener.name=SASL_SSL
listener.name.controller.ssl.client.auth=required
sasl.enabled.mechanisms={MECHANISM}
sasl.mechanism.inter.broker.protocol={MECHANISM}
listener.name.sasl_ssl.{}.sasl.jaas.config={}
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:{};User:CN=node,O=Klamm
{}",
        MECHANISM.to_lowercase(),
        ADMIN.jaas(),
        ADMIN.name,
        certificates::node_properties(root)
    )
}
