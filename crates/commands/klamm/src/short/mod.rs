//! The short commands for everyday work, such as `klamm topics list` and `klamm consume`.
//!
//! These commands use the same requests and tables as Kafka's tools in the crate `commands/kafka`.
//! Unlike those tools, the short commands need no address, take names literally, and exit with 1 on
//! any failure.
//!
//! Invariant: an error is printed once, without the class of a Java exception.

pub mod consume;
pub mod groups;
mod moments;
pub mod produce;
mod retention;
pub mod topics;

use std::io;
use std::process::ExitCode;
use std::sync::Arc;

use anyhow::{Result, anyhow, bail};
use client::{Cluster, ErrorCode, Topic};
use config::nearest;
use inspection::failure::without_classes;
use inspection::topic_owner::TopicOwner;
use process::runtime;
use protocol::topic::TopicName;
use record_text::Subjects;
use target::Target;
use terminal::arguments::{Control, OptionSpec, Values};
use terminal::call::Call;
use terminal::output::Output;
use terminal::words::printable;

/// The options of a short command, followed by the options that select the cluster.
#[macro_export]
macro_rules! short_options {
    ($($own:expr),*) => {{
        use target::{BROKERS, CLIENT_FILE, PROFILE};
        &[$($own,)* PROFILE, BROKERS, CLIENT_FILE, terminal::arguments::OptionSpec::HELP]
    }};
}

const RAW: OptionSpec =
    OptionSpec::flag("raw", "Do not use the schema registry: keys and values are plain bytes.");

/// The arguments of a short command.
pub struct Request {
    pub values: Values,
    pub operands: Vec<String>,
    pub target: Target,
}

/// Parses the arguments and runs `command`, unless the arguments request help.
///
/// # Errors
/// Fails if the arguments are wrong, or the command fails.
pub fn run(
    control: &Control,
    call: &Call,
    out: &mut dyn Output,
    command: impl AsyncFnOnce(&Request, &mut dyn Output) -> Result<ExitCode>,
) -> Result<ExitCode> {
    let Some((values, operands)) = control.read_with_operands(call, out)? else {
        return Ok(ExitCode::SUCCESS);
    };
    let request = Request { target: Target::choose(&values)?, values, operands };
    runtime::run_beside(command(&request, out)).map_err(|error| match error.is::<io::Error>() {
        true => error,
        false => anyhow!(without_classes(&error)),
    })
}

/// Returns a "did you mean" suffix for an error, if one of `names` is spelled almost like `name`.
pub fn suggestion<T: AsRef<str> + Ord>(
    name: &str,
    names: impl Iterator<Item = T>,
) -> Option<String> {
    nearest(name, names).map(|similar| format!("; did you mean {}?", similar.as_ref()))
}

/// The topic with this name. This never creates a topic, so that a typing error is noticed.
async fn existing_topic(cluster: &Cluster, name: &str) -> Result<Arc<Topic>> {
    find_topic(cluster, name, "").await
}

/// As [`existing_topic`]. The error ends with `advice` unless another topic has a similar name.
async fn find_topic(cluster: &Cluster, name: &str, advice: &str) -> Result<Arc<Topic>> {
    check_name(name)?;
    let metadata = cluster.refresh(&[name]).await?;
    match (metadata.topic(name), metadata.topic_error(name)) {
        (Some(topic), _) => return Ok(Arc::clone(topic)),
        (None, None | Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)) => {}
        (None, Some(code)) => return Err(client::topics::topic_error(name, code).into()),
    }
    let metadata = cluster.refresh_all().await?;
    if let Some(topic) = metadata.topic(name) {
        return Ok(Arc::clone(topic));
    }
    let hint = suggestion(name, metadata.topics().map(|topic| &*topic.name));
    bail!("the topic {name} does not exist{}", hint.as_deref().unwrap_or(advice))
}

fn check_name(name: &str) -> Result<()> {
    let parsed = name.parse::<TopicName>().map(drop);
    parsed.map_err(|error| anyhow!("`{}` cannot name a topic: {error}", printable(name.as_bytes())))
}

/// Refuses to change a topic that holds the state of the brokers, the registry or Connect. `only`
/// names the command that can make the change.
fn refuse_platform_topic(name: &str, only: &str) -> Result<()> {
    match TopicOwner::of(name).filter(|_| TopicOwner::is_platform(name)) {
        Some(owner) => bail!("{name} has {}, so only {only}", owner.content()),
        None => Ok(()),
    }
}

impl Request {
    /// Returns the registry of the cluster, unless `--raw` is given.
    fn subjects(&self) -> Result<Option<Subjects>> {
        let settings = self.target.registry_settings().filter(|_| !self.values.has(RAW.long));
        settings.map(Subjects::new).transpose().map_err(|error| anyhow!("{error}; --raw skips it"))
    }

    fn is_json(&self) -> Result<bool> {
        match self.values.last("format") {
            None | Some("text") => Ok(false),
            Some("json") => Ok(true),
            Some(other) => bail!("--format takes text or json, not `{other}`"),
        }
    }
}
