//! `klamm client-metrics` (`kafka-client-metrics`): describes and changes the subscriptions that
//! decide which metrics clients push to brokers, and how often (KIP-714).
//!
//! This tool sorts subscriptions and their settings by name. In Kafka's tool, the order is partly
//! unspecified.

mod options;
mod subscription;

use std::process::ExitCode;

use anyhow::Result;
use client::admin::{ConfigOp, ConfigResource, ConfigResourceType};
use inspection::TOOL_TIMEOUT;
use inspection::administration::Administration;
use process::runtime;
use target::cluster::{self, FirstCall};
use terminal::arguments::jopt::Parsed;
use terminal::arguments::print_version;
use terminal::call::Call;
use terminal::output::Output;

use crate::support::outcome;
use crate::support::random::Random;
use crate::support::single_value::SingleValue;

use options::Action;
pub use options::TOOL;
use subscription::Subscription;

/// Runs the tool.
///
/// # Errors
/// Fails on invalid arguments or an I/O error. Other failures are printed as in Kafka's tool.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let parsed = TOOL.read_checked(&call.program, &call.arguments, options::check)?;
    if parsed.values.has("version") {
        return print_version(out);
    }
    let action = Action::of(&parsed)?;
    let outcome = act(&parsed, action, out);
    outcome::print_outcome(outcome, "client metrics", out)
}

fn act(parsed: &Parsed, action: Action, out: &mut dyn Output) -> Result<()> {
    let target = parsed.target()?;
    runtime::run(async {
        let first = FirstCall { name: action.first_call(), timeout: Some(TOOL_TIMEOUT) };
        let cluster = cluster::administration(&target, first).await?;
        match action {
            Action::List => {
                let names = cluster.configured_names(ConfigResourceType::ClientMetrics).await?;
                let rows = names.iter().map(|name| subscription::name_object(name));
                Ok(out.rows(rows, || names.join("\n") + "\n")?)
            }
            Action::Describe(name) => {
                let known = cluster.configured_names(ConfigResourceType::ClientMetrics).await?;
                let names = match name {
                    Some(name) if !known.contains(&name) => {
                        let why = "doesn't exist and doesn't have dynamic config.";
                        return Ok(writeln!(out, "The client metric resource {name} {why}")?);
                    }
                    Some(name) => vec![name],
                    None => known,
                };
                for name in names {
                    let subscription = describe(&cluster, name).await?;
                    out.rows([subscription.object()], || subscription.text())?;
                }
                Ok(())
            }
            Action::Alter(name, changes) => {
                let name = name.unwrap_or_else(generate_name);
                alter(&cluster, &name, changes).await?;
                Ok(writeln!(out, "Altered client metrics config for {name}.")?)
            }
            Action::Delete(name) => {
                let existing = describe(&cluster, name.clone()).await?.settings.into_iter();
                let deleted = existing.map(|(key, _)| ConfigOp::delete(key)).collect();
                alter(&cluster, &name, deleted).await?;
                Ok(writeln!(out, "Deleted client metrics config for {name}.")?)
            }
        }
    })
}

async fn describe(cluster: &Administration, name: String) -> Result<Subscription> {
    let settings = cluster.settings(ConfigResource::client_metrics(&name), false);
    let settings = settings.await?.into_iter();
    let settings = settings.map(|setting| (setting.name, setting.value.unwrap_or_default()));
    Ok(Subscription { settings: settings.collect(), name })
}

async fn alter(cluster: &Administration, name: &str, changes: Vec<ConfigOp>) -> Result<()> {
    let changes = [(ConfigResource::client_metrics(name), changes)];
    cluster.configure(changes).await
}

fn generate_name() -> String {
    Random::uuid().to_string()
}
