//! `klamm leader-election` (`kafka-leader-election`): starts preferred or unclean leader elections.
//!
//! Unlike Kafka's tool, this tool prints the partitions in sorted order.

mod election;
mod options;

use std::collections::{BTreeMap, BTreeSet};
use std::process::ExitCode;

use anyhow::{Error, Result, anyhow, bail};
use client::admin::ElectionType;
use client::exception::Exception;
use client::{Admin, TopicPartition};
use inspection::{TOOL_TIMEOUT, failure};
use process::runtime;
use protocol::Collect;
use target::Target;
use target::cluster::{self, FirstCall};
use terminal::arguments::jopt::Parsed;
use terminal::arguments::print_version;
use terminal::call::Call;
use terminal::output::Output;

use crate::support::single_value::SingleValue;
use crate::support::{json_file, outcome};

use election::Outcome;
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
    if let Some(message) = options::clash(&parsed.values) {
        return Err(TOOL.refusal(&call.program, &message).into());
    }
    outcome::report_outcome(elect(&parsed, out), failure::words_of)
}

fn elect(parsed: &Parsed, out: &mut dyn Output) -> Result<()> {
    let kind = options::check(parsed)?;
    let partitions = partitions(parsed)?;
    let old = parsed.single("admin.config")?;
    if old.is_some() {
        writeln!(
            out,
            "Option --admin.config has been deprecated and will be removed in a future version. \
             Use --command-config instead."
        )?;
    }
    let file = old.or(parsed.single("command-config")?);
    parsed.single("bootstrap-server")?;
    let mut target = Target::of_tool(&parsed.values, file, [])?;
    target.properties.set_default("default.api.timeout.ms", TOOL_TIMEOUT.as_millis().to_string());
    target.properties.set_default("request.timeout.ms", (TOOL_TIMEOUT / 2).as_millis().to_string());
    let outcomes = runtime::run(async {
        let first = FirstCall::new("electLeaders");
        let admin = cluster::admin(&target, first).await?;
        outcomes(&admin, kind, partitions).await
    });
    let outcomes = match outcomes {
        Err(error) => return Err(request_failure(error, out)?),
        Ok(outcomes) => outcomes,
    };
    out.rows(election::objects(kind, &outcomes), || election::report(kind, &outcomes))?;
    let failure_count = outcomes.values().filter(|outcome| outcome.is_err()).count();
    if failure_count > 0 {
        bail!("{failure_count} replica(s) could not be elected");
    }
    Ok(())
}

/// Returns the error to report when the whole request has failed. A timeout or an authorization
/// failure is also printed to standard output.
fn request_failure(error: Error, out: &mut dyn Output) -> Result<Error> {
    let class = failure::find_exception(&error).map_or("", |exception| exception.class);
    let message = match class {
        "TimeoutException" => "Timeout waiting for election results",
        "ClusterAuthorizationException" => "Not authorized to perform leader election",
        _ => return Ok(error),
    };
    out.rows([outcome::failure(&error)], || format!("{message}\n"))?;
    Ok(anyhow!(message))
}

/// Returns the partitions that the arguments name, or `None` for all partitions.
fn partitions(parsed: &Parsed) -> Result<Option<BTreeSet<TopicPartition>>> {
    if let Some(path) = parsed.single("path-to-json-file")? {
        let text = json_file::text(path);
        let text = text.map_err(|error| anyhow!("java.io.IOException: {error}"))?;
        return Ok(Some(parse(&text)?));
    }
    let Some(topic) = parsed.single("topic")? else {
        return Ok(None);
    };
    let id = parsed.integer("partition")?.unwrap_or_default();
    Ok(Some(BTreeSet::from([TopicPartition::new(topic, id)])))
}

/// Reads the partitions from JSON.
fn parse(text: &str) -> Result<BTreeSet<TopicPartition>> {
    let json = json_file::parse(text, "Replica election data is empty")?;
    let file = json.root()?;
    if file.get("partitions").is_none() {
        bail!("Replica election data is missing \"partitions\" field");
    }
    let entries = file.objects("partitions")?;
    json_file::check_unique_partitions(&entries, |names| {
        format!("Replica election data contains duplicate partitions: [{}]", names.join(", "))
    })?;
    entries.iter().map(json_file::Field::partition).collect()
}

async fn outcomes(
    admin: &Admin,
    kind: ElectionType,
    partitions: Option<BTreeSet<TopicPartition>>,
) -> Result<BTreeMap<TopicPartition, Outcome>> {
    let named = partitions.map(Vec::from_iter);
    let elected = admin.elect_leaders(kind, named.as_deref()).await?.into_iter();
    Ok(elected.map(|(partition, it)| (partition, it.map_err(Exception::from))).collect_map())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_names_partitions() {
        let text =
            r#"{"partitions": [{"topic": "b", "partition": 1}, {"topic": "a", "partition": 0}]}"#;
        let expected = BTreeSet::from([TopicPartition::new("a", 0), TopicPartition::new("b", 1)]);
        assert_eq!(parse(text).unwrap(), expected);
    }

    #[test]
    fn what_is_no_such_file_is_refused() {
        let refusal = |text: &str| parse(text).unwrap_err().to_string();
        let trailing = r#"{"partitions": [{"topic": "a", "partition": 0},]}"#;
        let expected = "Replica election data is empty: trailing comma at line 1 column 48";
        assert_eq!(refusal(trailing), expected);
        let missing = "Replica election data is missing \"partitions\" field";
        assert_eq!(refusal("{}"), missing);
        let once = r#"{"topic": "a", "partition": 7}"#;
        let twice = "Replica election data contains duplicate partitions: [a-7]";
        assert_eq!(refusal(&format!(r#"{{"partitions": [{once}, {once}]}}"#)), twice);
    }
}
