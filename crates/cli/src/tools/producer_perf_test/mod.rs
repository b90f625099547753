//! `klamm producer-perf-test` (`kafka-producer-perf-test`): sends records as fast as possible, or
//! at a rate, and prints the rates and latencies.
//!
//! Departures from Kafka's tool: `--print-metrics` prints what this client measures; without a
//! broker it fails after the time of one record; the first millisecond is held back too.

mod keys;
mod options;
mod payloads;
mod report;
mod stats;

use std::io::{self, Write};
use std::ops::ControlFlow;
use std::process::ExitCode;
use std::sync::{Arc, Mutex, PoisonError};

use anyhow::{Result, anyhow};
use client::Properties;
use client::exception::Exception;
use client::krafka::{Kafka, KrafkaError, Record};
use client::producer::{self, Producer, ProducerMetrics, TransactionalProducer, Written};
use tokio::time::Instant;

use crate::call::Call;
use crate::cluster;
use crate::measures;
use crate::shell::output::Output;
use crate::shell::terminal::{self, Progress, Style, Unit};
use crate::system;
use crate::throttle::Throttle;

use options::Plan;
use stats::Stats;

pub(crate) use options::TOOL;

/// The client id unless a property sets it.
const CLIENT_ID: &str = "perf-producer-client";

/// Runs the tool.
///
/// # Errors
/// When the arguments are wrong, or there is no producer.
pub(crate) fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let values = match TOOL.read_or_help(&call.program, &call.arguments, out)? {
        ControlFlow::Continue(values) => values,
        ControlFlow::Break(code) => return Ok(code),
    };
    let refuse = |message: String| anyhow!(TOOL.refusal(&call.program, &message));
    let plan = Plan::of(&values).map_err(refuse)?;
    let (mut properties, payloads) = options::prepare(&values, &plan, out)?;
    let outcome = cluster::run_beside(produce(plan, &mut properties, payloads, out));
    cluster::report_outcome(outcome, cluster::exception_of)
}

/// A producer, with transactions or without.
enum Sender {
    Plain(Producer),
    Transactional(Box<TransactionalProducer>),
}

/// Statistics of the acknowledged records.
struct Totals {
    /// The progress at a terminal, until all records are acknowledged.
    progress: Option<Progress>,
    all: Stats,
    /// Statistics behind the warmup; none before its end, or without one.
    steady: Option<Stats>,
}

/// Counts records when they are acknowledged.
struct Arrivals {
    totals: Arc<Mutex<Totals>>,
    /// Whether reports are JSON.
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
    /// Notes what is needed of a record when it is acknowledged.
    fn begin(&self, record: &Record) -> Sent {
        Sent {
            at_ms: record.timestamp.unwrap_or_else(system::wall_ms),
            size_bytes: record.value.as_ref().map_or(0, |value| value.len()),
            is_steady: lock(&self.totals).steady.is_some(),
        }
    }

    /// Counts a record that was written, or reports that it was not.
    fn end(&self, sent: &Sent, outcome: Result<Written, Exception>) {
        if let Err(exception) = outcome {
            let exception = exception.with_class();
            return terminal::complain(&exception, &exception, Style::Failure);
        }
        let now_ms = system::wall_ms();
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
    properties: &mut Properties,
    mut payloads: payloads::Payloads,
    out: &mut dyn Output,
) -> Result<()> {
    let servers = properties.get("bootstrap.servers").unwrap_or_default().to_owned();
    properties.set_default("client.id", CLIENT_ID);
    let kafka = connect(&plan, &servers, properties).await?;
    cluster::warn_of_missing_topic(&kafka, &plan.topic);
    let all = Stats::new(plan.record_count, plan.reporting_interval_ms, false, system::wall_ms());
    let totals = Arc::new(Mutex::new(Totals { progress: None, all, steady: None }));
    let arrivals =
        Arc::new(Arrivals { totals: Arc::clone(&totals), is_json: out.objects().is_some() });
    let sender = match properties.get("transactional.id") {
        None => Sender::Plain(Producer::new(&kafka, properties, cluster::warn)?),
        Some(id) => {
            let producer = TransactionalProducer::new(&kafka, properties, id).await?;
            Sender::Transactional(Box::new(producer))
        }
    };
    cluster::warn_of_unknown(properties);
    if plan.warmup_count > 0 {
        writeln!(
            out,
            "Warmup first {} records. Steady state results will print after the complete test \
             summary.",
            plan.warmup_count
        )?;
        out.flush()?;
    }
    let start_ms = system::wall_ms();
    lock(&totals).all = Stats::new(plan.record_count, plan.reporting_interval_ms, false, start_ms);
    lock(&totals).progress = Some(Progress::start(Unit::Records, plan.record_count));
    send_all(&plan, &sender, &mut payloads, &arrivals).await?;
    if plan.with_metrics {
        sender.flush().await?;
        print_totals(&totals, out)?;
        let client_id = properties.get("client.id").unwrap_or(CLIENT_ID);
        measures::print(&sender.metrics().list(), client_id, out)?;
        sender.close().await?;
    } else {
        sender.close().await?;
        print_totals(&totals, out)?;
    }
    Ok(())
}

/// Waits for a broker as long as one record would. Kafka's tool goes on to the next record then,
/// and ends successfully.
async fn connect(plan: &Plan, servers: &str, properties: &Properties) -> Result<Kafka> {
    let block_max = producer::block_max(properties)?;
    let deadline = Some(Instant::now() + block_max);
    let connected = cluster::connect_until(servers, properties, deadline).await;
    connected.map_err(|error| match cluster::is_retriable(&error) {
        true => Exception::no_metadata(&plan.topic, block_max).into(),
        false => error,
    })
}

async fn send_all(
    plan: &Plan,
    sender: &Sender,
    payloads: &mut payloads::Payloads,
    arrivals: &Arc<Arrivals>,
) -> Result<()> {
    let mut throttle = Throttle::new(plan.throughput, system::wall_ms());
    let mut transaction_start_ms = None;
    let mut keys = plan.keys.keys(plan.seed);
    for index in 0..plan.record_count {
        if let (Sender::Transactional(producer), None) = (sender, transaction_start_ms) {
            producer.begin()?;
            transaction_start_ms = Some(system::wall_ms());
        }
        let now_ms = system::wall_ms();
        if plan.warmup_count > 0 && index == plan.warmup_count {
            let steady_count = plan.record_count - plan.warmup_count;
            let mut totals = lock(&arrivals.totals);
            let interval_ms = plan.reporting_interval_ms;
            totals.steady = Some(Stats::new(steady_count, interval_ms, true, now_ms));
            totals.all.suppress_reports();
        }
        let mut record = Record::new(plan.topic.as_str(), payloads.next(index)).timestamp(now_ms);
        if let Some(key) = keys.next(index) {
            record = record.key(key);
        }
        // Records are only queued here. [`Arrivals`] counts them and reports failures.
        let (sent, counting) = (arrivals.begin(&record), Arc::clone(arrivals));
        let on_end = move |outcome| counting.end(&sent, outcome);
        let refused = match sender {
            Sender::Plain(producer) => producer.send(record, on_end).await,
            Sender::Transactional(producer) => producer.send(record, on_end).await,
        };
        if let Err(exception) = refused {
            arrivals.end(&sent, Err(exception));
        }
        if let (Sender::Transactional(producer), Some(start_ms)) = (sender, transaction_start_ms)
            && now_ms - start_ms >= plan.transaction_ms
        {
            producer.commit().await?;
            transaction_start_ms = None;
        }
        throttle.pass(index, now_ms).await;
    }
    if let (Sender::Transactional(producer), Some(_)) = (sender, transaction_start_ms) {
        producer.commit().await?;
    }
    Ok(())
}

fn print_totals(totals: &Mutex<Totals>, out: &mut dyn Output) -> Result<()> {
    let mut totals = lock(totals);
    totals.progress = None;
    let now_ms = system::wall_ms();
    totals.all.total(now_ms).print(out)?;
    if let Some(steady) = totals.steady.as_mut() {
        steady.total(now_ms).print(out)?;
    }
    Ok(())
}

/// A thread that panicked left the data consistent: each record is added in one step.
fn lock(totals: &Mutex<Totals>) -> std::sync::MutexGuard<'_, Totals> {
    totals.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Sender {
    async fn flush(&self) -> Result<(), KrafkaError> {
        match self {
            Self::Plain(producer) => {
                producer.flush().await;
                Ok(())
            }
            Self::Transactional(producer) => producer.flush().await,
        }
    }

    async fn close(self) -> Result<(), KrafkaError> {
        match self {
            Self::Plain(producer) => {
                producer.close().await;
                Ok(())
            }
            Self::Transactional(producer) => producer.close().await,
        }
    }

    fn metrics(&self) -> ProducerMetrics {
        match self {
            Self::Plain(producer) => producer.metrics(),
            Self::Transactional(producer) => producer.metrics(),
        }
    }
}
