//! `klamm producer-perf-test` (`kafka-producer-perf-test`): sends records as fast as possible or at
//! a given rate, and prints the throughput and latencies.
//!
//! Differences from Kafka's tool:
//! - `--print-metrics` prints the metrics of Klamm's client.
//! - If no broker responds, the tool fails after `max.block.ms`.
//! - The rate limit also applies during the first millisecond.

mod keys;
mod options;
mod payloads;
mod report;
mod stats;

use std::io::{self, Write};
use std::ops::ControlFlow;
use std::process::ExitCode;
use std::sync::{Arc, Mutex};

use anyhow::{Result, anyhow};
use client::exception::Exception;
use client::producer::{Producer, RecordMetadata};
use client::{Cluster, Properties, Record};
use net::clock;
use process::runtime;
use protocol::random::SplitMix64;
use protocol::sync::lock;
use target::{Target, cluster};
use terminal::call::Call;
use terminal::output::Output;
use terminal::{Progress, Style, Unit};

use crate::support::throttle::Throttle;
use crate::support::{metrics_table, outcome, producing};

use options::Plan;
use stats::Stats;

pub use options::TOOL;

const CLIENT_ID: &str = "perf-producer-client";

/// Runs the tool.
///
/// # Errors
/// Fails if the arguments or the files that they name are invalid.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let values = match TOOL.read_or_help(&call.program, &call.arguments, out)? {
        ControlFlow::Continue(values) => values,
        ControlFlow::Break(code) => return Ok(code),
    };
    let refuse = |message: String| anyhow!(TOOL.refusal(&call.program, &message));
    let plan = Plan::of(&values).map_err(refuse)?;
    let (mut target, payloads) = options::prepare(&values, &plan, out)?;
    let outcome = runtime::run_beside(produce(plan, &mut target, payloads, out));
    outcome::report_outcome(outcome, outcome::exception_of)
}

struct Sender {
    cluster: Cluster,
    producer: Producer,
    is_transactional: bool,
}

struct Totals {
    /// The progress display at a terminal, which is shown until all records are acknowledged.
    progress: Option<Progress>,
    all: Stats,
    /// Statistics of the records after the warmup. `None` unless a warmup has ended.
    steady: Option<Stats>,
}

/// Counts records when they are acknowledged.
struct Arrivals {
    totals: Arc<Mutex<Totals>>,
    is_json: bool,
}

/// The time at which a record was sent, and its size.
#[derive(Debug, Clone, Copy)]
struct Sent {
    at_ms: i64,
    size_bytes: usize,
    /// Whether the warmup was over.
    is_steady: bool,
}

impl Arrivals {
    /// Captures the data that is needed to count the record once it is acknowledged.
    fn begin(&self, record: &Record) -> Sent {
        Sent {
            at_ms: record.timestamp.unwrap_or_else(clock::wall_ms),
            size_bytes: record.value.as_ref().map_or(0, |value| value.len()),
            is_steady: lock(&self.totals).steady.is_some(),
        }
    }

    /// Counts an acknowledged record, or prints the error of a failed record.
    fn end(&self, sent: &Sent, outcome: Result<RecordMetadata, Exception>) {
        if let Err(exception) = outcome {
            let exception = exception.with_class();
            return terminal::complain(&exception, &exception, Style::Failure);
        }
        let now_ms = clock::wall_ms();
        let mut totals = lock(&self.totals);
        if let Some(progress) = &totals.progress {
            progress.advance(1);
        }
        let of_all = totals.all.record(sent.at_ms, sent.size_bytes, now_ms);
        let steady = totals.steady.as_mut().filter(|_| sent.is_steady);
        let of_steady =
            steady.and_then(|steady| steady.record(sent.at_ms, sent.size_bytes, now_ms));
        drop(totals);
        for report in [of_all, of_steady].into_iter().flatten() {
            let _aside = terminal::aside();
            let line = match self.is_json {
                true => format!("{}\n", report.object().finish()),
                false => report.text(),
            };
            let mut out = io::stdout();
            let _ = out.write_all(line.as_bytes()).and_then(|()| out.flush());
        }
    }
}

async fn produce(
    plan: Plan,
    target: &mut Target,
    mut payloads: payloads::Payloads,
    out: &mut dyn Output,
) -> Result<()> {
    target.properties.set_default("client.id", CLIENT_ID);
    let is_transactional = target.properties.get("transactional.id").is_some();
    if is_transactional {
        require_idempotence(&mut target.properties);
    }
    // If no broker responds, this fails. Kafka's tool would try each record and exit successfully.
    let cluster = producing::connect(target, &plan.topic).await?;
    cluster::warn_if_topic_is_missing(&cluster, &plan.topic).await;
    let all = Stats::new(plan.record_count, plan.reporting_interval_ms, false, clock::wall_ms());
    let totals = Arc::new(Mutex::new(Totals { progress: None, all, steady: None }));
    let arrivals =
        Arc::new(Arrivals { totals: Arc::clone(&totals), is_json: out.objects().is_some() });
    let producer = producing::producer(&cluster, &target.properties)?;
    if is_transactional {
        producer.init_transactions().await?;
    }
    let sender = Sender { cluster, producer, is_transactional };
    cluster::warn_of_unknown(&target.properties);
    if plan.warmup_count > 0 {
        writeln!(
            out,
            "Warmup first {} records. Steady state results will print after the complete test \
             summary.",
            plan.warmup_count
        )?;
        out.flush()?;
    }
    let start_ms = clock::wall_ms();
    lock(&totals).all = Stats::new(plan.record_count, plan.reporting_interval_ms, false, start_ms);
    lock(&totals).progress = Some(Progress::start(Unit::Records, plan.record_count));
    let sent = send_all(&plan, &sender, &mut payloads, &arrivals).await;
    if sent.is_err() {
        // Closing aborts the transaction, which would otherwise block consumers until its timeout.
        sender.producer.close().await?;
        return sent;
    }
    sender.producer.flush().await?;
    print_totals(&totals, out)?;
    if plan.with_metrics {
        let client_id = target.properties.get("client.id").unwrap_or(CLIENT_ID);
        metrics_table::print(&sender.producer.metrics().list(), client_id, out)?;
    }
    sender.producer.close().await?;
    Ok(())
}

/// Overrides the properties that rule out transactions.
fn require_idempotence(properties: &mut Properties) {
    for (name, conflicting, required) in [
        ("acks", &["0", "1"][..], "all"),
        ("enable.idempotence", &["false"], "true"),
        ("retries", &["0"], "2147483647"),
    ] {
        if properties.get(name).is_some_and(|value| conflicting.contains(&value)) {
            properties.set(name, required);
        }
    }
}

async fn send_all(
    plan: &Plan,
    Sender { cluster, producer, is_transactional }: &Sender,
    payloads: &mut payloads::Payloads,
    arrivals: &Arc<Arrivals>,
) -> Result<()> {
    let mut throttle = Throttle::new(plan.throughput, clock::wall_ms());
    let mut transaction_start_ms = None;
    let topic = Arc::<str>::from(plan.topic.as_str());
    // A different seed keeps the random keys independent of the random payloads.
    let mut random = SplitMix64::new(!plan.seed);
    for index in 0..plan.record_count {
        if *is_transactional && transaction_start_ms.is_none() {
            producer.begin_transaction()?;
            transaction_start_ms = Some(clock::wall_ms());
        }
        let now_ms = clock::wall_ms();
        if plan.warmup_count > 0 && index == plan.warmup_count {
            let steady_count = plan.record_count - plan.warmup_count;
            let mut totals = lock(&arrivals.totals);
            let interval_ms = plan.reporting_interval_ms;
            totals.steady = Some(Stats::new(steady_count, interval_ms, true, now_ms));
            totals.all.suppress_reports();
        }
        let mut record =
            Record::new(Arc::clone(&topic), payloads.next(index)).with_timestamp(now_ms);
        if let Some(key) = plan.keys.key(index, &mut random) {
            record = record.with_key(key);
        }
        // Records are only queued here. [`Arrivals`] counts them and reports failures.
        let (sent, counting) = (arrivals.begin(&record), Arc::clone(arrivals));
        let report = move |result: client::Result<RecordMetadata>| {
            counting.end(&sent, result.map_err(Exception::from));
        };
        if let Err(error) = producer.send_with_callback(record, report).await {
            let exception = producing::rejection(&error, cluster, &topic);
            // The transaction can no longer commit.
            if *is_transactional {
                return Err(exception.into());
            }
            arrivals.end(&sent, Err(exception));
        }
        if transaction_start_ms.is_some_and(|start_ms| now_ms - start_ms >= plan.transaction_ms) {
            producer.commit_transaction().await?;
            transaction_start_ms = None;
        }
        throttle.pass(index, now_ms).await;
    }
    if transaction_start_ms.is_some() {
        producer.commit_transaction().await?;
    }
    Ok(())
}

fn print_totals(totals: &Mutex<Totals>, out: &mut dyn Output) -> Result<()> {
    let mut totals = lock(totals);
    totals.progress = None;
    let now_ms = clock::wall_ms();
    totals.all.total(now_ms).print(out)?;
    if let Some(steady) = totals.steady.as_mut() {
        steady.total(now_ms).print(out)?;
    }
    Ok(())
}
