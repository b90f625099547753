//! The records of a coordinator as batches for the log.
//!
//! Not the job of this module: offsets and the leader epoch, which the log assigns.
//!
//! Records that belong together are one batch, and the log refuses it if it is too large. Deletions
//! may be many for one request (a topic that all groups consumed); they are independent of each
//! other and are spread over as many batches as they need.

use coordinator::Record;
use coordinator::transactions::Producer;
use protocol::compression::{Compression, Compressor};
use protocol::records::{BatchBuilder, BatchTemplate, BuildError, NewRecord, ProducerFields};

/// The sequence number of all batches that a coordinator writes for a producer, as in Kafka. The
/// log does not look at it.
const BASE_SEQUENCE: i32 = 0;

#[derive(Debug, Clone, Copy)]
pub(crate) struct BatchRules {
    pub compression: Compression,
    /// Timestamp of all records, in milliseconds since 1970.
    pub now_ms: i64,
    /// The largest batch of deletions, before compression.
    pub size_max: usize,
    /// The producer whose transaction the records belong to.
    pub producer: Option<Producer>,
}

/// Builds one or more batches of the records.
///
/// # Errors
/// When there are no records, or more than a batch can hold.
pub(crate) fn build(
    records: &[Record],
    rules: BatchRules,
    compressor: &mut Compressor,
) -> Result<Vec<u8>, BuildError> {
    let may_be_spread = records.iter().all(|record| record.value.is_none());
    let template = BatchTemplate {
        compression: rules.compression,
        producer: rules.producer.map(|producer| ProducerFields {
            id: producer.id.0,
            epoch: producer.epoch.0,
            base_sequence: BASE_SEQUENCE,
        }),
        transactional: rules.producer.is_some(),
        ..BatchTemplate::new(0)
    };
    let mut batches = Vec::new();
    let mut batch = BatchBuilder::new(template);
    for record in records {
        let record = NewRecord {
            timestamp_ms: rules.now_ms,
            key: Some(&record.key),
            value: record.value.as_deref(),
            headers: &[],
        };
        let is_full = batch.record_count() > 0 && batch.size_with(&record) > rules.size_max;
        if may_be_spread && is_full {
            let full = std::mem::replace(&mut batch, BatchBuilder::new(template));
            batches.append(&mut full.finish(compressor)?);
        }
        batch.append(&record)?;
    }
    batches.append(&mut batch.finish(compressor)?);
    Ok(batches)
}
