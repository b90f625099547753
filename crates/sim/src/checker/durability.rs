//! Invariants, by the end of a life of the node:
//! - Clean stop, killed process: all records that were acknowledged or read are there.
//! - Power loss: all records are there up to the end of the contiguous synced part, which is read
//!   from the durable part of the disk; of the rest a prefix. The recovery points on the disk
//!   promise no more than that.
//! - Power loss, topics with `flush.messages=1`: all acknowledged records are there.
//! - Power loss, no flush key: all records are there that were read, or acknowledged with
//!   `acks=all`.
//! - In a cluster, all records that were acknowledged or read are there, also after all nodes have
//!   lost power at once, which only happens where every topic has `flush.messages=1`.
//! - Topics without retention begin at offset 0.

use super::density::SeenRecord;
use super::{Checker, End, Known, PartitionId};
use crate::files::logs::ScannedLog;
use protocol::Uuid;
use std::collections::BTreeMap;
use storage::checkpoint::OffsetCheckpoint;

const NAME: &str = "durability";
/// The number of newest values in reports.
const VALUES_SHOWN: usize = 12;

/// The disk at the end of a life.
#[derive(Debug)]
pub(crate) struct DiskAtEnd {
    pub(crate) end: End,
    /// The synced part of the logs, by their directory.
    pub(crate) durable: BTreeMap<String, ScannedLog>,
    pub(crate) recovery_points: Option<OffsetCheckpoint>,
}

impl DiskAtEnd {
    /// The end of a partition's synced part.
    fn durable_end(&self, name: &str, topic_id: Uuid) -> i64 {
        let log = self.durable.get(name);
        let log = log.filter(|log| log.topic_id == Some(topic_id));
        log.map_or(0, ScannedLog::end)
    }
}

impl Checker {
    /// All nodes of a cluster lose power; the next audit must find every acknowledged record.
    pub(crate) fn power_outage_begins(&mut self) {
        let known = self.partitions.values().flat_map(|partition| partition.known.values());
        self.counters.kept_flushed += known.filter(|known| known.acked).count() as u64;
        self.counters.power_outages += 1;
    }

    /// Checks the recovery points before the power is cut.
    pub(crate) fn check_recovery_points(&mut self, disk: &DiskAtEnd) {
        let Some(checkpoint) = &disk.recovery_points else {
            return;
        };
        for (topic_partition, offset) in &checkpoint.offsets {
            let name = topic_partition.to_string();
            let Some(durable_end) = disk.durable.get(&name).map(ScannedLog::end) else {
                continue;
            };
            if offset.0 > durable_end {
                let message = format!(
                    "the recovery point {} is above {durable_end}, the end of \
                                       what is durable",
                    offset.0
                );
                self.violate(NAME, &name, &message);
            }
        }
    }

    /// Checks the logs on the disk after the next start.
    pub(crate) fn check_logs(&mut self, disk: &DiskAtEnd, now: &BTreeMap<String, ScannedLog>) {
        for (name, durable) in &disk.durable {
            let is_same = |log: &&ScannedLog| log.topic_id == durable.topic_id;
            let (Some(log), end) = (now.get(name).filter(is_same), durable.end()) else {
                // A deleted topic; the invariant of topics checks the others.
                continue;
            };
            if log.end() < end {
                let (was, is) = (durable.extents(), log.extents());
                let message = format!("the log was durable up to {end}, {was}, and holds {is}");
                self.violate(NAME, name, &message);
            }
        }
    }

    /// A partition is about to be read as a whole after the start that followed the end of a life.
    pub(crate) fn audit_begins(&mut self, id: PartitionId, disk: Option<&DiskAtEnd>) {
        let is_flushed = self.topics.is_flushed_at_once(id.0, self.syncs_sole_copy);
        let disk = disk.filter(|disk| disk.end == End::PowerLoss && !is_flushed);
        let unsynced_from = disk.map(|disk| disk.durable_end(&self.name_of(id), id.0));
        self.partitions.entry(id).or_default().unsynced_from = unsynced_from;
    }

    /// A partition was read as a whole after the start that followed the end of a life.
    pub(crate) fn audited(
        &mut self,
        id: PartitionId,
        disk: Option<&DiskAtEnd>,
        (log_start, log_end): (i64, i64),
        seen: &[SeenRecord],
    ) {
        let name = self.name_of(id);
        let newest = seen.iter().skip(seen.len().saturating_sub(VALUES_SHOWN));
        let newest: Vec<_> = newest.map(|record| record.content.to_string()).collect();
        let newest = newest.join(" ");
        self.record(&name, &format!("holds {log_start} to {log_end}: ... {newest}"));
        if seen.len() as i64 != log_end - log_start {
            let message =
                format!("{} records are readable of {log_start} to {log_end}", seen.len());
            self.violate("density", &name, &message);
        }
        if log_start > 0 && !self.topics.has_retention(id.0) {
            let message = format!("the log begins at {log_start} and nothing may remove records");
            self.violate(NAME, &name, &message);
        }
        let durable_end = match disk {
            Some(disk) if disk.end == End::PowerLoss => Some(disk.durable_end(&name, id.0)),
            _ => None,
        };
        let partition = self.partitions.entry(id).or_default();
        partition.log_start = log_start.max(partition.log_start);
        partition.unsynced_from = None;
        let lost = partition.known.split_off(&log_end);
        if let Some(durable_end) = durable_end {
            let syncs_sole_copy = self.syncs_sole_copy;
            let flushed = self.topics.is_flushed_at_once(id.0, syncs_sole_copy);
            let is_promised =
                |known: &Known| flushed && known.acked || syncs_sole_copy && known.is_committed;
            let kept = partition.known.values().filter(|known| is_promised(known));
            self.counters.kept_flushed += kept.count() as u64;
            let broken =
                lost.iter().find(|(offset, known)| **offset < durable_end || is_promised(known));
            let message = broken.map(|(offset, known)| {
                let content = known.content;
                format!("{content} at {offset} is gone; it was durable up to {durable_end}")
            });
            self.counters.lost_unsynced += lost.len() as u64;
            self.counters.kept_synced += (durable_end - log_start).max(0) as u64;
            if let Some(message) = message {
                self.violate(NAME, &name, &message);
            }
        } else if let Some((offset, known)) = lost.first_key_value() {
            let message = format!("{} at {offset} is gone; no fault may lose it", known.content);
            self.violate(NAME, &name, &message);
        }
        self.check_once(id, seen);
    }
}
