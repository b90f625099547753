//! `klamm features` (`kafka-features`): describes and changes the feature levels of a cluster, and
//! looks up their defaults and dependencies.

mod describe;
mod lookup;
mod options;
mod update;

use std::process::ExitCode;

use anyhow::{Result, anyhow, bail};
use process::runtime;
use target::Target;
use terminal::arguments::argparse::Parsed;
use terminal::arguments::{UsageError, Values};
use terminal::call::Call;
use terminal::output::Output;

use crate::support::feature_levels::print_defaults;
use crate::support::outcome;

pub use options::TOOL;
use update::Update;

/// Runs the tool, which prints its own failures as Kafka's tool does.
///
/// # Errors
/// Fails only on an I/O error, such as a closed output.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let outcome = execute(call, out).map_err(|error| match error.downcast_ref() {
        Some(UsageError { message, .. }) => {
            let message = message.strip_prefix(&format!("{}: error: ", call.program));
            let message = message.unwrap_or_default();
            anyhow!("Command line error: {message}. Type --help for help.")
        }
        None => error,
    });
    outcome::report_outcome(outcome, outcome::message_of)
}

fn execute(call: &Call, out: &mut dyn Output) -> Result<()> {
    let (subcommand, values) = match TOOL.parse(&call.program, &call.arguments)? {
        Parsed::Run { subcommand, values } => (subcommand, values),
        Parsed::Help(text) => {
            write!(out, "{text}")?;
            return Ok(());
        }
    };
    match subcommand {
        "version-mapping" => return print_defaults(values.last("release-version"), out),
        "feature-dependencies" => return lookup::print_dependencies(values.all("feature"), out),
        _ => {}
    }
    if !values.provides("bootstrap-server") && !values.has("bootstrap-controller") {
        bail!(
            "Command line error: You must specify either --bootstrap-controller or \
             --bootstrap-server.. Type --help for help."
        );
    }
    let node_id = TOOL.integer(&call.program, (subcommand, &values), "node-id")?;
    let target = Target::of_options(&values)?;
    match subcommand {
        "describe" => describe::run(&target, node_id, out),
        _ => change(subcommand, &values, &target, out),
    }
}

fn change(subcommand: &str, values: &Values, target: &Target, out: &mut dyn Output) -> Result<()> {
    let update = Update::parse(subcommand, values, out)?;
    let outcomes = runtime::run(update.perform(target))?;
    out.rows(update.objects(&outcomes), || update.report(&outcomes))?;
    match outcomes.values().filter(|outcome| outcome.is_err()).count() {
        0 => Ok(()),
        count => bail!("{count} out of {} operation(s) failed.", outcomes.len()),
    }
}
