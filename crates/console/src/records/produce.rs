//! Writes records with an idempotent producer and `acks=all`.
//!
//! Invariant: success means that every record was acknowledged; a failure says how many were.

use std::time::Duration;

use client::{Admin, Producer};
use serde::Serialize;

use super::import::Import;
use super::reader::Reader;
use crate::error::{ApiError, Result};
use crate::json::Long;

const DELIVERY_TIMEOUT: Duration = Duration::from_secs(20);
/// High enough that the topic's `max.message.bytes` decides.
const RECORD_BYTES_MAX: usize = 128 << 20;

#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Produced {
    count: usize,
    uncommitted_count: usize,
    /// The partition and offset of the last record.
    last: Option<(i32, Long)>,
}

pub(crate) async fn produce(admin: &Admin, topic: &str, import: Import) -> Result<Produced> {
    let Import { records, uncommitted_count } = import;
    let reader = Reader::open(admin, topic).await?;
    for partition in records.iter().filter_map(|record| record.partition) {
        reader.partitions(Some(partition))?;
    }
    admin.cluster().disable_auto_creation([topic.to_owned()]);
    let producer = Producer::builder(admin.cluster())
        .property("max.request.size", RECORD_BYTES_MAX.to_string())
        .property("request.timeout.ms", (DELIVERY_TIMEOUT / 2).as_millis().to_string())
        .buffer_memory(RECORD_BYTES_MAX)
        .delivery_timeout(DELIVERY_TIMEOUT)
        .max_block(DELIVERY_TIMEOUT)
        .build()?;
    let (total, mut deliveries, mut failure) = (records.len(), Vec::new(), None);
    for record in records {
        match producer.send(record).await {
            Ok(delivery) => deliveries.push(delivery),
            Err(error) => {
                failure = Some(error);
                break;
            }
        }
    }
    let mut produced = Produced { uncommitted_count, ..Produced::default() };
    for delivery in deliveries {
        match delivery.await {
            Ok(written) => {
                produced.count += 1;
                produced.last = Some((written.partition, Long(written.offset)));
            }
            Err(error) => failure = failure.or(Some(error)),
        }
    }
    match failure {
        None => Ok(produced),
        Some(error) if total == 1 => Err(error.into()),
        Some(error) => {
            let message =
                format!("{} of {total} records were acknowledged: {error}", produced.count);
            Err(ApiError { message, ..error.into() })
        }
    }
}
