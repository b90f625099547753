//! Validates the batches for topics that require schemas, before they are appended.
//!
//! Invariants:
//! - No lock of a partition is held during a look-up. The next request of the connection waits.
//! - A batch is appended only after a verdict on all its records.

use super::backpressure::NO_ROOM;
use super::plan::{Plan, PlannedAppend};
use crate::broker::Broker;
use partitions::ProduceFailure;
use protocol::ErrorCode;
use protocol::records::{BatchError, ProduceError, StoredBatches};
use std::time::Duration;
use tokio::select;
use tokio::time::Instant;

/// The time for which a request waits for its verdicts, and delays the requests behind it. A
/// retry would reorder the records of a producer without idempotence.
const WAIT_MAX: Duration = Duration::from_secs(5);

pub(super) fn is_required(plan: &Plan) -> bool {
    let partitions = plan.topics.iter().flat_map(|topic| &topic.partitions);
    let mut appends = partitions.filter_map(|it| it.append.as_ref().ok());
    appends.any(|it| it.partition.schema_validation().is_enabled())
}

/// Replaces the appends that must not be made with their failures.
pub(super) async fn validate(broker: &Broker, plan: &mut Plan, frame: &[u8]) {
    let deadline = Instant::now() + WAIT_MAX.min(Duration::from_millis(plan.timeout_ms / 2));
    for topic in &mut plan.topics {
        for planned in &mut topic.partitions {
            let Ok(append) = &planned.append else { continue };
            let batches = &frame[append.records.clone()];
            if let Err(failure) = check(broker, (&topic.name, append), batches, deadline).await {
                append.partition.metrics().count_failed_produce();
                planned.append = Err(failure);
            }
        }
    }
}

async fn check(
    broker: &Broker,
    (topic, PlannedAppend { partition, .. }): (&str, &PlannedAppend),
    batches: &[u8],
    deadline: Instant,
) -> Result<(), ProduceFailure> {
    let rules = partition.schema_validation();
    if !rules.is_enabled() {
        return Ok(());
    }
    partition.check_admission()?;
    let validator = broker.environment.schemas.as_ref();
    let validator = validator
        .ok_or_else(|| undecided("this broker has no usable confluent.schema.registry.url"))?;
    let (mut codecs, config) = (broker.codecs.lend(), partition.log().config());
    // Only clients before 0.11 send more than one.
    for batch in StoredBatches::new(batches, 0) {
        let batch = batch.map_err(malformed)?;
        let records = codecs.records_of(&batch, &config).map_err(malformed)?;
        let timeout = async { broker.environment.timers.sleep_until(deadline).await };
        let verdict = select! {
            biased;
            verdict = validator.validate(topic, rules, records) => verdict,
            () = timeout => Err("the schema registry or the batch takes too long".to_owned()),
        };
        let violations = verdict.map_err(|reason| undecided(&reason))?;
        if let Some(first) = violations.first() {
            // Damage in transit is retriable.
            batch.check_crc().map_err(malformed)?;
            let message = Some(first.message.clone());
            return Err(ProduceFailure { message, violations, ..ErrorCode::INVALID_RECORD.into() });
        }
    }
    Ok(())
}

fn undecided(reason: &str) -> ProduceFailure {
    let message = Some(format!("Unable to validate the schemas of the records: {reason}"));
    ProduceFailure { message, ..NO_ROOM.into() }
}

fn malformed(error: BatchError) -> ProduceFailure {
    ProduceError::Batch(error).error_code().into()
}
