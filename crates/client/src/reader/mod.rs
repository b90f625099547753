//! Fetches the records of assigned partitions.
//!
//! `positions` decides without I/O which requests are needed, `requests` sends them with the help
//! of `fetch`, and `fetched` decodes the records. This file drives those modules.
//!
//! The consumer chooses the assigned partitions and commits their offsets.
//!
//! Invariants:
//! - Memory grows with the bytes received: apart from paused partitions, at most two responses of
//!   each node are buffered.
//! - Requests run in their own tasks, so the next fetch overlaps the processing of records.

pub mod fetch;
mod fetch_limits;
mod fetched;
mod messages;
mod partition_state;
mod positions;
mod requests;

use std::panic::resume_unwind;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use net::SpawnInSet;
use protocol::compression::Decompressor;
use tokio::task::JoinSet;
use tokio::time::{Instant, Sleep, sleep};

use crate::cluster::Cluster;
use crate::error::Result;
use crate::record::ConsumerRecord;
use messages::{Kind, Request, Response, Topics};
use requests::Sender;

pub(crate) use fetched::decode_range;
pub(crate) use messages::{Lookup, Position, Start};
pub(crate) use partition_state::{Rules, has_diverged};
pub(crate) use positions::Positions;

/// The properties of fetching. Names and defaults are those of Kafka's consumer.
#[derive(Debug, Clone)]
pub(crate) struct ReaderSettings {
    pub(crate) rules: Rules,
    /// `isolation.level`.
    pub(crate) is_read_committed: bool,
    /// `client.rack`.
    pub(crate) rack_id: Option<String>,
    pub(crate) fetch_wait_max: Duration,
    pub(crate) fetch_bytes_min: i32,
    pub(crate) fetch_bytes_max: i32,
    pub(crate) partition_fetch_bytes_max: i32,
}

/// The fetch counters of a consumer since its start.
#[derive(Debug, Clone, Default)]
pub struct FetchMetrics {
    /// The records that were returned.
    pub record_count: u64,
    /// The bytes of their keys and values.
    pub bytes: u64,
    /// The fetches that got a response.
    pub fetch_count: u64,
    /// Their total latency.
    pub fetch_time: Duration,
    /// Their highest latency.
    pub fetch_time_max: Duration,
    /// The highest lag of a partition.
    pub lag_max: u64,
    /// The partitions that are assigned now.
    pub partition_count: usize,
    /// The positions that were reset because they were out of range, their log was truncated, or
    /// their topic was recreated. A start without a committed offset does not count.
    pub reset_count: u64,
}

/// Fetches records.
pub(crate) struct Reader {
    /// The assigned partitions.
    pub(crate) positions: Positions,
    /// Whether metadata requests may create missing topics.
    pub(crate) creates_topics: bool,
    sender: Arc<Sender>,
    decompressor: Decompressor,
    in_flight: JoinSet<Completed>,
    /// Expires when the next retry is due.
    timer: Pin<Box<Sleep>>,
    metrics: FetchMetrics,
}

/// The outcome of a request.
enum Completed {
    Topics(Result<Topics>),
    Request { request: Request, response: Result<Response>, latency: Duration },
}

impl Reader {
    /// A reader without partitions.
    pub(crate) fn new(cluster: &Cluster, settings: ReaderSettings) -> Self {
        Self {
            positions: Positions::new(settings.rules.clone()),
            creates_topics: false,
            sender: Arc::new(Sender::new(cluster, settings)),
            decompressor: Decompressor::new(),
            in_flight: JoinSet::new(),
            timer: Box::pin(sleep(Duration::ZERO)),
            metrics: FetchMetrics::default(),
        }
    }

    /// Moves between one and `count` records into the empty `records`. With a count of zero it only
    /// drives the requests.
    ///
    /// # Errors
    /// If a partition cannot be read. Retriable failures are retried instead.
    pub(crate) fn poll_records(
        &mut self,
        context: &mut Context<'_>,
        count: usize,
        records: &mut Vec<ConsumerRecord>,
        mut now: Instant,
    ) -> Poll<Result<()>> {
        loop {
            while let Poll::Ready(Some(completed)) = self.in_flight.poll_join_next(context) {
                match completed {
                    Ok(completed) => self.complete(completed, now),
                    Err(error) if error.is_panic() => resume_unwind(error.into_panic()),
                    // The runtime is shutting down.
                    Err(_) => return Poll::Pending,
                }
            }
            self.positions.take(count, &mut self.decompressor, now, records)?;
            if !records.is_empty() {
                if self.positions.has_changed() {
                    self.send(now);
                }
                self.count(records);
                return Poll::Ready(Ok(()));
            }
            // New tasks must be polled once, so that they wake this one.
            if self.send(now) || self.positions.has_failure() {
                continue;
            }
            let Some(due) = self.positions.next_due(now) else {
                return Poll::Pending;
            };
            self.timer.as_mut().reset(due);
            ready!(self.timer.as_mut().poll(context));
            now = Instant::now();
        }
    }

    pub(crate) fn metrics(&self) -> FetchMetrics {
        let partitions = || self.positions.partitions();
        let lags = partitions().filter_map(|partition| self.positions.lag(partition));
        FetchMetrics {
            lag_max: lags.max().unwrap_or_default(),
            partition_count: partitions().count(),
            reset_count: self.positions.reset_count,
            ..self.metrics.clone()
        }
    }

    /// Sends the requests that are due, and returns whether there were any.
    fn send(&mut self, now: Instant) -> bool {
        let count_before = self.in_flight.len();
        if let Some(expected) = self.positions.topics_request(now) {
            let (sender, creates_topics) = (Arc::clone(&self.sender), self.creates_topics);
            self.in_flight.spawn_boxed(async move {
                Completed::Topics(sender.topics(expected, creates_topics).await)
            });
        }
        for request in self.positions.requests(now) {
            let sender = Arc::clone(&self.sender);
            self.in_flight.spawn_boxed(async move {
                let response = sender.send(&request).await;
                Completed::Request { request, response, latency: now.elapsed() }
            });
        }
        self.in_flight.len() > count_before
    }

    fn complete(&mut self, completed: Completed, now: Instant) {
        match completed {
            Completed::Topics(topics) => self.positions.on_topics(topics, now),
            Completed::Request { request, response, latency } => {
                if request.kind == Kind::Fetch && response.is_ok() {
                    self.metrics.fetch_count += 1;
                    self.metrics.fetch_time += latency;
                    self.metrics.fetch_time_max = self.metrics.fetch_time_max.max(latency);
                }
                self.positions.on_response(request, response, now);
            }
        }
    }

    fn count(&mut self, records: &[ConsumerRecord]) {
        self.metrics.record_count += records.len() as u64;
        let parts = records.iter().flat_map(|record| [&record.key, &record.value]);
        self.metrics.bytes += parts.flatten().map(|part| part.len() as u64).sum::<u64>();
    }
}
