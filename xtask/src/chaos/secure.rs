//! `--secure`: clients, replication and the controller quorum use SASL_SSL. Clients and brokers log
//! in with SCRAM, and controllers with PLAIN, because they cannot use SCRAM among themselves.
//!
//! Only the tools that set up and inspect the cluster keep a PLAINTEXT listener.

use std::path::Path;

use anyhow::{Context, Result};

use super::clients::ClientListener;
use super::cluster::Cluster;
use super::nodes::Nodes as _;
use crate::{certificates, tool, workspace};

const CLIENT_USER: &str = "chaos";
const NODE_USER: &str = "node";
const PASSWORD: &str = "chaos-secret";

/// Creates and starts the cluster, as [`Cluster::start`] does, and returns the SASL_SSL listener.
///
/// # Errors
/// When a node does not start, or a user cannot be created.
pub(super) fn start(
    root: &Path,
    cluster: &Cluster,
    further: impl Fn(u16) -> String,
) -> Result<ClientListener> {
    cluster.create()?;
    for (user, mechanism) in [(CLIENT_USER, "SCRAM-SHA-256"), (NODE_USER, "SCRAM-SHA-512")] {
        let mut alter = tool::command(cluster.program(), "configs", &cluster.bootstrap());
        alter.args(["--alter", "--user", user, "--add-config"]);
        workspace::output(alter.arg(format!("{mechanism}=[password={PASSWORD}]")))?;
    }
    cluster.restart_with(|node| {
        Ok(further(node) + &listeners(cluster, node)? + &certificates::node_properties(root))
    })?;
    let addresses = cluster.brokers().map(|broker| cluster.second_address(broker).to_string());
    Ok(ClientListener {
        bootstrap: addresses.collect::<Vec<_>>().join(","),
        login: vec![certificates::ca(root), CLIENT_USER.to_owned(), PASSWORD.to_owned()],
    })
}

fn listeners(cluster: &Cluster, node: u16) -> Result<String> {
    let (tools, secure) = (cluster.address(node), cluster.second_address(node));
    let controller = cluster.controller_address(node).context("secure a node: no controller")?;
    let login = format!(r#"required username="{NODE_USER}" password="{PASSWORD}""#);
    let scram = format!("org.apache.kafka.common.security.scram.ScramLoginModule {login}");
    let plain = format!("org.apache.kafka.common.security.plain.PlainLoginModule {login}");
    Ok(format!(
        r#"listeners=PLAINTEXT://{tools},SECURE://{secure},CONTROLLER://{controller}
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SECURE:SASL_SSL,CONTROLLER:SASL_SSL
inter.broker.listener.name=SECURE
sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512
sasl.mechanism.controller.protocol=PLAIN
listener.name.secure.sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512
listener.name.secure.scram-sha-256.sasl.jaas.config={scram};
listener.name.secure.scram-sha-512.sasl.jaas.config={scram};
listener.name.controller.sasl.enabled.mechanisms=PLAIN
listener.name.controller.plain.sasl.jaas.config={plain} user_{NODE_USER}="{PASSWORD}";
"#
    ))
}
