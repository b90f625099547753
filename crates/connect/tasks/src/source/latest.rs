//! The latest offset of each source partition. A run of records of one partition needs no lookup.

use std::collections::BTreeMap;

use connect_api::Result;
use connect_api::source::SourceOffset;

use crate::offsets::json::identity;

#[derive(Default)]
pub(super) struct LatestOffsets {
    /// Supersedes its entry in `earlier`.
    last: Option<SourceOffset>,
    earlier: BTreeMap<String, SourceOffset>,
}

impl LatestOffsets {
    pub(super) fn advance(&mut self, offset: SourceOffset) -> Result<()> {
        if self.last.as_ref().is_some_and(|last| last.partition != offset.partition) {
            self.merge_last()?;
        }
        self.last = Some(offset);
        Ok(())
    }

    pub(super) fn list(&mut self) -> Result<Vec<SourceOffset>> {
        self.merge_last()?;
        Ok(self.earlier.values().cloned().collect())
    }

    fn merge_last(&mut self) -> Result<()> {
        if let Some(last) = self.last.take() {
            self.earlier.insert(identity(&last.partition)?, last);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use connect_api::source::OffsetMap;

    use super::*;

    #[test]
    fn interleaved_partitions_keep_their_last_offsets() {
        let at = |(file, line): (&str, i64)| SourceOffset {
            partition: OffsetMap::new([("file", file.into())]),
            offset: OffsetMap::new([("line", line.into())]),
        };
        let mut latest = LatestOffsets::default();
        for position in [("a", 1), ("b", 2), ("b", 3), ("a", 4)] {
            latest.advance(at(position)).unwrap();
        }
        assert_eq!(latest.list().unwrap(), [("a", 4), ("b", 3)].map(at));
    }
}
