//! `klamm verifiable-producer` (`kafka-verifiable-producer`): sends numbers to a topic and prints
//! the outcome of each record.

mod events;
mod options;

use std::io::{self, Write};
use std::ops::ControlFlow;
use std::process::ExitCode;
use std::sync::{Arc, Mutex, MutexGuard};

use anyhow::{Result, anyhow};
use client::exception::Exception;
use client::producer::{Producer, RecordMetadata};
use client::{Cluster, Record};
use net::clock;
use process::runtime;
use protocol::sync::lock;
use target::{Target, cluster};
use terminal::call::Call;
use terminal::output::Output;
use terminal::signals::{OnHangup, Signals};

use crate::support::producing;
use crate::support::throttle::Throttle;

use events::{Sent, Totals};
use options::Plan;
pub use options::TOOL;

/// Runs the tool.
///
/// # Errors
/// Fails if the arguments are invalid, or the producer cannot be created.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let values = match TOOL.read_or_help(&call.program, &call.arguments, out)? {
        ControlFlow::Continue(values) => values,
        ControlFlow::Break(code) => return Ok(code),
    };
    let refuse = |message: String| anyhow!(TOOL.refusal(&call.program, &message));
    let plan = Plan::of(&values).map_err(refuse)?;
    let target = options::target(&values)?;
    runtime::run_beside(produce(&plan, &target, out))
}

async fn produce(plan: &Plan, target: &Target, out: &mut dyn Output) -> Result<ExitCode> {
    let mut signals = Signals::catch(OnHangup::Stop)?;
    let start_ms = clock::wall_ms();
    let reporter = Arc::new(Reporter::default());
    out.print_json(events::startup_complete())?;
    out.flush()?;
    let mut sending = Sending {
        plan,
        reporter: Arc::clone(&reporter),
        producer: None,
        create_ms: plan.create_ms,
        start_ms,
    };
    let caught = match signals.unless_caught(sending.send_all(target)).await {
        Ok(sent) => sent.map(|()| None)?,
        Err(signal) => Some(signal),
    };
    if let Some((_, producer)) = sending.producer {
        // Closing the producer reports each unacknowledged record as an error.
        producer.close().await?;
    }
    out.print_json(events::shutdown_complete())?;
    let elapsed_ms = clock::wall_ms() - start_ms;
    let tool_data = events::tool_data(&reporter.totals(), plan.throughput, elapsed_ms);
    out.print_json(tool_data)?;
    Ok(caught.map_or(ExitCode::SUCCESS, |signal| signal.exit_code().into()))
}

#[derive(Debug, Default)]
struct Reporter(Mutex<Totals>);

impl Reporter {
    /// Prints the outcome of a record. Holding the lock keeps events from interleaving.
    fn report(&self, sent: &Sent, topic: &str, outcome: Result<RecordMetadata, Exception>) {
        let mut totals = self.totals();
        let event = match outcome {
            Ok(written) => {
                totals.acknowledged += 1;
                events::send_success(sent, topic, written)
            }
            Err(exception) => events::send_error(sent, topic, &exception),
        };
        // A write error is ignored here, because a closed output also fails the tool's last lines.
        let _ = writeln!(io::stdout(), "{event}");
    }

    /// Locks the totals, which stay consistent even if another thread has panicked.
    fn totals(&self) -> MutexGuard<'_, Totals> {
        lock(&self.0)
    }
}

struct Sending<'a> {
    plan: &'a Plan,
    reporter: Arc<Reporter>,
    /// None until a broker has responded.
    producer: Option<(Cluster, Producer)>,
    /// The timestamp of the next record, or `None` to use the current time.
    create_ms: Option<i64>,
    start_ms: i64,
}

impl Sending<'_> {
    async fn send_all(&mut self, target: &Target) -> Result<()> {
        let mut throttle = Throttle::new(f64::from(self.plan.throughput), self.start_ms);
        let count = u64::try_from(self.plan.record_count).unwrap_or(u64::MAX);
        for index in 0..count {
            let now_ms = clock::wall_ms();
            let sent = self.plan.record(index);
            self.reporter.totals().sent += 1;
            if self.producer.is_none() {
                self.connect(target, &sent).await?;
            }
            let create_ms = self.next_create_ms(now_ms);
            if let Some((cluster, producer)) = &self.producer {
                let topic = self.plan.topic.as_str();
                let mut record = Record::new(topic, sent.value.clone()).with_timestamp(create_ms);
                record.key = sent.key.clone().map(Into::into);
                let reporter = Arc::clone(&self.reporter);
                let (name, queued) = (topic.to_owned(), sent.clone());
                let report = move |result: client::Result<RecordMetadata>| {
                    reporter.report(&queued, &name, result.map_err(Exception::from));
                };
                // This only queues the record. The callback reports the outcome.
                if let Err(error) = producer.send_with_callback(record, report).await {
                    self.reporter.report(
                        &sent,
                        topic,
                        Err(producing::rejection(&error, cluster, topic)),
                    );
                }
            }
            throttle.pass(index, now_ms).await;
            // Nothing above waits while the queue has room, so yield to let the caller see signals.
            tokio::task::yield_now().await;
        }
        Ok(())
    }

    /// Returns a record's timestamp. As in Kafka's tool, each call adds the time since the start.
    fn next_create_ms(&mut self, now_ms: i64) -> i64 {
        let Some(create_ms) = &mut self.create_ms else {
            return now_ms;
        };
        let this = *create_ms;
        *create_ms += now_ms - self.start_ms;
        this
    }

    /// Waits for a broker for up to `max.block.ms`. After that timeout, reports `sent` as failed.
    async fn connect(&mut self, target: &Target, sent: &Sent) -> Result<()> {
        let topic = &self.plan.topic;
        let cluster = match producing::connect(target, topic).await {
            Ok(cluster) => cluster,
            Err(error) => {
                self.reporter.report(sent, topic, Err(error.downcast()?));
                return Ok(());
            }
        };
        cluster::warn_if_topic_is_missing(&cluster, topic).await;
        let producer = producing::non_transactional(&cluster, &target.properties)?;
        self.producer = Some((cluster, producer));
        cluster::warn_of_unknown(&target.properties);
        Ok(())
    }
}
