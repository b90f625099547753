//! `klamm log-dirs` (`kafka-log-dirs`): describes the log directories of brokers. The tool prints
//! tables at a terminal, and otherwise the JSON of Kafka's tool.

mod listing;
mod tables;

use std::collections::{BTreeMap, BTreeSet};
use std::process::ExitCode;

use anyhow::{Result, anyhow, bail};
use client::Admin;
use client::exception::Exception;
use process::runtime;
use protocol::Collect;
use target::cluster::{self, FirstCall};
use terminal::arguments::jopt::{Parsed, Tool};
use terminal::arguments::{OptionSpec, print_version};
use terminal::call::Call;
use terminal::measures::join;
use terminal::output::Output;

use crate::support::outcome;
use crate::support::single_value::SingleValue;

use listing::Brokers;

pub const TOOL: Tool = Tool {
    about: "Shows the log directories of brokers and the sizes of their replicas: as a table at a \
            terminal, otherwise as JSON.",
    options: &[
        OptionSpec::BOOTSTRAP_SERVER,
        OptionSpec::optional("broker-list", "ID,...", "Only these brokers. Default: all."),
        OptionSpec::COMMAND_CONFIG,
        OptionSpec {
            is_required: true,
            ..OptionSpec::flag("describe", "Describe the log directories. Required.")
        },
        OptionSpec::HELP,
        OptionSpec::optional(
            "topic-list",
            "TOPIC,...",
            "Only the partitions of these topics. At a terminal, also lists each replica.",
        ),
        OptionSpec::VERSION,
    ],
};

/// The client id unless a property sets it.
const CLIENT_ID: &str = "log-dirs-tool";

/// Runs the tool, which prints its own failures as Kafka's tool does.
///
/// # Errors
/// Fails if the arguments are invalid.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let parsed = TOOL.read(&call.program, &call.arguments)?;
    if parsed.values.has("version") {
        return print_version(out);
    }
    outcome::report_outcome(print(&parsed, out), outcome::message_of)
}

fn print(parsed: &Parsed, out: &mut dyn Output) -> Result<()> {
    let mut target = parsed.target()?;
    target.properties.set_default("client.id", CLIENT_ID);
    let topics = elements(parsed.single("topic-list")?).map(str::to_owned);
    let topics: BTreeSet<String> = topics.collect_set();
    let requested = broker_ids(parsed.single("broker-list")?)?;
    runtime::run(async {
        let first = FirstCall::new("listNodes");
        let cluster = cluster::administration(&target, first).await?;
        let is_named = !requested.is_empty();
        let mut ids = choose_brokers(requested, cluster.node_ids().await?)?;
        if !out.is_terminal() {
            out.heading("Querying brokers for log directories information")?;
        }
        if !is_named {
            ids = cluster.answering(ids).await;
        }
        let brokers = describe(&cluster.admin, &ids).await?;
        if out.is_terminal() {
            return Ok(tables::of(&brokers, &topics).iter().try_for_each(|it| out.table(it))?);
        }
        let ids = join(&ids);
        out.heading(&format!("Received log directory information from brokers {ids}"))?;
        let json = || listing::json(&brokers, &topics) + "\n";
        Ok(out.rows(listing::objects(&brokers, &topics), json)?)
    })
}

/// The elements of a comma-separated list, without empty ones.
fn elements(list: Option<&str>) -> impl Iterator<Item = &str> {
    let parts = list.unwrap_or_default().split(',');
    parts.filter(|part| !part.is_empty())
}

fn broker_ids(list: Option<&str>) -> Result<BTreeSet<i32>> {
    let ids = elements(list).map(|id| {
        let number = id.parse();
        number.map_err(|_| anyhow!("For input string: \"{id}\""))
    });
    ids.collect()
}

/// Returns the requested brokers, which must all exist, or all brokers if none was requested.
fn choose_brokers(requested: BTreeSet<i32>, existing: BTreeSet<i32>) -> Result<BTreeSet<i32>> {
    if requested.is_empty() {
        return Ok(existing);
    }
    let missing: BTreeSet<i32> = requested.difference(&existing).copied().collect_set();
    if missing.is_empty() {
        return Ok(requested);
    }
    let (missing, existing) = (join(&missing), join(&existing));
    bail!(
        "ERROR: The given brokers do not exist from --broker-list: {missing}. Current existent \
         brokers: {existing}"
    )
}

async fn describe(admin: &Admin, ids: &BTreeSet<i32>) -> Result<Brokers> {
    let responses = admin.describe_log_dirs(&Vec::from_iter(ids.iter().copied()), None).await;
    let mut brokers = BTreeMap::new();
    for (id, directories) in responses {
        let directories =
            directories?.into_iter().map(|(path, it)| (path, it.map_err(Exception::from)));
        brokers.insert(id, directories.collect_map());
    }
    Ok(brokers)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ids<const N: usize>(ids: [i32; N]) -> BTreeSet<i32> {
        BTreeSet::from(ids)
    }

    #[test]
    fn brokers_are_named_by_numbers_between_commas() {
        assert_eq!(broker_ids(Some(",2,1,2,")).unwrap(), ids([1, 2]));
        assert_eq!(broker_ids(None).unwrap(), ids([]));
        let refusal = broker_ids(Some("1,x")).unwrap_err().to_string();
        assert_eq!(refusal, "For input string: \"x\"");
    }

    #[test]
    fn all_brokers_are_asked_or_those_that_are_named_if_there_are_all_of_them() {
        assert_eq!(choose_brokers(ids([]), ids([1, 2])).unwrap(), ids([1, 2]));
        assert_eq!(choose_brokers(ids([2]), ids([1, 2])).unwrap(), ids([2]));
        let refusal = choose_brokers(ids([9, 8, 1]), ids([1, 2])).unwrap_err().to_string();
        assert_eq!(
            refusal,
            "ERROR: The given brokers do not exist from --broker-list: 8,9. Current existent \
             brokers: 1,2"
        );
    }
}
