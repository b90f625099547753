//! The last batch of a log after a restart, if it alone begins the latest leader epoch.
//!
//! No checksum covers its epoch, and no other batch confirms it. If a flipped bit has turned it
//! into an epoch that the leader has, the leader finds no divergence, and the follower keeps
//! records that the leader lacks. The follower therefore fetches this batch again and compares it.
//!
//! Invariant: only another intact batch at the leader refutes it. After any other result, the usual
//! fetch from the log end decides.

use protocol::ids::{LeaderEpoch, Offset};
use protocol::mutant;
use protocol::records::{BatchHeader, BatchView};

use crate::LogView;

/// The header of a batch that the leader has not confirmed.
#[derive(Debug, Clone, Copy)]
pub(crate) struct UnconfirmedBatch {
    pub(super) base_offset: Offset,
    next_offset: Offset,
    epoch: LeaderEpoch,
    crc: u32,
}

impl UnconfirmedBatch {
    /// None if an earlier batch has its epoch.
    pub(crate) fn new(last: &BatchHeader, log: &dyn LogView) -> Option<Self> {
        mutant!(followers_trust_the_epoch_of_their_last_batch { return None });
        let (base_offset, epoch) = (Offset(last.base_offset), last.partition_leader_epoch);
        if epoch <= 0 {
            return None;
        }
        let previous = log.end_offset_of(LeaderEpoch(epoch - 1))?;
        (previous.end_offset == base_offset).then_some(Self {
            base_offset,
            next_offset: Offset(last.next_offset()),
            epoch: LeaderEpoch(epoch),
            crc: last.crc,
        })
    }

    /// Whether the log still ends with this batch.
    pub(super) fn is_last_of(&self, log: &dyn LogView) -> bool {
        log.log_end_offset() == self.next_offset && log.latest_epoch() == Some(self.epoch)
    }

    /// Whether fetched records begin with another intact batch.
    pub(super) fn is_refuted_by(&self, records: &[u8]) -> bool {
        BatchView::parse(records).is_ok_and(|first| {
            let BatchHeader { base_offset, partition_leader_epoch, crc, .. } = *first.header();
            let own = (self.base_offset.0, self.epoch.0, self.crc);
            (base_offset, partition_leader_epoch, crc) != own && first.check_crc().is_ok()
        })
    }
}
