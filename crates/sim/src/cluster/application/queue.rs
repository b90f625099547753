//! A share group on the simulated cluster: workers on `klamm-client` take jobs during its faults.
//!
//! ```text
//! seed ─> jobs and workers without faults ─> with faults ─> all faults end ─> no lag
//!      ─> more jobs ─> all brokers are killed ─> nothing is delivered again
//! ```
//!
//! Invariants:
//! - `one_holder`: under one leader, no two deliveries of a job have the same count, and none
//!   follows a delivery whose acceptance or rejection reached the broker in the same session.
//! - `no_return`: a poll that begins after the confirmation of such an outcome does not return the
//!   job.
//! - `no_loss`: each job that was produced is accepted or rejected, however often it fails first.
//!   The group has no settings, and the first jobs are older than the group.
//! - `timely`: once the group has caught up, each job is delivered within a second.

use super::testbed::{Testbed, run_testbed};
use crate::clients::ClientParts;
use crate::cluster::faults::Faults;
use crate::cluster::layout::BROKERS;
use crate::cluster::{logging, recovery};
use crate::random::{between, happens};
use client::admin::NewTopic;
use client::share_consumer::Outcome;
use client::{Admin, Bytes, Producer, Record, ShareConsumer, ShareRecord};
use std::cell::{RefCell, RefMut};
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::fmt;
use std::ops::AddAssign;
use std::time::Duration;
use streams::BoxError;
use tokio::time::{Instant, sleep, timeout};

const TOPIC: &str = "jobs";
const GROUP: &str = "workers";
const PARTITION_COUNT: usize = 3;
/// Every job with a multiple of this number is released until it has had `FAILURE_COUNT_MAX`
/// deliveries.
const STUBBORN: u64 = 50;
/// No job is released in a later delivery. The number is above Kafka's delivery limit.
const FAILURE_COUNT_MAX: i16 = 6;
const SECOND: Duration = Duration::from_secs(1);
/// Longer than a lock, a backoff, a request timeout and the backlog together.
const CATCH_UP: Duration = Duration::from_secs(180);
/// The longest wait of a job for its first delivery, without faults.
const DELIVERY_MAX: Duration = SECOND;
/// Longer than a request that was sent during the faults can wait.
const CALM: Duration = Duration::from_secs(35);

// Name, printed form, and the least count in a hundred runs.
counters! {
    /// Jobs whose acceptance or rejection was confirmed.
    confirmed "confirmed" 10_000,
    /// Deliveries of jobs that were delivered before.
    redelivered "redelivered" 1_000,
    /// Those among them that `one_holder` could check.
    under_one_leader "under one leader" 1_000,
    /// Deliveries after the fifth, which Kafka's default would not allow.
    past_the_limit "past the limit" 100,
    /// Outcomes that were not confirmed.
    unconfirmed "unconfirmed" 10,
}

/// A partition and a leader epoch.
type Leadership = (i32, Option<i32>);

/// The history of one job.
struct Job {
    sent_at: Instant,
    deliveries: Vec<Delivery>,
    /// Whether a worker has sent a final outcome.
    is_finished: bool,
    confirmed_at: Option<Instant>,
}

#[derive(Debug, Clone, Copy)]
struct Delivery {
    /// The leadership in which the job was appended.
    appended_in: Leadership,
    count: i16,
    received_at: Instant,
    /// Whether the broker has responded to its acceptance or rejection, so the lock had not ended.
    is_final: bool,
}

struct Queue {
    parts: ClientParts,
    jobs: RefCell<BTreeMap<Bytes, Job>>,
    counters: RefCell<Counters>,
}

/// Runs a seed with this number of faults. In odd seeds all faults are kills of brokers.
pub fn run_queue(seed: u64, steps: u32) -> crate::Outcome<Counters> {
    let mut counters = Counters::default();
    let outcome = run_testbed(seed, async |mut testbed| {
        testbed.create_topics(&[NewTopic::new(TOPIC, PARTITION_COUNT as i32, 3)]).await?;
        sleep(SECOND).await;
        let queue = Queue {
            parts: testbed.cluster.parts.clone(),
            jobs: RefCell::default(),
            counters: RefCell::default(),
        };
        let consumers = [1, 1, 5, 20].map(|limit| testbed.share_consumer(GROUP, TOPIC, limit));
        let [a, b, c, d] = consumers;
        let workers = async {
            tokio::try_join!(
                queue.work("a", a?),
                queue.work("b", b?),
                queue.work("c", c?),
                queue.work("d", d?)
            )
        };
        let ended = tokio::select! {
            biased;
            Err(error) = workers => Err(error),
            ended = queue.run(&mut testbed, steps) => ended,
        };
        counters = queue.counters.take();
        ended
    });
    crate::Outcome { hash: outcome.hash, counters, violation: outcome.violation }
}

impl Queue {
    async fn run(&self, testbed: &mut Testbed<'_>, steps: u32) -> Result<(), BoxError> {
        let (producer, admin) = (testbed.producer()?, testbed.admin()?);
        let cluster = &mut *testbed.cluster;
        let random = self.parts.random("faults");
        let faults = async {
            sleep(5 * SECOND).await;
            let mut faults = Faults::new(cluster.layout, &random, &cluster.parts);
            if self.parts.seed % 2 == 1 {
                faults = faults.only_kills();
            }
            faults.run(&mut cluster.machines, steps).await;
            recovery::wait(&cluster.parts, &mut cluster.machines).await
        };
        tokio::select! {
            biased;
            Err(error) = self.produce(&producer) => return Err(error.into()),
            ended = faults => ended?,
        }
        // A fault may fail a record.
        let _ = producer.flush().await;
        timeout(CATCH_UP, until_no_lag(&admin)).await.map_err(|_| "the lag does not end")?;
        sleep(CALM).await;
        let calm_since = Instant::now();
        if let Ok(Err(error)) = timeout(10 * SECOND, self.produce(&producer)).await {
            return Err(error.into());
        }
        let _ = producer.close().await;
        timeout(CATCH_UP, until_no_lag(&admin)).await.map_err(|_| "the lag does not end")?;
        // A worker may still have a job whose lock was lost.
        sleep(5 * SECOND).await;
        BROKERS.into_iter().for_each(|id| testbed.kill_broker(id));
        testbed.restart_brokers().await?;
        sleep(10 * SECOND).await;
        self.check_holders()?;
        self.check_delays(calm_since)?;
        match self.jobs.borrow().iter().find(|(_, job)| !job.is_finished) {
            Some((name, _)) => Err(self.violate("no_loss", format!("job {name:?} was skipped"))),
            None => Ok(()),
        }
    }

    async fn produce(&self, producer: &Producer) -> client::Result<Infallible> {
        let random = self.parts.random("jobs");
        let mut count = self.jobs.borrow().len();
        loop {
            for _ in 0..between(&random, 1, 6) {
                count += 1;
                let name = Bytes::from(count.to_string());
                let partition = random.below(PARTITION_COUNT) as i32;
                let sent_at = Instant::now();
                let record = Record::new(TOPIC, name.clone()).with_partition(partition);
                drop(producer.send(record).await?);
                let job =
                    Job { sent_at, deliveries: Vec::new(), is_finished: false, confirmed_at: None };
                self.jobs.borrow_mut().insert(name, job);
            }
            sleep(SECOND / 5).await;
        }
    }

    async fn work(&self, name: &str, mut consumer: ShareConsumer) -> Result<Infallible, BoxError> {
        let random = self.parts.random(&format!("worker {name}"));
        loop {
            // With a record limit, no fetch is in flight between two polls.
            let polled_at = Instant::now();
            let records = consumer.poll(Duration::MAX).await?;
            let indexes = records.iter().map(|record| self.on_delivery(name, record, polled_at));
            let indexes: Vec<_> = indexes.collect::<Result<_, _>>()?;
            let mut confirmations = Vec::new();
            for (record, index) in records.into_iter().zip(indexes) {
                sleep(Duration::from_millis(between(&random, 0, 20))).await;
                let id = record.value.clone().unwrap_or_default();
                let is_stubborn = str::from_utf8(&id)?.parse::<u64>()? % STUBBORN == 0;
                let outcome = match () {
                    () if record.delivery_count() > FAILURE_COUNT_MAX => Outcome::Accept,
                    () if is_stubborn => Outcome::Release,
                    () if happens(&random, 15) => Outcome::Release,
                    () if happens(&random, 5) => Outcome::Reject,
                    () => Outcome::Accept,
                };
                let is_final = outcome != Outcome::Release;
                self.job(&id).is_finished |= is_final;
                confirmations.push((id, index, is_final, record.acknowledge(outcome)));
            }
            for (id, index, is_final, confirmation) in confirmations {
                let result = confirmation.await;
                let (mut job, mut counters) = (self.job(&id), self.counters.borrow_mut());
                job.deliveries[index].is_final =
                    is_final && result.as_ref().err().is_none_or(is_refusal);
                if result.is_err() {
                    counters.unconfirmed += 1;
                } else if is_final {
                    self.parts.record(TOPIC, &format!("{name}: {id:?} is confirmed"));
                    counters.confirmed += 1;
                    job.confirmed_at.get_or_insert_with(Instant::now);
                }
            }
        }
    }

    /// Returns the index of the delivery in its job.
    fn on_delivery(
        &self,
        worker: &str,
        record: &ShareRecord,
        polled_at: Instant,
    ) -> Result<usize, BoxError> {
        let id = record.value.clone().unwrap_or_default();
        let (partition, offset) = (record.partition, record.offset);
        let event = format!("{worker} gets job {id:?} at offset {offset} of partition {partition}");
        self.parts.record(TOPIC, &event);
        let mut job = self.job(&id);
        if let Some(at) = job.confirmed_at.filter(|at| *at < polled_at) {
            let age = at.elapsed();
            return Err(self.violate("no_return", format!("{event}, confirmed {age:?} ago")));
        }
        self.counters.borrow_mut().redelivered += u64::from(!job.deliveries.is_empty());
        self.counters.borrow_mut().past_the_limit += u64::from(record.delivery_count() > 5);
        job.deliveries.push(Delivery {
            appended_in: (partition, record.leader_epoch),
            count: record.delivery_count(),
            received_at: Instant::now(),
            is_final: false,
        });
        Ok(job.deliveries.len() - 1)
    }

    /// A leadership has lasted at least until the last job that it appended was sent. So the
    /// earlier deliveries of its jobs have all come from one leader.
    fn check_holders(&self) -> Result<(), BoxError> {
        let jobs = self.jobs.borrow();
        let mut ends: BTreeMap<Leadership, Instant> = BTreeMap::new();
        for job in jobs.values() {
            if let Some(delivery) = job.deliveries.first() {
                let end = ends.entry(delivery.appended_in).or_insert(job.sent_at);
                *end = job.sent_at.max(*end);
            }
        }
        let is_early =
            |it: &Delivery| ends.get(&it.appended_in).is_some_and(|end| it.received_at < *end);
        for (id, job) in jobs.iter() {
            let mut early = Vec::from_iter(job.deliveries.iter().filter(|it| is_early(it)));
            early.sort_by_key(|it| it.count);
            if !early.is_sorted_by(|one, next| !one.is_final && one.count < next.count) {
                return Err(self.violate("one_holder", format!("job {id:?} had {early:?}")));
            }
            self.counters.borrow_mut().under_one_leader += early.len().saturating_sub(1) as u64;
        }
        Ok(())
    }

    fn check_delays(&self, since: Instant) -> Result<(), BoxError> {
        for (id, job) in self.jobs.borrow().iter().filter(|(_, job)| job.sent_at >= since) {
            let delay = job.deliveries.first().map(|first| first.received_at - job.sent_at);
            if delay.is_none_or(|delay| delay > DELIVERY_MAX) {
                return Err(self.violate("timely", format!("job {id:?} has waited {delay:?}")));
            }
        }
        Ok(())
    }

    fn job(&self, id: &Bytes) -> RefMut<'_, Job> {
        RefMut::map(self.jobs.borrow_mut(), |jobs| jobs.get_mut(id).expect("the job was produced"))
    }

    fn violate(&self, invariant: &'static str, message: String) -> BoxError {
        self.parts.checker.lock().violate(invariant, logging::SUBJECT, &message);
        message.into()
    }
}

/// The client reports a lock that it knows to be lost with the same code, but another message.
fn is_refusal(error: &client::Error) -> bool {
    error.to_string().contains("is not acquired by this member")
}

async fn until_no_lag(admin: &Admin) {
    loop {
        let offsets = admin.list_share_group_offsets(GROUP).await.unwrap_or_default();
        if offsets.values().filter(|it| it.lag == Some(0)).count() == PARTITION_COUNT {
            return;
        }
        sleep(SECOND).await;
    }
}
