//! An idempotent producer on `klamm-client`, with several small batches in flight. Its delivery
//! timeout outlasts every fault, so no record may fail.

use crate::checker::PartitionId;
use crate::clients::ClientParts;
use crate::clients::copier::SOURCE;
use crate::clients::member::TOPIC;
use crate::clients::producer::pick_target;
use crate::random::between;
use crate::value::Value;
use client::{Producer, Record, Result};
use std::collections::BTreeMap;
use std::time::Duration;

pub(crate) const NAME: &str = "library producer";
const ID: u32 = Value::IDEMPOTENT + 50;
const HOUR: Duration = Duration::from_secs(3_600);

pub(crate) async fn run(parts: ClientParts) {
    if let Err(error) = produce(&parts).await {
        parts.tell_time();
        parts.checker.lock().violate("progress", NAME, &format!("a record failed: {error}"));
    }
}

async fn produce(parts: &ClientParts) -> Result<()> {
    let random = parts.random(NAME);
    let producer = Producer::builder(&super::cluster(parts, NAME, &random))
        .batch_size(400)
        .delivery_timeout(HOUR)
        .max_block(HOUR)
        .property("compression.type", ["none", "lz4", "zstd"][random.below(3)])
        .build()?;
    let mut counts: BTreeMap<PartitionId, u64> = BTreeMap::new();
    loop {
        parts.pause(&random, 100, 600).await;
        let mut deliveries = Vec::new();
        for _ in 0..between(&random, 1, 12) {
            let Some(target) = pick_target(parts, &random, |it| [SOURCE, TOPIC].contains(&it))
            else {
                continue;
            };
            let count = counts.entry(target.id).or_default();
            let value = Value { producer: ID, session: parts.life, number: *count };
            *count += 1;
            let record = Record::new(target.topic, value.to_bytes(random.below(200)));
            let delivery = producer.send(record.with_partition(target.id.1)).await?;
            deliveries.push((target.id, value, delivery));
        }
        for (id, value, delivery) in deliveries {
            let offset = delivery.await?.offset;
            parts.tell_time();
            let mut checker = parts.checker.lock();
            // The node does not know the offset of a duplicate that is older than its window.
            if offset >= 0 {
                checker.acked(id, offset, &[value]);
            }
            checker.counters.library_acked += 1;
            checker.got_on(NAME);
        }
    }
}
