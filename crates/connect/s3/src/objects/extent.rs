//! The records of a chunk, as committed to the consumer group before its objects are published.
//!
//! The committed offset is the first offset, and its metadata is `klamm.s3:LAST_OFFSET:START_MS`.
//! It may end with `:EPOCH`, the leader epoch of the last record, or with `:taken`.

use connect_api::OffsetAndMetadata;

const PREFIX: &str = "klamm.s3:";
const TAKEN: &str = "taken";

/// All that a successor needs to write the same objects.
#[derive(Clone, Copy)]
pub(super) struct Extent {
    pub(super) first_offset: i64,
    pub(super) last_offset: i64,
    /// The time of the clock at the first record, which can decide the directory.
    pub(super) start_ms: i64,
    pub(super) last_epoch: Option<i32>,
    /// Whether a task has found other records under one of the chunk's names, or has failed before
    /// any upload. Without this mark, a successor that may not read the bucket would take an
    /// existing object for the task's upload.
    pub(super) is_taken: bool,
}

impl Extent {
    pub(super) const fn new(first_offset: i64, start_ms: i64) -> Self {
        Self {
            first_offset,
            last_offset: first_offset,
            start_ms,
            last_epoch: None,
            is_taken: false,
        }
    }

    /// `None` for any other commit.
    pub(super) fn of_commit(commit: &OffsetAndMetadata) -> Option<Self> {
        let (last_offset, rest) = commit.metadata.strip_prefix(PREFIX)?.split_once(':')?;
        let (start_ms, end) = rest.split_once(':').unwrap_or((rest, ""));
        Some(Self {
            first_offset: commit.offset,
            last_offset: last_offset.parse().ok()?,
            start_ms: start_ms.parse().ok()?,
            last_epoch: end.parse().ok(),
            is_taken: end == TAKEN,
        })
    }

    pub(super) fn to_commit(self) -> OffsetAndMetadata {
        let end = match self.last_epoch {
            _ if self.is_taken => format!(":{TAKEN}"),
            Some(epoch) => format!(":{epoch}"),
            None => String::new(),
        };
        let metadata = format!("{PREFIX}{}:{}{end}", self.last_offset, self.start_ms);
        OffsetAndMetadata { metadata, ..self.first_offset.into() }
    }

    pub(super) fn contains(self, offset: i64) -> bool {
        (self.first_offset..=self.last_offset).contains(&offset)
    }

    /// Whether the objects of the task that committed this extent have all records of a chunk that
    /// ends with this offset and leader epoch. Compaction removes records, but only a truncation
    /// changes the epoch of an offset.
    pub(super) fn covers(self, last_record: Option<(i64, i32)>) -> bool {
        let is_replaced = last_record.zip(self.last_epoch).is_some_and(|((offset, own), epoch)| {
            own > epoch || own < epoch && offset == self.last_offset
        });
        !self.is_taken && !is_replaced
    }
}
