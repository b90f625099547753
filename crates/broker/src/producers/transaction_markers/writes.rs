//! The markers that are being written to partitions of this broker.
//!
//! Invariant: one that is asked for again, because it takes longer than the asker has waited, is
//! not written a second time meanwhile.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use coordinator::TransactionMarker;
use protocol::ErrorCode;
use protocol::ids::ProducerId;
use tokio::sync::watch;

#[derive(Debug, Default)]
pub(crate) struct MarkerWrites {
    under_way: Arc<Mutex<UnderWay>>,
}

/// By topic, partition and producer.
type UnderWay = BTreeMap<Place, (TransactionMarker, watch::Receiver<Option<ErrorCode>>)>;
type Place = (String, i32, ProducerId);

/// A marker that is being written, or the error of one that was not.
#[derive(Debug, Clone)]
pub(crate) struct MarkerWrite(watch::Receiver<Option<ErrorCode>>);

impl MarkerWrites {
    /// Has `writing` write a marker, unless it is being written already. `writing` goes on when
    /// nobody waits for it any more.
    ///
    /// # Panics
    /// Outside a tokio runtime.
    pub(crate) fn begin(
        &self,
        topic: &str,
        partition: i32,
        marker: TransactionMarker,
        writing: impl Future<Output = ErrorCode> + Send + 'static,
    ) -> MarkerWrite {
        let place = (topic.to_owned(), partition, marker.producer.id);
        let mut under_way = lock(&self.under_way);
        // The sender is gone after a panic, which has been reported.
        if let Some((present, written)) = under_way.get(&place)
            && *present == marker
            && written.has_changed().is_ok()
        {
            return MarkerWrite(written.clone());
        }
        let (result, written) = watch::channel(None);
        under_way.insert(place.clone(), (marker, written.clone()));
        let table = Arc::clone(&self.under_way);
        tokio::spawn(async move {
            let error_code = writing.await;
            // An equal marker may be that of the next transaction as soon as this one has a result.
            let mut under_way = lock(&table);
            // Another coordinator may have sent its own.
            if under_way.get(&place).is_some_and(|(present, _)| *present == marker) {
                under_way.remove(&place);
            }
            result.send_replace(Some(error_code));
        });
        MarkerWrite(written)
    }
}

impl MarkerWrite {
    pub(crate) fn refused(error_code: ErrorCode) -> Self {
        Self(watch::channel(Some(error_code)).1)
    }

    /// Waits until the marker is committed, or cannot be any more.
    pub(crate) async fn finished(&mut self) -> ErrorCode {
        let finished = self.0.wait_for(Option::is_some).await;
        let error_code = finished.ok().and_then(|finished| *finished);
        error_code.unwrap_or(ErrorCode::UNKNOWN_SERVER_ERROR)
    }
}

fn lock(under_way: &Mutex<UnderWay>) -> MutexGuard<'_, UnderWay> {
    under_way.lock().unwrap_or_else(PoisonError::into_inner)
}
