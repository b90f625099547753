//! Faults in the files of a partition.

use protocol::ids::{LeaderEpoch, Offset, ProducerId};

use crate::checkpoint::MalformedFile;
use crate::producer_state::CorruptSnapshot;
use crate::segment::{BatchFault, IndexFault};
use crate::transaction_index::CorruptTransactionIndex;

/// A fault, and the file it is in.
#[derive(Debug, Clone)]
pub struct Finding {
    /// The file, by its name in the directory of the partition.
    pub file: String,
    /// The fault.
    pub fault: Fault,
}

/// A fault in a file of a partition.
#[derive(Debug, Clone, thiserror::Error)]
pub enum Fault {
    /// A batch is not sound.
    #[error("position {position}: {source}; damaged {}", offsets(*first, *last))]
    Batch {
        /// Where it begins, in bytes.
        position: u64,
        /// The offset of its first record.
        first: Offset,
        /// The last offset before the next sound batch; none if the segment has no other.
        last: Option<Offset>,
        /// The fault.
        source: BatchFault,
    },
    /// A segment does not go on where the one before it ends.
    #[error("the segment before it ends with offset {expected} next")]
    Gap {
        /// The offset that was to come.
        expected: Offset,
    },
    /// The log ends before what was once on the disk.
    #[error("the log ends with offset {end} next, but all before {known} was written")]
    End {
        /// The offset after the last record.
        end: Offset,
        /// The end according to the checkpoints of the log directory.
        known: Offset,
    },
    /// An index does not fit the batches.
    #[error(transparent)]
    Index(#[from] IndexFault),
    /// The index of aborted transactions is not one.
    #[error(transparent)]
    TransactionIndex(#[from] CorruptTransactionIndex),
    /// A transaction was aborted, and readers of committed records would not know.
    #[error(
        "the transaction of producer {producer_id} that offset {last_offset} aborts is missing"
    )]
    AbortMissing {
        /// The producer of the transaction.
        producer_id: ProducerId,
        /// The offset of the marker.
        last_offset: Offset,
    },
    /// The index tells of a transaction that was not aborted there.
    #[error("offset {last_offset} does not abort the transaction that the index lists")]
    AbortUnknown {
        /// The offset at which a marker should be.
        last_offset: Offset,
    },
    /// A small text file is not one.
    #[error(transparent)]
    Malformed(#[from] MalformedFile),
    /// The history of leader epochs says otherwise than the batches.
    #[error("offset {offset} is of leader epoch {found}, not {}", told(*expected))]
    Epoch {
        /// The first such offset.
        offset: Offset,
        /// The epoch in the batch.
        found: LeaderEpoch,
        /// The epoch by the history, if it has one.
        expected: Option<LeaderEpoch>,
    },
    /// A producer snapshot is not one.
    #[error(transparent)]
    Snapshot(#[from] CorruptSnapshot),
    /// A producer snapshot says otherwise than the batches before it.
    #[error("the state of producer {producer_id} does not match its last batch")]
    Producer {
        /// The producer.
        producer_id: ProducerId,
    },
}

impl Fault {
    /// Whether records are lost or damaged. Everything else can be made again from them.
    pub const fn is_in_records(&self) -> bool {
        matches!(self, Self::Batch { .. } | Self::Gap { .. } | Self::End { .. })
    }
}

fn offsets(first: Offset, last: Option<Offset>) -> String {
    match last {
        Some(last) => format!("offsets: {first} to {last}"),
        None => format!("offsets: from {first} on"),
    }
}

fn told(epoch: Option<LeaderEpoch>) -> String {
    epoch.map_or_else(|| "none".to_owned(), |epoch| epoch.to_string())
}
