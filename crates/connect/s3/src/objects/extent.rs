//! The records of a chunk, as committed to the consumer group before its objects are published.
//!
//! The committed offset is the first offset, and its metadata is `klamm.s3:LAST_OFFSET:START_MS`.

use connect_api::OffsetAndMetadata;

const PREFIX: &str = "klamm.s3:";

/// All that a successor needs to write the same objects.
#[derive(Clone, Copy)]
pub(super) struct Extent {
    pub(super) first_offset: i64,
    pub(super) last_offset: i64,
    /// The time of the clock at the first record, which can decide the directory.
    pub(super) start_ms: i64,
}

impl Extent {
    /// `None` for any other commit.
    pub(super) fn of_commit(commit: &OffsetAndMetadata) -> Option<Self> {
        let (last_offset, start_ms) = commit.metadata.strip_prefix(PREFIX)?.split_once(':')?;
        Some(Self {
            first_offset: commit.offset,
            last_offset: last_offset.parse().ok()?,
            start_ms: start_ms.parse().ok()?,
        })
    }

    pub(super) fn to_commit(self) -> OffsetAndMetadata {
        let metadata = format!("{PREFIX}{}:{}", self.last_offset, self.start_ms);
        OffsetAndMetadata { metadata, ..self.first_offset.into() }
    }

    pub(super) fn contains(self, offset: i64) -> bool {
        (self.first_offset..=self.last_offset).contains(&offset)
    }
}
