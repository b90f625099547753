//! `klamm share-groups` (`kafka-share-groups`): lists, describes and deletes share groups, resets
//! or deletes their start offsets, and resends their dead letters.
//!
//! As in Kafka's tool, invalid arguments and a reset of an active group exit with 1, and other
//! failures exit with 0. A failed resend also exits with 1. Groups are printed in sorted order.

mod change;
mod describe;
mod options;
mod resend;
mod resend_lock;

use std::process::ExitCode;

use anyhow::{Result, anyhow};
use process::runtime;
use target::cluster;
use terminal::arguments::jopt::Parsed;
use terminal::arguments::print_version;
use terminal::call::Call;
use terminal::output::Output;

use crate::consumer_groups;
use crate::support::single_value::SingleValue;
use crate::typed_groups::{self, SHARE_GROUPS};

pub use describe::offsets_table;
use options::RESEND;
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
    let refuse = |message: &str| anyhow!(TOOL.refusal(&call.program, message));
    options::check(&parsed.values).map_err(|message| refuse(&message))?;
    let outcome = runtime::run(act(&parsed, out));
    if parsed.values.has(RESEND) {
        return outcome;
    }
    outcome.or_else(|error| {
        consumer_groups::report_failure("share", error, refuse, out).map(|()| ExitCode::SUCCESS)
    })
}

async fn act(parsed: &Parsed, out: &mut dyn Output) -> Result<ExitCode> {
    let (admin, values) = (typed_groups::admin(parsed).await?, &parsed.values);
    if values.has("list") {
        SHARE_GROUPS.print_list(&admin, values, out).await?;
    } else if values.has("describe") {
        describe::groups(&admin, values, out).await?;
    } else if values.has("delete") {
        let results =
            SHARE_GROUPS.delete(&admin, SHARE_GROUPS.selected(&admin, values).await?).await?;
        consumer_groups::print_deletions("share", &results, out)?;
    } else {
        let group = parsed.single("group")?.unwrap_or_default();
        if values.has("reset-offsets") {
            return change::reset_offsets(admin, group, values, out).await;
        }
        if values.has(RESEND) {
            let target = typed_groups::connection(parsed)?;
            let cluster = cluster::connect(&target).await?;
            let mode = (values.has("execute"), consumer_groups::timeout(parsed)?);
            return resend::run((&cluster, &admin), group, mode, out).await;
        }
        change::delete_offsets(&admin, group, values, out).await?;
    }
    Ok(ExitCode::SUCCESS)
}
