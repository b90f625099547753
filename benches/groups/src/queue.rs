//! Workloads of share groups. Each run has new groups, which start at the earliest offset.

use std::time::Duration;

use anyhow::{Context, Result};
use client::admin::{ConfigOp, ConfigResource};
use client::{Admin, Cluster, Producer, Record, ShareConsumer};
use tokio::sync::mpsc;
use tokio::time::{Instant, interval, sleep, sleep_until};

use crate::Figures;

const RECORD_BYTES: usize = 1024;
const PAUSE: Duration = Duration::from_millis(100);

pub(crate) struct Queue<'a> {
    pub(crate) cluster: &'a Cluster,
    pub(crate) topic: &'a str,
}

/// An accepted record. The first bytes of its value say when it was produced.
struct Done {
    produced_us: u64,
    delivered_at: Instant,
}

type Results = mpsc::UnboundedReceiver<client::Result<Done>>;

impl Queue<'_> {
    /// Writes batches of 16 KiB to the partitions in turn.
    pub(crate) async fn fill(&self, count: u32) -> Result<Figures> {
        let producer = Producer::builder(self.cluster).property("batch.size", "16384").build()?;
        let partition_count = producer.partition_count(self.topic).await?;
        let mut deliveries = Vec::new();
        for partition in (0..partition_count).cycle().take(count as usize) {
            deliveries.push(producer.send(self.record(0).with_partition(partition)).await?);
        }
        for delivery in deliveries {
            delivery.await?;
        }
        Ok(Vec::new())
    }

    /// The rate from the start of the workers to the last confirmation.
    pub(crate) async fn drain(
        &self,
        count: u32,
        workers: u32,
        limit: u32,
        job_ms: u32,
    ) -> Result<Figures> {
        let mut results =
            self.start(1, workers, limit, Duration::from_millis(job_ms.into())).await?;
        let start = Instant::now();
        receive(&mut results, count).await?;
        Ok(vec![("per_s", f64::from(count) / start.elapsed().as_secs_f64())])
    }

    /// The time from the send of a record to its delivery, without the first half of the run.
    pub(crate) async fn latency(&self, rate: u32, seconds: u32) -> Result<Figures> {
        let mut results = self.start(1, 4, 0, Duration::ZERO).await?;
        let (start, count) = (Instant::now(), 2 * rate * seconds);
        let ((), done) =
            tokio::try_join!(self.produce(start, rate, count), receive(&mut results, count))?;
        let latencies = done[done.len() / 2..].iter().map(|it| {
            (it.delivered_at - start).saturating_sub(Duration::from_micros(it.produced_us))
        });
        let mut latencies = Vec::from_iter(latencies);
        latencies.sort_unstable();
        let at = |percent: usize| latencies[latencies.len() * percent / 100].as_secs_f64() * 1e3;
        Ok(vec![("p50_ms", at(50)), ("p99_ms", at(99))])
    }

    /// Starts the workers once all have an assignment. A `limit` of 0 takes whole batches.
    async fn start(&self, groups: u32, workers: u32, limit: u32, job: Duration) -> Result<Results> {
        let admin = Admin::new(self.cluster)?;
        let ids = Vec::from_iter((0..groups).map(|it| format!("{}-{it}", std::process::id())));
        let earliest = || vec![ConfigOp::set("share.auto.offset.reset", "earliest")];
        let changes = Vec::from_iter(ids.iter().map(|id| (ConfigResource::group(id), earliest())));
        admin.incremental_alter_configs(&changes).await.into_values().try_for_each(|it| it)?;
        let consumers = ids.iter().flat_map(|id| (0..workers).map(move |_| id)).map(|id| {
            let builder = ShareConsumer::builder(self.cluster).group_id(id);
            if limit > 0 { builder.record_limit(limit as usize) } else { builder }
                .subscribe([self.topic])
        });
        let consumers = consumers.collect::<client::Result<Vec<_>>>()?;
        loop {
            let described = admin.describe_share_groups(&ids).await.into_values().flatten();
            let assignments = described.flat_map(|it| it.members).filter_map(|it| it.assignment);
            if assignments.filter(|it| !it.is_empty()).count() == consumers.len() {
                break;
            }
            sleep(PAUSE).await;
        }
        let (sender, results) = mpsc::unbounded_channel();
        for consumer in consumers {
            tokio::spawn(work(consumer, job, sender.clone()));
        }
        Ok(results)
    }

    async fn produce(&self, start: Instant, rate: u32, count: u32) -> Result<()> {
        let producer = Producer::builder(self.cluster).property("linger.ms", "0").build()?;
        let mut ticks = interval(Duration::from_secs(1) / rate);
        for _ in 0..count {
            ticks.tick().await;
            drop(producer.send(self.record(start.elapsed().as_micros().try_into()?)).await?);
        }
        producer.close().await?;
        Ok(())
    }

    fn record(&self, produced_us: u64) -> Record {
        let mut value = produced_us.to_be_bytes().to_vec();
        value.resize(RECORD_BYTES, 0);
        Record::new(self.topic, value)
    }
}

/// Does the jobs of a poll one after another, and awaits their confirmations before the next poll.
async fn work(
    mut consumer: ShareConsumer,
    job: Duration,
    results: mpsc::UnboundedSender<client::Result<Done>>,
) {
    loop {
        let records = consumer.poll(Duration::MAX).await.unwrap_or_else(|error| {
            let _ = results.send(Err(error));
            Vec::new()
        });
        let delivered_at = Instant::now();
        if !job.is_zero() {
            sleep_until(delivered_at + job * u32::try_from(records.len()).unwrap_or(u32::MAX))
                .await;
        }
        let accepted = records.into_iter().map(|record| {
            let time = record.value.as_deref().and_then(<[u8]>::first_chunk).copied();
            (u64::from_be_bytes(time.unwrap_or_default()), record.accept())
        });
        for (produced_us, confirmation) in Vec::from_iter(accepted) {
            let _ = results.send(confirmation.await.map(|()| Done { produced_us, delivered_at }));
        }
    }
}

async fn receive(results: &mut Results, count: u32) -> Result<Vec<Done>> {
    let mut done = Vec::new();
    for _ in 0..count {
        done.push(results.recv().await.context("the workers have ended")??);
    }
    Ok(done)
}
