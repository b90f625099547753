//! `klamm broker-api-versions` (`kafka-broker-api-versions`): lists the APIs that each broker
//! serves, and their versions.

mod listing;

use std::process::ExitCode;

use anyhow::Result;
use client::Properties;
use client::admin::AdminClient;
use client::krafka::admin::DescribeClusterOptions;
use serde_json::Value;

use crate::call::Call;
use crate::cluster;
use crate::cluster::direct::{self, DirectNode};
use crate::cluster::endpoint::Endpoint;
use crate::json_line::Object;
use crate::shell::arguments::jopt::Tool;
use crate::shell::arguments::{KAFKA_VERSION, OptionSpec};
use crate::shell::output::Output;

use listing::Api;

pub(crate) const TOOL: Tool = Tool {
    about: "Lists the APIs and versions that each broker supports.",
    options: &[
        OptionSpec::BOOTSTRAP_SERVER,
        OptionSpec::optional("command-config", "FILE", "A properties file for the client."),
        OptionSpec::HELP,
        OptionSpec::VERSION,
    ],
};

const CLIENT_ID: &str = "admin-1";

/// The default of Kafka's tool.
const REQUEST_TIMEOUT_MS: &str = "5000";

/// Runs the tool.
///
/// # Errors
/// When the arguments are wrong or nobody can be asked.
pub(crate) fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let parsed = TOOL.read(&call.program, &call.arguments)?;
    if parsed.values.has("version") {
        writeln!(out, "{KAFKA_VERSION}")?;
        return Ok(ExitCode::SUCCESS);
    }
    let servers = parsed.single("bootstrap-server")?.unwrap_or_default();
    let file = parsed.single("command-config")?;
    let mut properties = cluster::properties(file, std::iter::empty())?;
    properties.set_default("client.id", CLIENT_ID);
    properties.set_default("request.timeout.ms", REQUEST_TIMEOUT_MS);
    let outcome = cluster::run(async {
        // As Kafka's tool, this one tries once.
        let kafka = cluster::connect(servers, &properties).await?;
        let admin = AdminClient::new(&kafka);
        let described = admin.describe_cluster(DescribeClusterOptions::default());
        let brokers = described.await?.brokers.into_iter();
        let mut brokers: Vec<Endpoint> = brokers.map(Endpoint::from).collect();
        cluster::warn_of_unknown(&properties);
        brokers.sort_unstable_by_key(|broker| broker.id);
        for broker in &brokers {
            print_apis(broker, &properties, out).await?;
        }
        Ok(())
    });
    cluster::report_outcome(outcome, cluster::words_of)
}

/// Prints the APIs of a node, or the reason why it has not answered.
///
/// # Errors
/// When the properties do not allow to ask it.
pub(crate) async fn print_apis(
    node: &Endpoint,
    properties: &Properties,
    out: &mut dyn Output,
) -> Result<()> {
    let address = (node.host.as_str(), node.port);
    let apis = match DirectNode::open(address, properties).await {
        Ok(node) => Ok(listing::apis(node.versions())),
        Err(error) if direct::is_refused(&error) => return Err(error),
        Err(error) => Err(format!("{error:#}")),
    };
    Ok(out.rows([object(node, &apis)], || {
        let apis = match &apis {
            Ok(apis) => listing::text(apis),
            Err(error) => format!("ERROR: {error}"),
        };
        format!("{} -> {apis}\n", name(node))
    })?)
}

/// A broker with its APIs, or the reason why it has not answered.
fn object(broker: &Endpoint, apis: &Result<Vec<Api>, String>) -> Object {
    let object = Object::new()
        .with("id", broker.id)
        .with("host", broker.host.as_str())
        .with("port", broker.port)
        .with("rack", broker.rack.as_deref())
        .with("isFenced", broker.is_fenced);
    match apis {
        Ok(apis) => object.with_json("apis", &listing::json(apis)).with_outcome(None),
        Err(error) => object.with("apis", Value::Null).with_error(error),
    }
}

/// The name of a broker in Kafka's clients.
fn name(broker: &Endpoint) -> String {
    let rack = broker.rack.as_deref().unwrap_or("null");
    let Endpoint { id, host, port, is_fenced, .. } = broker;
    format!("{host}:{port} (id: {id} rack: {rack} isFenced: {is_fenced})")
}
