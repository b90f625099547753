//! A share group on the simulated cluster: workers on `klamm-client` take jobs during its faults.
//!
//! ```text
//! seed ─> jobs and workers without faults ─> with faults ─> all faults end ─> no lag
//!      ─> all brokers are killed ─> nothing is delivered again
//! ```
//!
//! Invariants:
//! - `one_holder`: before the first fault, no job has two holders.
//! - `no_return`: a job is not delivered once its acceptance or rejection is confirmed. While there
//!   may be a former leader that has not learned of its successor, it gets [`ZOMBIE_TIME`].
//! - `no_loss`: each job that was produced is accepted or rejected, or reaches the delivery limit.

use super::testbed::{Testbed, run_testbed};
use crate::clients::ClientParts;
use crate::cluster::faults::Faults;
use crate::cluster::layout::BROKERS;
use crate::cluster::{logging, recovery};
use crate::random::{between, happens};
use client::admin::NewTopic;
use client::share_consumer::Outcome;
use client::{Admin, Bytes, Producer, Record, ShareConsumer, ShareRecord};
use std::cell::{Cell, RefCell};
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
const DELIVERY_LIMIT: i16 = 10;
const SECOND: Duration = Duration::from_secs(1);
/// Longer than a few overlapping network partitions.
const ZOMBIE_TIME: Duration = Duration::from_secs(40);
/// Longer than a lock, a request timeout and the backlog together.
const CATCH_UP: Duration = Duration::from_secs(180);

// Name, printed form, and the least count in a hundred runs.
counters! {
    /// Jobs whose acceptance or rejection was confirmed.
    confirmed "confirmed" 10_000,
    /// Deliveries of jobs that were delivered before.
    redelivered "redelivered" 1_000,
    /// Outcomes that were not confirmed.
    unconfirmed "unconfirmed" 10,
}

/// The history of one job.
#[derive(Default)]
struct Job {
    is_delivered: bool,
    is_held: bool,
    /// Whether a worker has sent a final outcome, or got its last delivery.
    is_finished: bool,
    confirmed_at: Option<Instant>,
}

struct Queue {
    parts: ClientParts,
    jobs: RefCell<BTreeMap<Bytes, Job>>,
    counters: RefCell<Counters>,
    has_had_faults: Cell<bool>,
    /// The time for which a confirmed job may still be delivered.
    grace: Cell<Duration>,
}

/// Runs a seed with this number of faults. In odd seeds all faults are kills of brokers.
pub fn run_queue(seed: u64, steps: u32) -> crate::Outcome<Counters> {
    let mut counters = Counters::default();
    let outcome = run_testbed(seed, async |mut testbed| {
        testbed.create_topics(&[NewTopic::new(TOPIC, PARTITION_COUNT as i32, 3)]).await?;
        let limit = DELIVERY_LIMIT.to_string();
        let configs =
            [("share.auto.offset.reset", "earliest"), ("share.delivery.count.limit", &limit)];
        testbed.configure_group(GROUP, &configs).await?;
        sleep(SECOND).await;
        let queue = Queue {
            parts: testbed.cluster.parts.clone(),
            jobs: RefCell::default(),
            counters: RefCell::default(),
            has_had_faults: Cell::new(false),
            grace: Cell::default(),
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
            self.has_had_faults.set(true);
            let mut faults = Faults::new(cluster.layout, &random, &cluster.parts);
            if self.parts.seed % 2 == 1 {
                faults = faults.only_kills();
            } else {
                self.grace.set(ZOMBIE_TIME);
            }
            faults.run(&mut cluster.machines, steps).await;
            recovery::wait(&cluster.parts, &mut cluster.machines).await
        };
        tokio::select! {
            biased;
            Err(error) = self.produce(&producer) => return Err(error.into()),
            ended = faults => ended?,
        }
        producer.close().await;
        timeout(CATCH_UP, until_no_lag(&admin)).await.map_err(|_| "the lag does not end")?;
        // A worker may still have a job whose lock was lost.
        sleep(5 * SECOND).await;
        self.grace.set(Duration::ZERO);
        BROKERS.into_iter().for_each(|id| testbed.kill_broker(id));
        testbed.restart_brokers().await?;
        sleep(10 * SECOND).await;
        match self.jobs.borrow().iter().find(|(_, job)| !job.is_finished) {
            Some((name, _)) => Err(self.violate("no_loss", format!("job {name:?} was skipped"))),
            None => Ok(()),
        }
    }

    async fn produce(&self, producer: &Producer) -> client::Result<Infallible> {
        let random = self.parts.random("jobs");
        let mut count = 0;
        loop {
            for _ in 0..between(&random, 1, 6) {
                count += 1;
                let name = Bytes::from(count.to_string());
                let partition = random.below(PARTITION_COUNT) as i32;
                drop(
                    producer
                        .send(Record::new(TOPIC, name.clone()).with_partition(partition))
                        .await?,
                );
                self.jobs.borrow_mut().entry(name).or_default();
            }
            sleep(SECOND / 5).await;
        }
    }

    async fn work(&self, name: &str, mut consumer: ShareConsumer) -> Result<Infallible, BoxError> {
        let random = self.parts.random(&format!("worker {name}"));
        loop {
            let records = consumer.poll(Duration::MAX).await?;
            records.iter().try_for_each(|record| self.on_delivery(name, record))?;
            let mut confirmations = Vec::new();
            for record in records {
                sleep(Duration::from_millis(between(&random, 0, 20))).await;
                let outcome = match () {
                    () if happens(&random, 15) => Outcome::Release,
                    () if happens(&random, 5) => Outcome::Reject,
                    () => Outcome::Accept,
                };
                let (id, is_final) =
                    (record.value.clone().unwrap_or_default(), outcome != Outcome::Release);
                self.jobs.borrow_mut().entry(id.clone()).and_modify(|job| {
                    job.is_held = false;
                    job.is_finished |= is_final || record.delivery_count() >= DELIVERY_LIMIT;
                });
                confirmations.push((id, is_final, record.acknowledge(outcome)));
            }
            for (id, is_final, confirmation) in confirmations {
                if confirmation.await.is_err() {
                    self.counters.borrow_mut().unconfirmed += 1;
                } else if is_final {
                    self.parts.record(TOPIC, &format!("{name}: {id:?} is confirmed"));
                    self.counters.borrow_mut().confirmed += 1;
                    let mut jobs = self.jobs.borrow_mut();
                    jobs.entry(id).or_default().confirmed_at.get_or_insert_with(Instant::now);
                }
            }
        }
    }

    fn on_delivery(&self, worker: &str, record: &ShareRecord) -> Result<(), BoxError> {
        let (id, mut jobs) = (record.value.clone().unwrap_or_default(), self.jobs.borrow_mut());
        let (partition, offset) = (record.partition, record.offset);
        let delivery =
            format!("{worker} gets job {id:?} at offset {offset} of partition {partition}");
        self.parts.record(TOPIC, &delivery);
        let job = jobs.entry(id).or_default();
        if job.is_held && !self.has_had_faults.get() {
            return Err(self.violate("one_holder", format!("{delivery}, which is held")));
        }
        if let Some(age) =
            job.confirmed_at.map(|at| at.elapsed()).filter(|it| *it >= self.grace.get())
        {
            return Err(self.violate("no_return", format!("{delivery}, confirmed {age:?} ago")));
        }
        self.counters.borrow_mut().redelivered += u64::from(job.is_delivered);
        (job.is_delivered, job.is_held) = (true, true);
        Ok(())
    }

    fn violate(&self, invariant: &'static str, message: String) -> BoxError {
        self.parts.checker.lock().violate(invariant, logging::SUBJECT, &message);
        message.into()
    }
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
