//! Writes records with an idempotent producer and `acks=all`.
//!
//! Invariant: success means that every record was acknowledged; a failure names the others.

use std::time::Duration;

use client::{Admin, ErrorKind, Producer};
use serde::Serialize;

use super::import::Import;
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
    let (unsent, mut failed) = (deliveries.len() + 1..=total, Vec::new());
    for (number, delivery) in (1..).zip(deliveries) {
        match delivery.await {
            Ok(written) => {
                produced.count += 1;
                produced.last = Some((written.partition, Long(written.offset)));
            }
            Err(error) => {
                failed.push(number);
                failure = failure.or(Some(error));
            }
        }
    }
    let Some(error) = failure else { return Ok(produced) };
    failed.extend(unsent);
    let mut message = error.to_string();
    if total > 1 {
        let (count, failed) = (produced.count, as_ranges(&failed));
        message =
            format!("{count} of {total} records were acknowledged, but not {failed}: {error}");
    }
    if error.is_retriable() || error.kind() == ErrorKind::Timeout {
        message += "; an unacknowledged record may still have been written";
    }
    Err(ApiError { message, ..error.into() })
}

fn as_ranges(numbers: &[usize]) -> String {
    let runs = numbers.chunk_by(|number, next| number + 1 == *next).map(|run| match run {
        [first, .., last] => format!("{first} to {last}"),
        _ => run[0].to_string(),
    });
    Vec::from_iter(runs).join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consecutive_failures_are_named_as_one_range() {
        assert_eq!(as_ranges(&[2, 4, 5, 6, 9]), "2, 4 to 6, 9");
    }
}
