//! `klamm share-groups` (`kafka-share-groups`): lists, describes and deletes share groups, and
//! resets or deletes their start offsets.
//!
//! As in Kafka's tool, only invalid arguments and a reset of an active group exit with 1. Groups
//! are printed in the order of their names.

mod change;
mod describe;
mod options;

use std::io;
use std::process::ExitCode;

use anyhow::{Result, anyhow};
use client::Admin;
use client::admin::{GroupListing, GroupType};
use client::exception::Exception;
use inspection::failure::execution_failure;
use terminal::arguments::Values;
use terminal::arguments::jopt::Parsed;
use terminal::call::Call;
use terminal::output::Output;

use crate::cluster::{self, ADMIN_CLIENT_ID, Bootstrap, FirstCall};
use crate::commands::{consumer_groups, print_version};
use crate::single_value::SingleValue;

pub use options::TOOL;

/// Runs the tool.
///
/// # Errors
/// When the arguments are invalid. Later failures are printed, as by Kafka's tool.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let parsed = TOOL.read(&call.program, &call.arguments)?;
    if parsed.values.has("version") {
        return print_version(out);
    }
    let refuse = |message: &str| anyhow!(TOOL.refusal(&call.program, message));
    options::check(&parsed.values).map_err(|message| refuse(&message))?;
    let error = match cluster::run(act(&parsed, out)) {
        Err(error) if !error.is::<io::Error>() => error,
        outcome => return outcome,
    };
    if let Some(refused) = error.downcast_ref::<Exception>() {
        return Err(refuse(&refused.message));
    }
    consumer_groups::print_failure("share", &error, out)?;
    Ok(ExitCode::SUCCESS)
}

async fn act(parsed: &Parsed, out: &mut dyn Output) -> Result<ExitCode> {
    let servers = parsed.single("bootstrap-server")?.unwrap_or_default();
    let mut properties = parsed.command_config()?;
    properties.set_default("client.id", ADMIN_CLIENT_ID);
    let (values, timeout) = (&parsed.values, consumer_groups::timeout(parsed)?);
    let first = FirstCall { name: "listGroups", timeout: Some(timeout) };
    let admin = cluster::admin(Bootstrap::Brokers(servers), &properties, first).await?;
    let admin = admin.with_timeout(timeout);
    if values.has("list") {
        describe::list(&admin, values, out).await?;
    } else if values.has("describe") {
        describe::groups(&admin, values, out).await?;
    } else if values.has("delete") {
        change::delete_groups(&admin, values, out).await?;
    } else {
        let group = parsed.single("group")?.unwrap_or_default();
        if values.has("reset-offsets") {
            return change::reset_offsets(admin, group, values, out).await;
        }
        change::delete_offsets(&admin, group, values, out).await?;
    }
    Ok(ExitCode::SUCCESS)
}

/// The share groups in these states, or in any state.
async fn list(admin: &Admin, states: &[&str]) -> Result<Vec<GroupListing>> {
    Ok(admin.list_groups(&[GroupType::Share], states).await.map_err(execution_failure)?)
}

/// The groups that `--group` or `--all-groups` selects.
async fn selected(admin: &Admin, values: &Values) -> Result<Vec<String>> {
    if !values.has("all-groups") {
        return Ok(values.all("group").map(str::to_owned).collect());
    }
    Ok(list(admin, &[]).await?.into_iter().map(|group| group.group_id).collect())
}
