//! The markers that end transactions, as batches for the log.

mod writes;

use coordinator::TransactionMarker;
use coordinator::transactions::Producer;
use protocol::records::{BatchTemplate, BuildError, EndTransactionMarker};

pub use writes::{MarkerWrite, MarkerWrites};

/// Builds the control batch of a marker.
///
/// # Errors
/// As [`EndTransactionMarker::batch`].
pub fn batch(marker: &TransactionMarker, now_ms: i64) -> Result<Vec<u8>, BuildError> {
    let end = EndTransactionMarker {
        result: marker.result,
        coordinator_epoch: marker.coordinator_epoch.0,
    };
    let Producer { id, epoch } = marker.producer;
    end.batch(&BatchTemplate::new(0), id.0, epoch.0, now_ms)
}
