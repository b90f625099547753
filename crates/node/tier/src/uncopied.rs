//! Decides about records that have left a replica's disk before their upload, for example because
//! an operator has deleted segment files during an outage of the store.
//!
//! Invariant: while another replica may have them, no later segment is uploaded. A follower would
//! otherwise start over after that segment, and drop its copy.

use std::ops::Range;

use protocol::ErrorCode;
use protocol::ids::{BrokerId, Offset};

use crate::{Lineage, RemotePartition};

/// Whether a fetch from another replica has returned records, or its error.
pub type Probe = Result<bool, ErrorCode>;

/// Another replica, and its responses for the first and the last of the lost offsets.
#[derive(Debug, Clone, Copy)]
pub struct OtherReplica {
    pub broker: BrokerId,
    pub is_in_sync: bool,
    pub first: Probe,
    pub last: Probe,
    /// Whether a later fetch at the high watermark has succeeded.
    pub is_serving: bool,
}

/// The replica on which the upload of the lost records depends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Holder {
    /// It has some of them, and the controller would elect it next.
    Successor(BrokerId),
    /// It has some of them, but an operator has to elect it.
    Electable(BrokerId),
    /// It may have some of them, but cannot lead yet.
    Awaited(BrokerId),
}

impl RemotePartition {
    /// The offsets between the end of remote storage and the first local record, if there are any.
    /// `not_local` reaches from the log start offset to the local log start offset.
    pub fn uncopied_gap(
        &self,
        lineage: &Lineage,
        not_local: Range<Offset>,
    ) -> Option<Range<Offset>> {
        let Range { start: log_start, end } = not_local;
        let chain = |offset| self.chain(lineage, offset);
        if end <= log_start || chain(end.plus(-1)).next().is_some() {
            return None;
        }
        let start = chain(log_start).last().map_or(log_start, |link| link.offsets.end);
        Some(start..end)
    }
}

impl Holder {
    /// None if all replicas lack the records. They are in the order of the assignment.
    pub fn among(others: &[OtherReplica]) -> Option<Self> {
        let mut isr = others.iter().filter(|it| it.is_in_sync).enumerate();
        match isr.find(|(_, it)| it.last == Ok(true)) {
            Some((0, it)) => Some(Self::Successor(it.broker)),
            // After an abdication, two replicas without the records would elect each other.
            Some((_, it)) => Some(Self::Electable(it.broker)),
            None => others.iter().find(|it| !it.lacks_all()).map(|it| Self::Awaited(it.broker)),
        }
    }
}

impl OtherReplica {
    fn lacks_all(&self) -> bool {
        [self.first, self.last].iter().all(|probe| match *probe {
            Err(ErrorCode::OFFSET_OUT_OF_RANGE) => true,
            // It has the same gap, unless its log directory is offline.
            Err(ErrorCode::KAFKA_STORAGE_ERROR) => self.is_serving,
            _ => false,
        })
    }
}
