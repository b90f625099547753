//! `klamm takeover check`: reports what Klamm would refuse or do differently if it replaced a Kafka
//! node. The module runs the same checks as a starting node, and collects the results.
//!
//! Invariants:
//! - The check only reads files, takes no lock, and opens no connection, so Kafka may be running.
//! - No finding contains a secret.

mod cluster_metadata;
mod configuration;
mod defaults;
mod directories;
mod principals;
mod report;
mod stores;
mod transactions;

use std::fs;
use std::process::ExitCode;

use anyhow::{Context, Result};
use config::{Base, BrokerConfig, Sources};
use process::{Control, environment, runtime};
use storage::disk;
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::output::Output;

use report::Report;

pub const CONTROL: Control = Control {
    about: "Reports what Klamm would refuse or do differently if it replaced the Apache Kafka node \
            with this server.properties. It only reads, so Kafka can keep running. Run it as the \
            node's user, in its working directory and with its KAFKA_OPTS. Exits with 0 if the \
            node would start, 2 if it would not, and 1 if it could not be checked.",
    options: &[OVERRIDE, JSON, OptionSpec::HELP],
    operand: "FILE",
};

const OVERRIDE: OptionSpec = OptionSpec::optional(
    "override",
    "PROPERTY=VALUE",
    "Override a property of the file, as for `server start`. Can be repeated.",
);
const JSON: OptionSpec = OptionSpec::flag("json", "The same as --output json.");

const WOULD_NOT_START: u8 = 2;

/// Runs the command.
///
/// # Errors
/// Fails if the file cannot be read.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let Some((values, file)) = CONTROL.read_with_operand(call, out)? else {
        return Ok(ExitCode::SUCCESS);
    };
    let file = file.unwrap_or_default();
    let content = fs::read(&file).with_context(|| format!("read configuration {file}"))?;
    let overrides: Vec<_> = values.all(OVERRIDE.long).map(str::to_owned).collect();
    let environment = environment::variables();
    let sources =
        Sources { base: Base::File(&content), environment: &environment, overrides: &overrides };
    let report = runtime::block_on(check(&sources))?;
    if values.has(JSON.long) || out.objects().is_some() {
        report.objects().try_for_each(|object| out.print_json(object))?;
    } else {
        write!(out, "{}", report.text())?;
    }
    Ok(if report.would_start() { ExitCode::SUCCESS } else { WOULD_NOT_START.into() })
}

async fn check(sources: &Sources<'_>) -> Report {
    let mut report = Report::default();
    let Some(config) = configuration::check(sources, &mut report) else {
        return report;
    };
    // If a refused key was removed, the configuration no longer shows how the node would log in.
    let is_complete = report.would_start();
    let disk = disk::for_command();
    directories::check(disk.as_ref(), &config, &mut report).await;
    let image = cluster_metadata::check(&config, &mut report);
    image.iter().for_each(|image| transactions::check(&config, image, &mut report));
    let effective = image.as_ref().map(|it| configuration::with_dynamic(&config, it, &mut report));
    defaults::check(effective.as_ref().unwrap_or(&config), &mut report);
    let subjects = stores::check(&disk, &config, effective.as_ref(), &mut report).await;
    if is_complete {
        principals::check(&config, &subjects, image.as_ref(), &mut report);
    } else {
        report.of("authorizer").unchecked("it is checked once the configuration is accepted");
    }
    report
}

/// Returns the reasons why a node with this configuration would not start with its dynamic
/// settings, or why other nodes would reject it.
pub(super) async fn check_admission(config: &BrokerConfig) -> Vec<String> {
    // The metadata log may be long, so it is read only if the node uses security features.
    if config.authorizer.is_none() && config.security.listeners.is_empty() {
        return Vec::new();
    }
    let (mut other_findings, mut report) = (Report::default(), Report::default());
    let image = cluster_metadata::check(config, &mut other_findings);
    let subjects = stores::check(&disk::for_command(), config, None, &mut other_findings).await;
    if let Some(image) = &image {
        configuration::with_dynamic(config, image, &mut report);
    }
    principals::check(config, &subjects, image.as_ref(), &mut report);
    report.refusals()
}
