//! Faults that destroy nothing, and to which a safeguard could overreact: a paused broker, a slow
//! follower, and a freeze of all disks. They take turns, one at a time.
//!
//! Invariants:
//! - `no_loss`: every acknowledged record is readable, also if a paused leader acknowledged it with
//!   `acks=1`.
//! - `calm`: a freeze of all disks moves no leader and repeats no record.
//! - `prompt`: one slow follower holds `acks=all` producers back for little more than 30 s.

use super::testbed::{READER, Testbed, run_prepared_testbed};
use crate::clients::PORT;
use crate::cluster::layout::{BROKERS, address};
use crate::cluster::{logging, recovery};
use crate::random::between;
use crate::simulation::Outcome;
use client::admin::NewTopic;
use client::producer::Acks;
use client::{Bytes, Producer, Record};
use context::random::Random;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::time::Duration;
use streams::BoxError;
use tokio::time::{Instant, advance, sleep};

const TOPIC: &str = "degraded";
const PARTITIONS: [i32; 3] = [0, 1, 2];
/// A follower gets one batch per fetch, so a slow link makes it fall behind. Leaders stay where
/// they are, because a planned change can lose `acks=1` records too.
const PROPERTIES: &str = "replica.fetch.max.bytes=100\nauto.leader.rebalance.enable=false\n";
const SECOND: Duration = Duration::from_secs(1);
/// The limit of 30 s, and time for the ISR to shrink and the producer to drain its buffer.
const THROTTLED_MAX: Duration = Duration::from_secs(38);

#[derive(Debug, Clone, Copy)]
enum Fault {
    Pause,
    SlowFollower,
    FrozenDisks,
}

const FAULTS: [Fault; 3] = [Fault::Pause, Fault::SlowFollower, Fault::FrozenDisks];

struct Run<'a, 'b> {
    testbed: &'a Testbed<'b>,
    random: &'a Random,
    sent_count: &'a Cell<u64>,
    /// The acknowledged values, and whether each may be in the log twice.
    acknowledged: &'a RefCell<BTreeMap<Bytes, bool>>,
}

/// Runs a seed with this number of faults.
pub fn run_degraded(seed: u64, steps: u32) -> Outcome {
    let prepare = |machines: &mut crate::cluster::Machines| machines.configure(PROPERTIES);
    run_prepared_testbed(seed, prepare, async |testbed| {
        testbed.create_topics(&[NewTopic::new(TOPIC, PARTITIONS.len() as i32, 3)]).await?;
        let random = &testbed.cluster.parts.random("faults");
        let (sent_count, acknowledged) = (&Cell::new(0), &RefCell::default());
        for fault in FAULTS.iter().cycle().skip(seed as usize % FAULTS.len()).take(steps as usize) {
            // The controller fences a silent broker quickly once it knows its heartbeat interval.
            sleep(5 * SECOND).await;
            let run = Run { testbed: &testbed, random, sent_count, acknowledged };
            run.inject(*fault).await?;
            recovery::wait(&testbed.cluster.parts, &mut testbed.cluster.machines).await?;
        }
        Run { testbed: &testbed, random, sent_count, acknowledged }.check_records().await
    })
}

impl Run<'_, '_> {
    async fn inject(&self, fault: Fault) -> Result<(), BoxError> {
        let leaders = self.leaders().await?;
        let leader = leaders[self.random.below(leaders.len())];
        let duration = Duration::from_millis(between(self.random, 2_000, 20_000));
        let event =
            format!("{fault:?} for {duration:?}; {leader} is one of the leaders {leaders:?}");
        self.testbed.cluster.parts.record("faults", &event);
        match fault {
            Fault::Pause => self.pause(leader, duration).await,
            Fault::SlowFollower => {
                // No new connection passes the throttle, so it must spare the active controller.
                let controller = self.testbed.admin()?.describe_metadata_quorum().await?.leader_id;
                let follower = if leader == controller { leader % 3 + 1 } else { leader };
                self.slow_down(follower, &leaders).await
            }
            Fault::FrozenDisks => self.freeze_disks(duration, &leaders).await,
        }
    }

    /// All nodes share one clock, so the broker is first cut off, and then the clock jumps. The
    /// requests that were sent to it meanwhile arrive after the jump.
    async fn pause(&self, id: i32, duration: Duration) -> Result<(), BoxError> {
        let (cluster, producer) = (&self.testbed.cluster, [self.leader_only_producer()?]);
        self.write(&producer, &PARTITIONS, SECOND, false).await?;
        // A record that has not been replicated yet is lost in any failover.
        sleep(SECOND).await;
        self.testbed.set_cut_off(id, true);
        cluster.parts.network.hold(READER, address(id));
        let resume = async {
            sleep(duration).await;
            advance(SECOND).await;
            // A process that stands still sends nothing, so no heartbeat may arrive late.
            for other in cluster.layout.nodes().into_iter().filter(|other| *other != id) {
                cluster.parts.network.reset(address(id), address(other));
            }
            cluster.parts.network.release(READER, address(id));
            sleep(Duration::from_millis(between(self.random, 0, 500))).await;
            self.testbed.set_cut_off(id, false);
        };
        tokio::join!(self.write(&producer, &PARTITIONS, duration + SECOND, true), resume).0
    }

    /// Limits a follower to one round trip in 400 ms, which its heartbeats still tolerate.
    async fn slow_down(&self, follower: i32, leaders: &[i32]) -> Result<(), BoxError> {
        let network = &self.testbed.cluster.parts.network;
        // One connection alone would slow down until the follower reaches the log end.
        let connect = |_| Producer::builder(&self.connect()?).build();
        let producers = (0..6).map(connect).collect::<client::Result<Vec<_>>>()?;
        let others = BROKERS.into_iter().filter(|id| *id != follower);
        let links: Vec<_> = others.map(|id| (address(follower), address(id))).collect();
        let throttle = async {
            for is_outbound in [true, false].into_iter().cycle() {
                for &(own, other) in &links {
                    let (from, to) = if is_outbound { (own, other) } else { (other, own) };
                    network.hold(from, to);
                    network.release(to, from);
                }
                sleep(SECOND / 5).await;
            }
        };
        let followed = PARTITIONS.into_iter().zip(leaders).filter(|(_, id)| **id != follower);
        let followed: Vec<_> = followed.map(|(partition, _)| partition).collect();
        // The producers get their ids first.
        self.write(&producers, &followed, SECOND, false).await?;
        let began = Instant::now();
        tokio::select! {
            biased;
            written = self.write(&producers, &followed, THROTTLED_MAX, false) => written?,
            () = throttle => {}
        }
        for (own, other) in links {
            network.release(own, other);
            network.release(other, own);
        }
        match began.elapsed().saturating_sub(THROTTLED_MAX) {
            late if late > SECOND => self.violate("prompt", format!("a write waited {late:?}")),
            _ => Ok(()),
        }
    }

    async fn freeze_disks(&self, duration: Duration, leaders: &[i32]) -> Result<(), BoxError> {
        let (cluster, producer) = (&self.testbed.cluster, [self.leader_only_producer()?]);
        let disks = || cluster.layout.nodes().into_iter().map(|id| cluster.machines.disk(id));
        let freeze = async {
            sleep(SECOND).await;
            disks().for_each(|disk| disk.stall());
            sleep(duration).await;
            disks().for_each(|disk| disk.resume());
            cluster.parts.checker.lock().counters.disk_stalls += 1;
        };
        tokio::join!(self.write(&producer, &PARTITIONS, duration + 5 * SECOND, false), freeze).0?;
        match self.leaders().await? {
            now if now == leaders => Ok(()),
            now => self.violate("calm", format!("the leaders {leaders:?} have become {now:?}")),
        }
    }

    /// Sends ten records per second to each partition, and waits for their acknowledgements.
    async fn write(
        &self,
        producers: &[Producer],
        partitions: &[i32],
        duration: Duration,
        may_repeat: bool,
    ) -> Result<(), BoxError> {
        let (end, mut deliveries) = (Instant::now() + duration, Vec::new());
        for producer in producers.iter().cycle().take_while(|_| Instant::now() < end) {
            for partition in partitions {
                self.sent_count.set(self.sent_count.get() + 1);
                let value = Bytes::from(format!("{:0100}", self.sent_count.get()));
                let record = Record::new(TOPIC, value.clone()).with_partition(*partition);
                deliveries.push((value, producer.send(record).await?));
            }
            sleep(SECOND / 10).await;
        }
        for (value, delivery) in deliveries {
            delivery.await?;
            self.acknowledged.borrow_mut().insert(value, may_repeat);
            self.testbed.cluster.parts.checker.lock().counters.acked += 1;
        }
        Ok(())
    }

    /// A client with the default timeouts, which outlast the faults.
    fn connect(&self) -> client::Result<client::Cluster> {
        self.testbed.client_of(&format!("{}:{PORT}", address(BROKERS[0])))
    }

    fn leader_only_producer(&self) -> client::Result<Producer> {
        Producer::builder(&self.connect()?).acks(Acks::Leader).idempotence(false).build()
    }

    async fn leaders(&self) -> Result<Vec<i32>, BoxError> {
        let described = self.testbed.admin()?.describe_topics(&[TOPIC]).await;
        let topic = described.into_values().next().ok_or("the topic is not described")??;
        let leaders = topic.partitions.iter().map(|partition| partition.leader);
        Ok(leaders.collect::<Option<_>>().ok_or("a partition has no leader")?)
    }

    async fn check_records(&self) -> Result<(), BoxError> {
        sleep(5 * SECOND).await;
        let mut consumer = self.testbed.consumer(&[TOPIC], PARTITIONS.len() as i32)?;
        let mut counts = BTreeMap::<Bytes, u32>::new();
        for record in Testbed::read(&mut consumer).await? {
            *counts.entry(record.value.unwrap_or_default()).or_default() += 1;
        }
        for (value, may_repeat) in self.acknowledged.borrow().iter() {
            match counts.get(value) {
                None => return self.violate("no_loss", format!("{value:?} is lost")),
                Some(2..) if !may_repeat => {
                    return self.violate("calm", format!("{value:?} repeats"));
                }
                Some(_) => {}
            }
        }
        Ok(())
    }

    fn violate(&self, invariant: &'static str, message: String) -> Result<(), BoxError> {
        self.testbed.cluster.parts.checker.lock().violate(invariant, logging::SUBJECT, &message);
        Err(message.into())
    }
}
