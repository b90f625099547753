//! Fetches the log at committed offsets, and caches the scans until the offsets move.
//!
//! Invariants:
//! - One pass reads a bounded number of bytes from each broker, in bounded time. Positions that it
//!   does not reach have no age until a later pass.
//! - Scans expire, because compaction, truncation or a recreated topic changes the records at an
//!   offset. An expired scan is used until a pass has room to repeat it.
//! - Only counts and timestamps are kept, never the content of a record.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::time::Duration;

use client::fetch::{Chunk, Fetch};
use client::probe::join_all;
use client::{Address, Cluster, ErrorCode, Purpose, TopicPartition, Uuid};
use inspection::SILENCE;
use inspection::Topology;
use protocol::sync::lock;
use tokio::time::{Instant, timeout};

use super::scan::Scan;
use super::{Lag, NO_COMMIT, Position};
use crate::cluster::Offsets;
use crate::error::Result;
use crate::records::decode;

/// Holds a batch of the default `batch.size`. A partition with larger batches is fetched again.
const PARTITION_BYTES: i32 = 20 << 10;
const RESPONSE_BYTES_MAX: i32 = 1 << 20;
const REQUEST_PARTITION_COUNT_MAX: usize = 50;
const PASS_BYTES_MAX: usize = 16 << 20;
/// A pass sends requests for this long, or for this many round trips on a slow link.
const PASS_DURATION: Duration = Duration::from_millis(300);
const PASS_ROUND_TRIP_COUNT: u32 = 8;
const PASS_POSITION_COUNT_MAX: usize = 10_000;
const CACHED_COUNT_MAX: usize = 50_000;
/// Each denied fetch is a line in the broker's audit log.
const DENIED_BACKOFF: Duration = Duration::from_secs(600);

pub(crate) struct Scanner {
    cluster: Cluster,
    connections: Purpose,
    /// Scans by their first offset.
    scans: Mutex<BTreeMap<Position, Cached>>,
    /// The topics that the identity may not read, with the time of the attempt.
    denied: Mutex<BTreeMap<String, Instant>>,
}

struct Cached {
    scan: Scan,
    began: Instant,
    used: Instant,
}

/// A scan that needs a fetch.
struct Job {
    start: Position,
    end: i64,
    scan: Scan,
    began: Instant,
    bytes_max: i32,
}

impl Scanner {
    pub(crate) fn new(cluster: &Cluster) -> Self {
        let (cluster, connections) = (cluster.clone(), cluster.dedicated());
        Self { cluster, connections, scans: Mutex::default(), denied: Mutex::default() }
    }

    /// Runs one pass over committed offsets, which are in order of priority.
    pub(crate) async fn scan(
        &self,
        topology: &Topology,
        offsets: &BTreeMap<TopicPartition, Offsets>,
        commits: &[&[Position]],
        age_max: Duration,
    ) {
        let mut jobs = self.jobs(topology, offsets, commits, age_max);
        let mut passes = Vec::new();
        for (id, address) in topology.unfenced() {
            let jobs = jobs.remove(&Some(id)).unwrap_or_default();
            passes.push(timeout(SILENCE, self.scan_at(address, jobs)));
        }
        // A failure leaves the age unknown. The lookup of offsets reports a broker that is down.
        join_all(passes).await;
    }

    /// The lag at a committed offset. Records that retention has deleted are not lag.
    pub(crate) fn lag(&self, (partition, committed): &Position, offsets: Offsets) -> Lag {
        let start = (partition.clone(), offsets.start.max(*committed));
        // After a truncation, a cached scan may count records that are gone.
        let scan = if start.1 < offsets.end { self.cached(&start).0 } else { Scan::at(start.1) };
        let lag = scan.lag(offsets.end, self.cluster.wall_ms());
        Lag { has_uncommitted: *committed == NO_COMMIT && lag.records.0 > 0, ..lag }
    }

    /// Drops the scans that were not used since this time, and any beyond the limit.
    pub(crate) fn evict(&self, used_since: Instant) {
        let mut room = 0..CACHED_COUNT_MAX;
        lock(&self.scans).retain(|_, it| it.used >= used_since && room.next().is_some());
        lock(&self.denied).retain(|_, at| at.elapsed() < DENIED_BACKOFF);
    }

    pub(crate) fn is_denied(&self, topic: &str) -> bool {
        lock(&self.denied).contains_key(topic)
    }

    /// The scan from a position, and the time at which it began.
    fn cached(&self, start: &Position) -> (Scan, Instant) {
        let now = Instant::now();
        lock(&self.scans).get_mut(start).map_or((Scan::at(start.1), now), |cached| {
            cached.used = now;
            (cached.scan, cached.began)
        })
    }

    /// The jobs of each leader; those that repeat an expired scan come last.
    fn jobs(
        &self,
        topology: &Topology,
        offsets: &BTreeMap<TopicPartition, Offsets>,
        commits: &[&[Position]],
        age_max: Duration,
    ) -> BTreeMap<Option<i32>, Vec<Job>> {
        let (mut due, mut expired, mut seen) = (Vec::new(), Vec::new(), BTreeSet::new());
        for (partition, committed) in commits.iter().copied().flatten() {
            let Some(&Offsets { start, end }) = offsets.get(&**partition) else { continue };
            let start = (partition.clone(), start.max(*committed));
            let (cached, fresh) = (self.cached(&start), (Scan::at(start.1), Instant::now()));
            let (queue, (scan, began)) = match cached {
                // The transaction may have ended, or the log was truncated.
                (scan, _) if scan.is_unstable || scan.next_offset > end => (&mut due, fresh),
                (scan, _) if scan.needs_fetch(end) => (&mut due, cached),
                (_, began) if began.elapsed() > age_max => (&mut expired, fresh),
                _ => continue,
            };
            if queue.len() < PASS_POSITION_COUNT_MAX
                && scan.needs_fetch(end)
                && !self.is_denied(&partition.topic)
                && seen.insert(start.clone())
            {
                queue.push(Job { start, end, scan, began, bytes_max: PARTITION_BYTES });
            }
        }
        let mut jobs = BTreeMap::<_, Vec<_>>::new();
        for job in due.into_iter().chain(expired) {
            let leader = topology.partitions.get(&*job.start.0).and_then(|state| state.leader);
            jobs.entry(leader).or_default().push(job);
        }
        jobs
    }

    async fn scan_at(&self, leader: &Address, mut jobs: Vec<Job>) -> Result<()> {
        let (began, mut bytes) = (Instant::now(), 0);
        let mut duration = Duration::MAX;
        while !jobs.is_empty() && bytes < PASS_BYTES_MAX && began.elapsed() < duration {
            let sent = Instant::now();
            let fetched = self.fetch(leader, next_request(&mut jobs)).await?;
            duration = duration.min(pass_duration(sent.elapsed()));
            bytes += fetched.iter().map(|(_, chunk)| chunk.batches.len()).sum::<usize>();
            let advanced = decode(move |walker| {
                let scans = fetched.into_iter().filter_map(|(job, chunk)| {
                    let scan = job.scan.advanced(walker, &chunk, job.end).ok()?;
                    Some((job, scan))
                });
                scans.collect::<Vec<_>>()
            });
            let mut unfinished = Vec::new();
            for (index, (job, scan)) in advanced.await?.into_iter().enumerate() {
                if scan != job.scan {
                    let cached = Cached { scan, began: job.began, used: Instant::now() };
                    lock(&self.scans).insert(job.start.clone(), cached);
                }
                // No size limit applies to the first partition, so a retry would not help it.
                if scan.needs_fetch(job.end) && (index > 0 || scan != job.scan) {
                    unfinished.push(Job { scan, bytes_max: RESPONSE_BYTES_MAX, ..job });
                }
            }
            jobs.splice(..0, unfinished);
        }
        Ok(())
    }

    /// Returns the jobs in order, without those whose partition failed.
    async fn fetch(&self, leader: &Address, jobs: Vec<Job>) -> Result<Vec<(Job, Chunk)>> {
        let is_read_committed = jobs.iter().all(|job| !job.scan.is_unstable);
        let mut fetch = Fetch::new(RESPONSE_BYTES_MAX, is_read_committed);
        for Job { start: (at, _), scan, bytes_max, .. } in &jobs {
            fetch.add((&at.topic, Uuid::ZERO), (at.partition, -1), scan.next_offset, *bytes_max);
        }
        let connection = self.cluster.connection_to(leader, self.connections.clone()).await?;
        let chunks = fetch.send(&connection, Duration::ZERO).await?.chunks;
        let fetched = jobs.into_iter().zip(chunks).filter_map(|(job, chunk)| {
            if matches!(chunk, Some(Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED))) {
                lock(&self.denied).insert(job.start.0.topic.clone(), Instant::now());
            }
            Some((job, chunk?.ok()?))
        });
        Ok(fetched.collect())
    }
}

/// The time after which a pass sends no request. The last one must complete within [`SILENCE`].
fn pass_duration(round_trip: Duration) -> Duration {
    (round_trip * PASS_ROUND_TRIP_COUNT).clamp(PASS_DURATION, SILENCE / 2)
}

/// Takes the first jobs that can share a request: one per partition, at one isolation level.
fn next_request(jobs: &mut Vec<Job>) -> Vec<Job> {
    let is_unstable = jobs.first().is_some_and(|job| job.scan.is_unstable);
    let mut partitions = BTreeSet::new();
    let taken = jobs.extract_if(.., |job| {
        job.scan.is_unstable == is_unstable && partitions.insert(job.start.0.clone())
    });
    taken.take(REQUEST_PARTITION_COUNT_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pass_lasts_longer_on_a_slow_link() {
        let durations = [1, 100, 900].map(|ms| pass_duration(Duration::from_millis(ms)));
        assert_eq!(durations, [300, 800, 1500].map(Duration::from_millis));
    }
}
