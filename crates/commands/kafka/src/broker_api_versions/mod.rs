//! `klamm broker-api-versions` (`kafka-broker-api-versions`): lists the APIs that each broker
//! serves, and their versions.

mod listing;

use std::process::ExitCode;

use anyhow::{Context, Result};
use client::admin::NodeDescription;
use client::{Admin, Cluster, Purpose};
use inspection::failure;
use net::transport::Address;
use process::runtime;
use serde_json::Value;
use target::cluster;
use terminal::arguments::jopt::Tool;
use terminal::arguments::{OptionSpec, print_version};
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::output::Output;

use crate::support::json_fields::JsonFields;
use crate::support::outcome;
use crate::support::single_value::SingleValue;

use listing::Api;

pub const TOOL: Tool = Tool {
    about: "Lists the APIs and versions that each broker supports.",
    options: &[
        OptionSpec::BOOTSTRAP_SERVER,
        OptionSpec::optional("command-config", "FILE", "A properties file for the client."),
        OptionSpec::HELP,
        OptionSpec::VERSION,
    ],
};

const CLIENT_ID: &str = "admin-1";

/// The default request timeout of Kafka's tool.
const REQUEST_TIMEOUT_MS: &str = "5000";

/// Runs the tool.
///
/// # Errors
/// Fails on invalid arguments or an I/O error. Other failures are printed to standard error.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let parsed = TOOL.read(&call.program, &call.arguments)?;
    if parsed.values.has("version") {
        return print_version(out);
    }
    let mut target = parsed.target()?;
    target.properties.set_default("client.id", CLIENT_ID);
    target.properties.set_default("request.timeout.ms", REQUEST_TIMEOUT_MS);
    let outcome = runtime::run(async {
        // Like Kafka's tool, this tool tries to connect only once.
        let admin = Admin::new(&cluster::connect(&target).await?)?;
        cluster::warn_of_unknown(&target.properties);
        print_apis(&admin, out).await
    });
    outcome::report_outcome(outcome, failure::words_of)
}

/// Prints the APIs of each node, or the reason why it has not responded.
///
/// # Errors
/// Fails if the nodes cannot be listed, or if the output cannot be written.
pub(crate) async fn print_apis(admin: &Admin, out: &mut dyn Output) -> Result<()> {
    for node in admin.describe_cluster().await?.nodes {
        let apis = apis_of(admin.cluster(), &node).await.map_err(|error| format!("{error:#}"));
        out.rows([object(&node, &apis)], || {
            let apis = match &apis {
                Ok(apis) => listing::text(apis),
                Err(error) => format!("ERROR: {error}"),
            };
            format!("{} -> {apis}\n", name(&node))
        })?;
    }
    Ok(())
}

async fn apis_of(cluster: &Cluster, node: &NodeDescription) -> Result<Vec<Api>> {
    let port =
        node.port.try_into().with_context(|| format!("{} is not a valid port", node.port))?;
    let address = Address::new(node.host.as_str(), port);
    Ok(listing::apis(cluster.connection_to(&address, Purpose::CONTROL).await?.api_versions()))
}

/// Returns a broker as JSON, with its APIs or with the reason why it has not responded.
fn object(broker: &NodeDescription, apis: &Result<Vec<Api>, String>) -> Object {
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

/// Formats a broker in the same way as Kafka's clients do.
fn name(broker: &NodeDescription) -> String {
    let rack = broker.rack.as_deref().unwrap_or("null");
    let NodeDescription { id, host, port, is_fenced, .. } = broker;
    format!("{host}:{port} (id: {id} rack: {rack} isFenced: {is_fenced})")
}
