//! `klamm console-share-consumer` (`kafka-console-share-consumer`): prints records as a member of a
//! share group.
//!
//! Invariant: a record is acknowledged only after it is printed or skipped. All other records are
//! released.
//!
//! Unlike Kafka's tool, this tool acquires at most `--max-messages` records at a time, because each
//! release counts toward a record's delivery limit.

use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, Result};
use client::ShareConsumer;
use client::share_consumer::Outcome;
use process::runtime;
use target::{Target, cluster};
use terminal::arguments::jopt::Tool;
use terminal::arguments::{OptionSpec, Values, print_version};
use terminal::call::Call;
use terminal::output::Output;
use terminal::signals::{OnHangup, Signals};
use tokio::task::yield_now;
use tokio::time::Instant;

use super::{End, Printing, arguments, options};

pub const TOOL: Tool = Tool {
    about: "Reads records as a member of a share group, and prints them to standard output.",
    options: &[
        OptionSpec::BOOTSTRAP_SERVER,
        OptionSpec::optional("topic", "TOPIC", "The topic to read. Required."),
        OptionSpec::optional(
            "group",
            "GROUP",
            "The share group id. Default: console-share-consumer.",
        ),
        options::MAX_MESSAGES,
        options::TIMEOUT,
        OptionSpec::flag("reject", "Reject each record instead of accepting it."),
        OptionSpec::flag("release", "Release each record instead of accepting it."),
        options::FORMATTER,
        options::FORMATTER_PROPERTY,
        options::FORMATTER_CONFIG,
        options::PROPERTY,
        options::KEY_DESERIALIZER,
        options::VALUE_DESERIALIZER,
        OptionSpec::flag(
            "reject-message-on-error",
            "Reject a record that cannot be printed, instead of exiting.",
        ),
        options::COMMAND_PROPERTY,
        options::COMMAND_CONFIG,
        options::CONSUMER_PROPERTY,
        OptionSpec::optional("consumer-config", "FILE", "Deprecated: use --command-config."),
        options::SYSTEST_EVENTS,
        OptionSpec::VERSION,
        OptionSpec::HELP,
    ],
};

/// The default of `group.id` and `client.id`.
const NAME: &str = "console-share-consumer";
/// The default of `max.poll.records`.
const POLL_RECORDS_MAX: u64 = 500;

/// Runs the tool.
///
/// # Errors
/// Fails if the arguments are invalid, or if the consumer cannot be created.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let values = TOOL.read(&call.program, &call.arguments)?.values;
    if values.has("version") {
        return print_version(out);
    }
    let refuse = |message: String| TOOL.refusal(&call.program, &message).into();
    if !values.has("topic") {
        return Err(refuse("--topic is a required argument".to_owned()));
    }
    let outcome = match (values.has("reject"), values.has("release")) {
        (false, false) => Outcome::Accept,
        (true, false) => Outcome::Reject,
        (false, true) => Outcome::Release,
        (true, true) => {
            return Err(refuse("At most one of --reject and --release may be specified.".into()));
        }
    };
    for warning in arguments::deprecations(&values, "consumer-config").map_err(refuse)? {
        writeln!(out, "{warning}")?;
    }
    let (mut target, group) = arguments::given(&values, "consumer-config", &refuse)?;
    target.properties.set("group.id", group.as_deref().unwrap_or(NAME));
    target.properties.set_default("client.id", NAME);
    let (count_max, timeout_ms) = arguments::limits(&values).map_err(refuse)?;
    if let Some(count) = count_max.filter(|count| *count > 0) {
        target.properties.set_default("max.poll.records", count.min(POLL_RECORDS_MAX).to_string());
        target.properties.set_default("share.acquire.mode", "record_limit");
    }
    let formatter = arguments::formatter(&values, &target, super::Formatter::DEFAULT, &refuse)?;
    let is_error_skipped = values.has("reject-message-on-error");
    let mut printing = Printing::new(formatter, is_error_skipped, count_max, out);
    let timeout = timeout_ms.map(Duration::from_millis);
    let end = runtime::run_beside(consume(&values, target, outcome, timeout, &mut printing))?;
    printing.finish(&end, values.has("enable-systest-events"))
}

async fn consume(
    values: &Values,
    target: Target,
    outcome: Outcome,
    timeout: Option<Duration>,
    printing: &mut Printing<'_>,
) -> Result<End> {
    let mut signals = Signals::catch(OnHangup::Stop).context("catch signals")?;
    let topic = values.last("topic").unwrap_or_default();
    let opening = async {
        let deadline = timeout.map(|timeout| Instant::now() + timeout);
        let cluster = cluster::connect_until(&target, deadline).await?;
        cluster::warn_if_topic_is_missing(&cluster, topic).await;
        cluster::share_consumer(&cluster, &target.properties, topic)
    };
    let mut consumer = match signals.unless_caught(opening).await {
        Err(signal) => return Ok(End::Signal(signal)),
        Ok(Err(error)) if cluster::is_retriable(&error) => return Ok(End::Timeout),
        Ok(opened) => opened?,
    };
    let printed = print_all(&mut consumer, outcome, timeout.unwrap_or(Duration::MAX), printing);
    let end = signals.unless_caught(printed).await.unwrap_or_else(End::Signal);
    Ok(signals.unless_caught(consumer.close()).await.map_or_else(End::Signal, |()| end))
}

async fn print_all(
    consumer: &mut ShareConsumer,
    outcome: Outcome,
    timeout: Duration,
    printing: &mut Printing<'_>,
) -> End {
    while printing.count_max.is_none_or(|max| printing.count < max) {
        // If the output is slow, `poll` never has to wait. Yield so that signals are still handled.
        yield_now().await;
        let records = match consumer.poll(timeout).await {
            Err(error) => return End::Consumer(error.into()),
            Ok(records) if records.is_empty() => return End::Timeout,
            Ok(records) => records,
        };
        let mut skipped = Vec::new();
        let delivered = records.iter().map(|it| (&**it, Some(it.delivery_count())));
        let (count, end) = printing.print_each(delivered, &mut skipped);
        // `count` includes a record that made the formatter fail, but that record was not printed.
        let count = count - usize::from(matches!(end, Some(End::Formatter(_))));
        for (index, record) in records.into_iter().take(count).enumerate() {
            let is_skipped = skipped.binary_search(&index).is_ok();
            record.acknowledge(if is_skipped { Outcome::Reject } else { outcome });
        }
        if let Some(end) = end {
            return end;
        }
    }
    End::Count
}
