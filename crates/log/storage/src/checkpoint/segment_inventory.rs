//! `klamm-segment-inventory`: the facts about each log whose loss its other files would not show.
//! Apache Kafka has no such file and ignores it.
//!
//! ```text
//! 0                                          version
//! 6                                          number of entries
//! stopped - - {broker epoch}                 only after a clean shutdown
//! first {topic id} {partition} {offset}      the base offset of the first segment
//! start {topic id} {partition} {offset}      the log start offset, if it is higher
//! epoch {topic id} {partition} {offset}:{epoch}  the start of a recent leader epoch
//! segment {topic id} {partition} {offset}:{base offset}:{size}  see [`ListedSegment`]
//! aborted {topic id} {partition} {base offset}:{count}:{sum}    see [`IndexChecksum`]
//! ```

use std::collections::BTreeMap;

use protocol::Uuid;
use protocol::ids::{LeaderEpoch, Offset};

use super::{CleanShutdown, MalformedFile, WholeFile, lines};

/// The content of a `klamm-segment-inventory`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct SegmentInventory {
    /// The broker epoch of the clean shutdown that wrote the file.
    pub(crate) stopped_epoch: Option<i64>,
    /// By topic id and partition index.
    pub(crate) logs: BTreeMap<(Uuid, i32), ListedSegments>,
}

/// The entries of one log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListedSegments {
    pub(crate) first_base_offset: Offset,
    pub(crate) log_start_offset: Offset,
    /// The latest leader epoch, that of the last batch, and all that begin in unflushed records.
    /// They are complete up to the checkpointed high watermark, whereas only a flush saves
    /// `leader-epoch-checkpoint`.
    pub(crate) epochs: BTreeMap<Offset, LeaderEpoch>,
    /// The sealed segments whose loss the offsets of the other files would not show.
    pub(crate) sealed: Vec<ListedSegment>,
    /// The flushed entries of the transaction indexes, by the base offsets of their segments.
    pub(crate) aborted: BTreeMap<Offset, IndexChecksum>,
}

/// A sealed segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ListedSegment {
    /// One of its offsets, which compaction does not explain if it lies between two segments.
    pub(crate) covered: Offset,
    pub(crate) base_offset: Offset,
    /// None if base offset and size do not identify its file.
    pub(crate) size: Option<u64>,
}

/// The number of entries at the start of an index, and the wrapping sum of their CRC-32Cs.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct IndexChecksum {
    pub(crate) count: usize,
    sum: u32,
}

impl IndexChecksum {
    pub(crate) fn add(&mut self, entry: &[u8]) {
        self.count += 1;
        self.sum = self.sum.wrapping_add(crc_fast::crc32_iscsi(entry));
    }
}

impl SegmentInventory {
    pub(crate) const FILE_NAME: &str = "klamm-segment-inventory";

    /// Whether the file is from the same run as the shutdown marker. Otherwise one of them is from
    /// a backup, or the last run did not maintain the file.
    pub(crate) fn belongs_to(&self, marker: Option<CleanShutdown>) -> bool {
        self.stopped_epoch == marker.and_then(|marker| marker.broker_epoch)
    }

    fn add(&mut self, [kind, topic_id, partition, number]: [&str; 4]) -> Option<()> {
        if kind == "stopped" {
            self.stopped_epoch = Some(number.parse().ok()?);
            return Some(());
        }
        let id = (topic_id.parse().ok()?, partition.parse().ok()?);
        let mut numbers = number.split(':');
        let offset = Offset(numbers.next()?.parse().ok().filter(|offset| *offset >= 0)?);
        match kind {
            "first" => {
                let (first_base_offset, log_start_offset) = (offset, offset);
                let (epochs, sealed, aborted) = Default::default();
                let log =
                    ListedSegments { first_base_offset, log_start_offset, epochs, sealed, aborted };
                self.logs.insert(id, log);
            }
            "start" => self.logs.get_mut(&id)?.log_start_offset = offset,
            "epoch" => {
                let epoch = LeaderEpoch(numbers.next()?.parse().ok()?);
                self.logs.get_mut(&id)?.epochs.insert(offset, epoch);
            }
            "segment" => {
                let base_offset =
                    numbers.next().map_or(Ok(offset.0), str::parse).ok().map(Offset)?;
                let size = numbers.next().map(str::parse).transpose().ok()?;
                let segment = ListedSegment { covered: offset, base_offset, size };
                self.logs.get_mut(&id)?.sealed.push(segment);
            }
            "aborted" => {
                let (count, sum) = (numbers.next()?.parse().ok()?, numbers.next()?.parse().ok()?);
                self.logs.get_mut(&id)?.aborted.insert(offset, IndexChecksum { count, sum });
            }
            _ => return None,
        }
        Some(())
    }
}

impl WholeFile for SegmentInventory {
    const SIZE_MAX: usize = 256 << 20;

    fn decode(bytes: &[u8]) -> Result<Self, MalformedFile> {
        let mut inventory = Self::default();
        lines::decode(bytes, |fields| inventory.add(fields))?;
        Ok(inventory)
    }

    fn encode(&self) -> Vec<u8> {
        let mut entries = Vec::from_iter(self.stopped_epoch.map(|it| format!("stopped - - {it}")));
        for ((topic_id, partition), log) in &self.logs {
            let entry =
                |kind: &str, offset: &Offset| format!("{kind} {topic_id} {partition} {offset}");
            entries.push(entry("first", &log.first_base_offset));
            if log.log_start_offset != log.first_base_offset {
                entries.push(entry("start", &log.log_start_offset));
            }
            for (start, epoch) in &log.epochs {
                entries.push(format!("{}:{epoch}", entry("epoch", start)));
            }
            for ListedSegment { covered, base_offset, size } in &log.sealed {
                let size = size.map(|size| format!(":{size}")).unwrap_or_default();
                entries.push(format!("{}:{base_offset}{size}", entry("segment", covered)));
            }
            for (offset, IndexChecksum { count, sum }) in &log.aborted {
                entries.push(format!("{}:{count}:{sum}", entry("aborted", offset)));
            }
        }
        lines::encode(entries.into_iter())
    }
}
