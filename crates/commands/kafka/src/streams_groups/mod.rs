//! `klamm streams-groups` (`kafka-streams-groups`): lists, describes and deletes streams groups
//! (KIP-1071), and resets or deletes their offsets.
//!
//! As in Kafka's tool, a failed request exits with 1, but an error for a single group does not.

mod change;
mod describe;
mod options;
mod topology;

use std::collections::BTreeSet;
use std::process::ExitCode;

use anyhow::{Result, anyhow};
use client::admin::StreamsGroupDescription;
use client::{Admin, ErrorCode, TopicPartition};
use inspection::failure::{class_failure, execution_failure};
use process::runtime;
use terminal::arguments::jopt::Parsed;
use terminal::arguments::print_version;
use terminal::call::Call;
use terminal::output::Output;

use crate::consumer_groups;
use crate::typed_groups::{self, STREAMS_GROUPS};

pub use describe::offsets_table;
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
    runtime::run(act(&parsed, out)).or_else(|error| {
        consumer_groups::report_failure("streams", error, refuse, out).map(|()| ExitCode::FAILURE)
    })
}

async fn act(parsed: &Parsed, out: &mut dyn Output) -> Result<ExitCode> {
    let (admin, values) = (typed_groups::admin(parsed).await?, &parsed.values);
    if values.has("list") {
        STREAMS_GROUPS.print_list(&admin, values, out).await?;
        return Ok(ExitCode::SUCCESS);
    }
    let ids = STREAMS_GROUPS.selected(&admin, values).await?;
    if values.has("describe") {
        return describe::groups(&admin, described(&admin, &ids).await?, values, out).await;
    } else if values.has("delete") {
        change::delete_groups(&admin, ids, values, out).await?;
    } else if values.has("reset-offsets") {
        change::reset_offsets(&admin, described(&admin, &ids).await?, values, out).await?;
    } else {
        for group in described(&admin, &ids).await? {
            change::delete_offsets(&admin, &group, values, out).await?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

async fn described(admin: &Admin, ids: &[String]) -> Result<Vec<StreamsGroupDescription>> {
    let outcomes = admin.describe_streams_topologies(ids).await.into_values();
    Ok(outcomes.collect::<client::Result<_>>().map_err(class_failure)?)
}

/// Returns the partitions of `topics`, skipping topics that do not exist.
async fn existing_partitions(
    admin: &Admin,
    topics: impl Iterator<Item = &str>,
) -> Result<BTreeSet<TopicPartition>> {
    let mut partitions = BTreeSet::new();
    for (name, topic) in admin.describe_topics(&Vec::from_iter(topics)).await {
        match topic {
            Ok(topic) => partitions
                .extend(topic.partitions.iter().map(|it| TopicPartition::new(&name, it.index))),
            Err(error) if error.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => {}
            Err(error) => return Err(execution_failure(error).into()),
        }
    }
    Ok(partitions)
}
