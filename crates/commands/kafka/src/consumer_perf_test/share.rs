//! `klamm share-consumer-perf-test` (`kafka-share-consumer-perf-test`): runs members of a share
//! group that accept records as fast as possible, and prints the rates.
//!
//! Unlike Kafka's tool, this tool prints times in UTC, and runs the consumers as tasks on one
//! thread with a shared timeout. `--print-metrics` prints only the totals of each consumer.

use std::io;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::Result;
use client::metrics::Metric;
use client::{ShareConsumer, ShareRecord};
use inspection::failure;
use net::{SpawnInSet, clock};
use process::runtime;
use target::{Target, cluster};
use terminal::Unit;
use terminal::arguments::jopt::Tool;
use terminal::arguments::{OptionSpec, Values, print_version};
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::measures::{decimal, mebibytes};
use terminal::output::Output;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use super::options::{self, Plan};
use super::{illegal, size_bytes, warn_of_timeout};
use crate::support::{metrics_table, outcome};

pub const TOOL: Tool = Tool {
    about: "Measures the throughput of share consumers.",
    options: &[
        OptionSpec::BOOTSTRAP_SERVER,
        options::COMMAND_CONFIG,
        options::COMMAND_PROPERTY,
        options::CONSUMER_CONFIG,
        options::DATE_FORMAT,
        OptionSpec::optional(
            "fetch-size",
            "BYTES",
            "Maximum bytes in one fetch. Default: 1048576.",
        ),
        OptionSpec::optional("group", "GROUP", "The share group id. Default: perf-share-consumer."),
        OptionSpec::HELP,
        options::HIDE_HEADER,
        options::MESSAGES,
        options::NUM_RECORDS,
        options::PRINT_METRICS,
        options::REPORTING_INTERVAL,
        OptionSpec::flag("show-consumer-stats", "Print a result for each consumer."),
        options::DETAILED_STATS,
        options::SOCKET_BUFFER_SIZE,
        OptionSpec::optional("threads", "COUNT", "The number of consumers. Default: 1."),
        options::TIMEOUT,
        OptionSpec::required("topic", "TOPIC", "The topic to read."),
        OptionSpec::VERSION,
    ],
};

const HEADER: &str = "start.time, end.time, data.consumed.in.MB, MB.sec, nMsg.sec, \
                      data.consumed.in.nMsg, fetch.time.ms";

/// The totals at the time `at_ms`, which is in milliseconds since the Unix epoch.
#[derive(Debug, Clone, Copy, Default)]
struct Totals {
    record_count: u64,
    bytes: u64,
    at_ms: i64,
}

/// One consumer's part of the test.
struct Worker {
    client_id: String,
    totals: Totals,
    reported: Totals,
}

/// The index of a consumer, with the number and the bytes of the records that it has accepted.
type Accepted = (usize, client::Result<(u64, u64)>);

/// Runs the tool.
///
/// # Errors
/// Fails on invalid arguments or an I/O error. Other failures are printed to standard error.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let parsed = TOOL.read(&call.program, &call.arguments)?;
    let values = &parsed.values;
    if values.has("version") {
        return print_version(out);
    }
    options::check(values).map_err(|message| TOOL.refusal(&call.program, &message))?;
    let outcome = (|| {
        let plan = Plan::of(&parsed)?;
        let mut target = options::common_target(values, "fetch.max.bytes", out)?;
        target.properties.set("group.id", values.last("group").unwrap_or("perf-share-consumer"));
        target.properties.set_default("client.id", "perf-share-consumer-client");
        if plan.with_header {
            out.heading(HEADER)?;
        }
        runtime::run_beside(consume(&plan, values, target, out))
    })();
    outcome::report_outcome(outcome, failure::words_of)
}

async fn consume(
    plan: &Plan,
    values: &Values,
    mut target: Target,
    out: &mut dyn Output,
) -> Result<()> {
    let count = values.number::<u16>("threads").map_err(illegal)?.unwrap_or(1).max(1);
    let topic = values.last("topic").unwrap_or_default();
    let base_id = target.properties.get("client.id").unwrap_or_default().to_owned();
    let wait = Duration::from_millis(plan.timeout_ms.try_into().unwrap_or_default());
    let start = Totals { at_ms: clock::wall_ms(), ..Totals::default() };
    let (sender, accepted) = mpsc::unbounded_channel();
    let (mut workers, mut tasks) = (Vec::new(), JoinSet::new());
    for index in 0..usize::from(count) {
        let client_id =
            if count == 1 { base_id.clone() } else { format!("{base_id}-{}", index + 1) };
        target.properties.set("client.id", &client_id);
        let cluster = cluster::connect_until(&target, Some(Instant::now() + wait)).await?;
        if index == 0 {
            cluster::warn_if_topic_is_missing(&cluster, topic).await;
        }
        let consumer = cluster::share_consumer(&cluster, &target.properties, topic)?;
        tasks.spawn_boxed(accept_all(consumer, index, sender.clone()));
        workers.push(Worker { client_id, totals: start, reported: start });
    }
    let total = count_records(plan, wait, accepted, &mut workers, out).await;
    tasks.join_all().await;
    let total = total?;
    for (worker, number) in workers.iter().zip(1..).filter(|_| values.has("show-consumer-stats")) {
        let client_id = &worker.client_id;
        let name =
            format!("Share consumer {number} having client id {client_id} consumption metrics- ");
        let totals = Totals { at_ms: total.at_ms, ..worker.totals };
        print(plan, (start, totals), Some(number), [&name, ""], out)?;
    }
    warn_of_timeout(plan, total.record_count, out)?;
    print(plan, (start, total), None, ["", ""], out)?;
    for worker in workers.iter().filter(|_| plan.with_metrics) {
        let Totals { record_count, bytes, .. } = worker.totals;
        let metrics = [("records-consumed-total", record_count), ("bytes-consumed-total", bytes)];
        let metrics = metrics.map(|(name, value)| {
            let group = "consumer-share-fetch-manager-metrics";
            Metric { group, name, topic: None, value: value as f64 }
        });
        metrics_table::print(&metrics, &worker.client_id, out)?;
    }
    Ok(())
}

/// Accepts records until the receiver is dropped.
async fn accept_all(
    mut consumer: ShareConsumer,
    index: usize,
    sender: mpsc::UnboundedSender<Accepted>,
) {
    loop {
        let records = tokio::select! {
            biased;
            () = sender.closed() => break,
            records = consumer.poll(Duration::MAX) => records,
        };
        let sizes = records.map(|records| {
            let bytes: usize = records.iter().map(|record| size_bytes(record)).sum();
            let count = records.len();
            records.into_iter().map(ShareRecord::accept).for_each(drop);
            (count as u64, bytes as u64)
        });
        let _ = sender.send((index, sizes));
    }
    consumer.close().await;
}

/// Returns the totals once the requested records have arrived, or no record has arrived for `wait`.
async fn count_records(
    plan: &Plan,
    wait: Duration,
    mut accepted: mpsc::UnboundedReceiver<Accepted>,
    workers: &mut [Worker],
    out: &mut dyn Output,
) -> Result<Totals> {
    let shown = terminal::Progress::start(Unit::Records, plan.record_count);
    let mut total = Totals::default();
    while total.record_count < plan.record_count
        && let Ok(Some((index, sizes))) = timeout(wait, accepted.recv()).await
    {
        let (worker, (count, bytes)) = (&mut workers[index], sizes?);
        for totals in [&mut total, &mut worker.totals] {
            totals.record_count += count;
            totals.bytes += bytes;
        }
        shown.advance(count);
        worker.totals.at_ms = clock::wall_ms();
        if plan.is_detailed
            && worker.totals.at_ms - worker.reported.at_ms >= plan.reporting_interval_ms
        {
            let name = format!(" for share consumer {}", index + 1);
            print(plan, (worker.reported, worker.totals), Some(index + 1), ["", &name], out)?;
            out.flush()?;
            worker.reported = worker.totals;
        }
    }
    Ok(Totals { at_ms: clock::wall_ms(), ..total })
}

/// Prints the totals at `end`, and the rates since `start`.
fn print(
    plan: &Plan,
    (start, end): (Totals, Totals),
    consumer: Option<usize>,
    [prefix, suffix]: [&str; 2],
    out: &mut dyn Output,
) -> io::Result<()> {
    let elapsed_ms = end.at_ms - start.at_ms;
    let rate = |amount: f64| 1000.0 * amount / elapsed_ms.max(1) as f64;
    let byte_rate = rate(mebibytes(end.bytes - start.bytes));
    let record_rate = rate((end.record_count - start.record_count) as f64);
    let object = Object::new()
        .with("consumer", consumer)
        .with("startTimestamp", start.at_ms)
        .with("endTimestamp", end.at_ms)
        .with("recordCount", end.record_count)
        .with("recordsPerSecond", record_rate)
        .with("mebibytes", mebibytes(end.bytes))
        .with("mebibytesPerSecond", byte_rate);
    out.rows([object], || {
        let times = [start.at_ms, end.at_ms].map(|ms| plan.dates.format(ms)).join(", ");
        let amounts = [mebibytes(end.bytes), byte_rate, record_rate].map(|it| decimal(it, 4));
        let (amounts, count) = (amounts.join(", "), end.record_count);
        format!("{prefix}{times}, {amounts}, {count}, {elapsed_ms}{suffix}\n")
    })
}
