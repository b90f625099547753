//! `klamm consumer-perf-test` (`kafka-consumer-perf-test`): reads records as fast as possible and
//! prints the rates.
//!
//! Unlike Kafka's tool, this tool prints times in UTC, and `--include` matches only the topics that
//! exist at the start. `--print-metrics` prints the metrics of Klamm's client.

mod options;
mod progress;
mod rebalances;
mod report;
pub mod share;

use std::collections::BTreeSet;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::Result;
use client::exception::Exception;
use client::{Cluster, Consumer, ConsumerRecord};
use inspection::failure;
use net::clock;
use process::runtime;
use protocol::Collect;
use target::{Target, cluster};
use terminal::Unit;
use terminal::arguments::print_version;
use terminal::call::Call;
use terminal::output::Output;
use tokio::time::Instant;

use crate::support::{metrics_table, outcome, topic_pattern};

pub use options::TOOL;
use options::{Plan, Topics};
use progress::{Progress, Total};
use rebalances::Rebalances;

/// The longest wait of one poll.
const POLL: Duration = Duration::from_millis(100);

/// Runs the tool.
///
/// # Errors
/// Fails on invalid arguments or an I/O error. Other failures are printed to standard error.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let parsed = TOOL.read(&call.program, &call.arguments)?;
    if parsed.values.has("version") {
        return print_version(out);
    }
    let refuse = |message: String| TOOL.refusal(&call.program, &message);
    options::check(&parsed.values).map_err(refuse)?;
    let outcome = (|| {
        let plan = Plan::of(&parsed)?;
        let target = options::target(&parsed.values, out)?;
        if plan.with_header {
            out.heading(&report::header(plan.is_detailed))?;
        }
        runtime::run_beside(consume(&plan, &target, out))
    })();
    outcome::report_outcome(outcome, failure::words_of)
}

async fn consume(plan: &Plan, target: &Target, out: &mut dyn Output) -> Result<()> {
    let start_ms = clock::wall_ms();
    let wait = Duration::from_millis(plan.timeout_ms.try_into().unwrap_or_default());
    let deadline = Some(Instant::now() + wait);
    let cluster = match cluster::connect_until(target, deadline).await {
        Ok(cluster) => cluster,
        // No broker responded within the timeout, so report that nothing was consumed.
        Err(error) if cluster::is_retriable(&error) => {
            return conclude(plan, &Progress::new(start_ms), (start_ms, 0), out);
        }
        Err(error) => return Err(error),
    };
    let start_ms = clock::wall_ms();
    let rebalances = Rebalances::new(start_ms);
    let mut consumer = cluster::consumer(&cluster, &target.properties)?;
    consumer.set_rebalance_listener(rebalances.clone())?;
    cluster::warn_of_unknown(&target.properties);
    consumer.subscribe(topics(&cluster, &plan.topics).await?)?;
    let mut progress = Progress::new(clock::wall_ms());
    read(plan, &mut consumer, &rebalances, &mut progress, out).await?;
    conclude(plan, &progress, (start_ms, rebalances.total_ms()), out)?;
    if plan.with_metrics {
        let client_id = target.properties.get("client.id").unwrap_or_default();
        metrics_table::print(&consumer.metrics().list(), client_id, out)?;
    }
    if let Err(error) = consumer.close().await {
        // The results are still valid, so this failure is only a warning.
        terminal::warn(format_args!("failed to close the consumer: {error}"));
    }
    Ok(())
}

/// Prints the final result. `rebalance_ms` is the part of the test that was spent in rebalances.
fn conclude(
    plan: &Plan,
    progress: &Progress,
    (start_ms, rebalance_ms): (i64, i64),
    out: &mut dyn Output,
) -> Result<()> {
    warn_of_timeout(plan, progress.record_count, out)?;
    let total = Total { start_ms, end_ms: clock::wall_ms(), rebalance_ms };
    if !plan.is_detailed {
        progress.total(&total).print(&plan.dates, out)?;
    }
    Ok(())
}

fn warn_of_timeout(plan: &Plan, record_count: u64, out: &mut dyn Output) -> Result<()> {
    if record_count < plan.record_count {
        writeln!(
            out,
            "WARNING: Exiting before consuming the expected number of records: timeout ({} ms) \
             exceeded. You can use the --timeout option to increase the timeout.",
            plan.timeout_ms
        )?;
    }
    Ok(())
}

async fn topics(cluster: &Cluster, topics: &Topics) -> Result<BTreeSet<String>> {
    match topics {
        Topics::Named(name) => {
            cluster::warn_if_topic_is_missing(cluster, name).await;
            Ok(BTreeSet::from([name.clone()]))
        }
        Topics::Matching(pattern) => {
            let metadata = cluster.refresh_all().await?;
            let names = metadata.topics().filter(|it| !it.is_internal).map(|it| &*it.name);
            Ok(names
                .filter(|name| topic_pattern::matches(pattern, name))
                .map(str::to_owned)
                .collect_set())
        }
    }
}

async fn read(
    plan: &Plan,
    consumer: &mut Consumer,
    rebalances: &Rebalances,
    progress: &mut Progress,
    out: &mut dyn Output,
) -> Result<()> {
    let shown = terminal::Progress::start(Unit::Records, plan.record_count);
    let mut now_ms = clock::wall_ms();
    let mut last_record_ms = now_ms;
    while progress.record_count < plan.record_count && now_ms - last_record_ms <= plan.timeout_ms {
        let records = consumer.poll(POLL).await?;
        now_ms = clock::wall_ms();
        if !records.is_empty() {
            last_record_ms = now_ms;
        }
        shown.advance(records.len() as u64);
        for record in &records {
            progress.add(size_bytes(record));
            if now_ms - progress.report_ms() < plan.reporting_interval_ms {
                continue;
            }
            let rebalance_ms = rebalances.take_since_report_ms();
            let report = progress.report(now_ms, rebalance_ms);
            if plan.is_detailed {
                report.print(&plan.dates, out)?;
                out.flush()?;
            }
        }
    }
    Ok(())
}

fn size_bytes(record: &ConsumerRecord) -> usize {
    let parts = [record.key.as_ref(), record.value.as_ref()];
    parts.into_iter().flatten().map(|part| part.len()).sum()
}

fn illegal(message: impl Into<String>) -> anyhow::Error {
    Exception::illegal_argument(message).into()
}
