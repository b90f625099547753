//! `klamm verifiable-share-consumer` (`kafka-verifiable-share-consumer`): reads a topic as a member
//! of a share group, and prints an event for each delivery and confirmed acknowledgement.
//!
//! Unlike in Kafka's tool, every mode waits for the confirmations before the next poll.

use std::collections::BTreeMap;
use std::io;
use std::ops::ControlFlow;
use std::pin::pin;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Result, anyhow};
use client::admin::{ConfigOp, ConfigResource};
use client::share_consumer::{Confirmation, Outcome};
use client::{Admin, ShareConsumer, ShareRecord, TopicPartition};
use inspection::failure;
use process::runtime;
use target::{Target, cluster};
use terminal::arguments::argparse::Subcommand;
use terminal::arguments::{OptionSpec, Values};
use terminal::call::Call;
use terminal::json_line::{Object, array};
use terminal::output::Output;

use super::shutdown::Shutdown;
use super::{events, log_failure, print};
use crate::support::json_fields::JsonFields;

pub static TOOL: Subcommand = Subcommand {
    name: "",
    about: "Reads a topic as a member of a share group, and prints records and acknowledgements as \
            JSON events, for system tests.",
    options: &[
        OptionSpec::required("topic", "TOPIC", "The topic to read."),
        OptionSpec::required("group-id", "GROUP", "The share group id."),
        OptionSpec::optional(
            "max-messages",
            "COUNT",
            "Exit once this many records are acknowledged. Default: -1, for no limit.",
        ),
        OptionSpec::flag("verbose", "Print an event for each record."),
        OptionSpec::optional(
            "acknowledgement-mode",
            "auto|sync|async",
            "Accepted for compatibility; all modes work as sync.",
        ),
        OptionSpec::optional(
            "ack-pattern",
            "TYPE,...",
            "A cycle of accept, release, reject and renew. Each offset selects an entry.",
        ),
        OptionSpec::optional(
            "offset-reset-strategy",
            "STRATEGY",
            "Sets the group's share.auto.offset.reset first.",
        ),
        OptionSpec::optional("command-config", "FILE", "A properties file for the consumer."),
        OptionSpec::BOOTSTRAP_SERVER,
    ],
    exclusive: &[],
};

const OUTCOMES: [(&str, Outcome); 3] =
    [("ACCEPT", Outcome::Accept), ("RELEASE", Outcome::Release), ("REJECT", Outcome::Reject)];
const CLOSE_TIMEOUT: Duration = Duration::from_secs(30);

struct Plan {
    count_max: usize,
    /// Empty to accept every record.
    pattern: Vec<Outcome>,
    is_verbose: bool,
}

/// The acknowledged offsets of each partition, each with the broker's pending confirmation.
type Acknowledged = BTreeMap<TopicPartition, Vec<(i64, Confirmation)>>;

impl Plan {
    fn outcome(&self, offset: i64) -> Outcome {
        let index = (offset as usize).checked_rem(self.pattern.len());
        index.map_or(Outcome::Accept, |index| self.pattern[index])
    }
}

/// Runs the tool.
///
/// # Errors
/// Fails if the arguments are invalid, or the consumer cannot be created.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let values = match TOOL.read_or_help(&call.program, &call.arguments, out)? {
        ControlFlow::Continue(values) => values,
        ControlFlow::Break(code) => return Ok(code),
    };
    let refuse = |message: String| anyhow!(TOOL.refusal(&call.program, &message));
    let count_max = values.convert::<i32>("max-messages", "Integer").map_err(refuse)?;
    let count_max = count_max.and_then(|count| usize::try_from(count).ok());
    let plan = Plan {
        count_max: count_max.unwrap_or(usize::MAX),
        pattern: pattern(&values).map_err(refuse)?,
        is_verbose: values.has("verbose"),
    };
    let mut target = Target::of_options(&values)?;
    target.properties.set("group.id", values.last("group-id").unwrap_or_default());
    runtime::run_beside(consume(&values, &target, &plan))
}

/// Parses `--ack-pattern`. The consumer renews locks automatically, so each `renew` is replaced by
/// the next entry that is not `renew`.
fn pattern(values: &Values) -> Result<Vec<Outcome>, String> {
    let mode = values.last("acknowledgement-mode").unwrap_or("auto").to_ascii_lowercase();
    let text = values.last("ack-pattern").unwrap_or_default().to_ascii_uppercase();
    match (&*mode, &*text) {
        ("auto" | "sync" | "async", "") => return Ok(Vec::new()),
        ("sync" | "async", _) => {}
        ("auto", _) => {
            let modes = "'sync' or 'async', not 'auto'";
            return Err(format!("--ack-pattern requires --acknowledgement-mode to be {modes}"));
        }
        _ => return Err(format!("argument --acknowledgement-mode: invalid choice: '{mode}'")),
    }
    let names = Vec::from_iter(text.split(',').map(str::trim));
    let outcomes = (0..names.len()).map(|index| {
        let name = names[index..].iter().chain(&names).find(|name| **name != "RENEW")?;
        OUTCOMES.into_iter().find(|(known, _)| known == name).map(|(_, outcome)| outcome)
    });
    let valid = "--ack-pattern must list accept, release, reject or renew, and not only renew";
    outcomes.collect::<Option<_>>().ok_or_else(|| valid.to_owned())
}

async fn consume(values: &Values, target: &Target, plan: &Plan) -> Result<ExitCode> {
    let mut shutdown = Shutdown::new(CLOSE_TIMEOUT)?;
    print(&events::plain("startup_complete"))?;
    if let Some(consumer) = shutdown.until_signal(open(values, target)).await? {
        let mut consumer = consumer?;
        let outcome = read(plan, &mut consumer, &mut shutdown).await;
        shutdown.finish(consumer.close()).await?;
        log_failure(outcome)?;
    }
    shutdown.complete()
}

async fn read(plan: &Plan, consumer: &mut ShareConsumer, shutdown: &mut Shutdown) -> Result<()> {
    let mut count = 0;
    while count < plan.count_max
        && let Some(records) = shutdown.until_signal(consumer.poll(Duration::MAX)).await?
    {
        let mut confirming = pin!(confirm(plan, acknowledge(plan, records?)?));
        // After a signal, the tool still waits for the confirmations and prints them.
        count += match shutdown.until_signal(&mut confirming).await? {
            Some(confirmed) => confirmed?,
            None => shutdown.finish(confirming).await?.transpose()?.unwrap_or(0),
        };
    }
    Ok(())
}

async fn open(values: &Values, target: &Target) -> Result<ShareConsumer> {
    let value = |option| values.last(option).unwrap_or_default();
    let cluster = cluster::connect_until(target, None).await?;
    let strategy = value("offset-reset-strategy").to_ascii_lowercase();
    if !strategy.is_empty() {
        let operation = ConfigOp::set("share.auto.offset.reset", &strategy);
        let changes = [(ConfigResource::group(value("group-id")), vec![operation])];
        failure::first_failure(Admin::new(&cluster)?.incremental_alter_configs(&changes).await)?;
        let event = Object::event("offset_reset_strategy_set");
        print(&event.with("offsetResetStrategy", strategy).finish())?;
    }
    cluster::warn_if_topic_is_missing(&cluster, value("topic")).await;
    cluster::share_consumer(&cluster, &target.properties, value("topic"))
}

/// Prints records, and acknowledges them.
fn acknowledge(plan: &Plan, records: Vec<ShareRecord>) -> io::Result<Acknowledged> {
    let mut offsets = BTreeMap::<_, Vec<i64>>::new();
    for record in &records {
        offsets.entry(record.topic_partition()).or_default().push(record.offset);
        if plan.is_verbose {
            print(&events::record_data(record))?;
        }
    }
    let partitions = offsets.iter().map(|(partition, offsets)| summary(partition, offsets));
    let event = Object::event("records_consumed").with("count", records.len());
    print(&event.with_json("partitions", &array(partitions)).finish())?;
    let mut acknowledged = Acknowledged::new();
    for record in records {
        let (partition, offset) = (record.topic_partition(), record.offset);
        acknowledged
            .entry(partition)
            .or_default()
            .push((offset, record.acknowledge(plan.outcome(offset))));
    }
    Ok(acknowledged)
}

/// Prints an event for each partition and result. Returns the number of confirmed records.
async fn confirm(plan: &Plan, acknowledged: Acknowledged) -> io::Result<usize> {
    let mut confirmed_count = 0;
    for (partition, records) in acknowledged {
        let mut by_error = BTreeMap::<Option<String>, Vec<i64>>::new();
        for (offset, confirmation) in records {
            let error = confirmation.await.err().map(|error| error.to_string());
            by_error.entry(error).or_default().push(offset);
        }
        for (error, offsets) in by_error {
            let mut event = Object::event("offsets_acknowledged")
                .with("count", offsets.len())
                .with_json("partitions", &array([summary(&partition, &offsets)].into_iter()))
                .with("success", error.is_none());
            match error {
                Some(error) => event = event.with("error", error),
                None => confirmed_count += offsets.len(),
            }
            if !plan.pattern.is_empty() {
                event = event.with_json("ackTypeCounts", &outcome_counts(plan, &offsets));
            }
            print(&event.finish())?;
        }
    }
    Ok(confirmed_count)
}

fn outcome_counts(plan: &Plan, offsets: &[i64]) -> String {
    let counts = OUTCOMES.map(|(name, outcome)| {
        (name, offsets.iter().filter(|offset| plan.outcome(**offset) == outcome).count())
    });
    let used = counts.into_iter().filter(|(_, count)| *count > 0);
    used.fold(Object::new(), |object, (name, count)| object.with(name, count)).finish()
}

fn summary(partition: &TopicPartition, offsets: &[i64]) -> String {
    Object::of_partition(partition).with("count", offsets.len()).with("offsets", offsets).finish()
}
