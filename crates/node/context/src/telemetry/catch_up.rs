//! The state behind `/caught-up`: whether a restarted node has replicated what it missed, so that
//! a rolling restart may stop the next node.
//!
//! Invariant: a node that has caught up once stays caught up. Otherwise an overload or the loss of
//! the quorum would fail the readiness probes of all brokers, and no client could bootstrap.

use crate::metadata_cache::MetadataCache;
use quorum::Quorum;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The progress of a node since its start.
pub struct CatchUp {
    quorum: Arc<Quorum>,
    metadata: Arc<MetadataCache>,
    /// None on a node that runs no broker.
    broker_id: Option<i32>,
    is_complete: AtomicBool,
}

impl CatchUp {
    pub const fn new(
        quorum: Arc<Quorum>,
        metadata: Arc<MetadataCache>,
        broker_id: Option<i32>,
    ) -> Self {
        Self { quorum, metadata, broker_id, is_complete: AtomicBool::new(false) }
    }

    /// The reason why the node has not caught up yet; none once it has.
    pub(super) fn lag_reason(&self) -> Option<String> {
        if self.is_complete.load(Ordering::Relaxed) {
            return None;
        }
        let reason = self.current_lag_reason();
        self.is_complete.fetch_or(reason.is_none(), Ordering::Relaxed);
        reason
    }

    fn current_lag_reason(&self) -> Option<String> {
        if !self.quorum.is_caught_up() {
            return Some("the metadata log has not caught up with an active controller".to_owned());
        }
        let broker_id = self.broker_id?;
        let published = self.metadata.current();
        let mut lagging = published.image.partitions_catching_up(broker_id);
        let (topic, index) = lagging.next()?;
        Some(match lagging.count() {
            0 => format!("the broker is not in the ISR of {topic}-{index}"),
            count => format!("the broker is not in the ISR of {topic}-{index} and {count} more"),
        })
    }
}
