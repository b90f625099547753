//! `klamm streams-application-reset` (`kafka-streams-application-reset`): resets the input offsets
//! of a Kafka Streams application and deletes its internal topics.
//!
//! The tool changes nothing while the group has members, unless `--force` removes them. Unlike in
//! Kafka's tool, a dry run with `--force` removes no members, topics and partitions are sorted,
//! failures have no stack trace, and `--from-file` may list additional partitions.

mod internal_topics;
mod members;
mod offsets;
mod options;

use std::collections::BTreeSet;
use std::process::ExitCode;

use anyhow::Result;
use inspection::topic_owner::topics_of_others;
use process::runtime;
use protocol::Collect;
use target::Target;
use target::cluster::{self, ADMIN_CLIENT_ID, FirstCall};
use terminal::arguments::print_version;
use terminal::call::Call;
use terminal::output::Output;

use crate::support::outcome;

use options::Options;
pub use options::TOOL;

/// Runs the tool, which prints its own failures as Kafka's tool does.
///
/// # Errors
/// Fails if the arguments are invalid.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let parsed = TOOL.read(&call.program, &call.arguments)?;
    if parsed.values.has("version") {
        return print_version(out);
    }
    let options = Options::read(&parsed);
    let options = options.map_err(|message| TOOL.refusal(&call.program, &message))?;
    if parsed.values.has("config-file") {
        out.heading(
            "Option --config-file has been deprecated and will be removed in a future version. \
             Use --command-config instead.",
        )?;
    }
    runtime::run(reset(&options, out)).or_else(|error| {
        let describe = |error: &anyhow::Error| format!("ERROR: {}", outcome::exception_of(error));
        outcome::report_outcome(Err(error), describe)
    })
}

/// Resets the application. If an input topic is missing, the reset continues but exits with 1.
async fn reset(options: &Options<'_>, out: &mut dyn Output) -> Result<ExitCode> {
    let mut target = Target::of_tool(options.values, options.config_file, [])?;
    target.default_to("localhost:9092");
    target.properties.set_default("client.id", ADMIN_CLIENT_ID);
    let offset_reset = target.properties.get("auto.offset.reset").unwrap_or("latest").to_owned();
    let first = FirstCall::new("describeConsumerGroups(api=FIND_COORDINATOR)");
    let admin = cluster::admin(&target, first).await?;
    members::ensure_inactive(&admin, options, out).await?;
    let topics = admin.list_topics().await?;
    let topics: BTreeSet<&str> =
        topics.iter().filter(|topic| !topic.is_internal).map(|topic| &*topic.name).collect_set();
    let foreign = topics_of_others(&admin, options.application_id, &topics).await?;
    if options.is_dry_run {
        out.heading(
            "----Dry run displays the actions which will be performed when running Streams Reset \
             Tool----",
        )?;
    }
    offsets::reset(&admin, options, &topics, &offset_reset, out).await?;
    internal_topics::delete(&admin, options, &topics, &foreign, out).await?;
    let is_complete = options.user_topics().all(|topic| topics.contains(topic));
    Ok(if is_complete { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
