//! The log that an object was written from. After a topic was recreated or truncated, other records
//! have the same offsets, and their object would have the same name.
//!
//! The metadata `klamm-topic-id` has the topic's id, and `klamm-epochs` has
//! `FIRST_EPOCH:LAST_OFFSET:LAST_EPOCH`, with the leader epochs of the object's first record and of
//! its chunk's last record. A multipart upload may start before the end of the chunk is known. Its
//! metadata then ends with `+`: more records of any epoch may follow.

use std::cmp::Ordering;

use connect_api::Uuid;

#[derive(Clone, Copy)]
pub(crate) struct Lineage {
    pub(crate) topic_id: Option<Uuid>,
    pub(crate) epochs: Option<Epochs>,
}

#[derive(Clone, Copy)]
pub(crate) struct Epochs {
    first: i32,
    last_offset: i64,
    last: i32,
    /// Whether the object may have later records, of unknown epochs.
    is_open: bool,
}

impl Lineage {
    pub(super) fn add_record(&mut self, offset: i64, leader_epoch: Option<i32>) {
        let Some(last) = leader_epoch else { return };
        let first = self.epochs.map_or(last, |epochs| epochs.first);
        self.epochs = Some(Epochs { first, last_offset: offset, last, is_open: true });
    }

    /// Takes the offset and the leader epoch of the chunk's last record.
    pub(super) fn close(&mut self, (last_offset, last): (i64, i32)) {
        self.epochs = self.epochs.map(|it| Epochs { last_offset, last, is_open: false, ..it });
    }

    /// Whether an existing object with the same first offset may reach the end of this closed one.
    pub(crate) fn may_end_within(self, existing: Epochs) -> bool {
        existing.is_open || self.epochs.is_none_or(|own| own.last_offset <= existing.last_offset)
    }

    /// Whether an existing object with the same first offset may have records that are not in the
    /// log of this closed one. Epochs ascend within a log.
    pub(crate) fn may_lack_records_of(self, existing: Epochs) -> bool {
        let Some(own) = self.epochs else { return false };
        own.first != existing.first
            || match own.last.cmp(&existing.last) {
                Ordering::Less => existing.last_offset <= own.last_offset,
                Ordering::Equal => false,
                Ordering::Greater => existing.is_open || own.last_offset <= existing.last_offset,
            }
    }
}

impl Epochs {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (first, rest) = text.trim_end_matches('+').split_once(':')?;
        let (last_offset, last) = rest.split_once(':')?;
        Some(Self {
            first: first.parse().ok()?,
            last_offset: last_offset.parse().ok()?,
            last: last.parse().ok()?,
            is_open: text.ends_with('+'),
        })
    }
}

impl std::fmt::Display for Epochs {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let suffix = if self.is_open { "+" } else { "" };
        write!(formatter, "{}:{}:{}{suffix}", self.first, self.last_offset, self.last)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_other_or_unknown_epochs_suggest_lost_records() {
        for (text, own, may_be_lost) in [
            ("0:9:1", "0:9:1", false),
            ("0:9:1", "1:9:1", true),
            ("0:9:1", "0:9:2", true),
            ("0:9:1", "0:9:0", true),
            ("0:5:0", "0:9:1", false),
            ("0:5:0+", "0:9:1", true),
            ("0:5:1+", "0:9:1", false),
            // Compaction has removed the last records.
            ("0:5:1+", "0:3:0", false),
        ] {
            let existing = Epochs::parse(text).unwrap();
            assert_eq!(existing.to_string(), text);
            let lineage = Lineage { topic_id: None, epochs: Epochs::parse(own) };
            assert_eq!(lineage.may_lack_records_of(existing), may_be_lost, "{own} over {text}");
        }
    }
}
