//! Flips bits and breaks sectors in every partition of an idle cluster, and waits for the repairs.
//!
//! Invariant: no batch is damaged on all replicas.

use super::layout::{BROKERS, DATA};
use super::{Cluster, recovery};
use crate::files;
use crate::files::logs::{self, ScannedLog};
use crate::random::happens;
use context::random::Random;
use protocol::topic::METADATA_TOPIC;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The start of a batch, which its checksum does not cover: offset, length, epoch and magic.
const UNCHECKED_BYTES: usize = 17;

/// A batch before its damage.
struct Original {
    broker: i32,
    partition: String,
    offset: i64,
    bytes: Vec<u8>,
    path: PathBuf,
    position: u64,
}

impl Cluster {
    /// # Errors
    /// When a batch is not restored in time.
    pub(super) async fn decay(&mut self, random: &Random) -> Result<(), String> {
        let mut originals = Vec::new();
        let logs = BROKERS.map(|id| self.scan_logs(id));
        for partition in logs[0].keys().filter(|name| !name.starts_with(METADATA_TOPIC)) {
            // A sector holds many batches, so one replica stays intact in that case.
            let spared = happens(random, 30).then(|| BROKERS[random.below(BROKERS.len())]);
            let mut offsets = BTreeSet::new();
            for (id, logs) in BROKERS.into_iter().zip(&logs) {
                let batch = Original::choose(id, partition, &logs[partition], random);
                if let Some(batch) =
                    batch.filter(|it| spared != Some(id) && offsets.insert(it.offset))
                {
                    self.damage(&batch, spared.is_some(), random);
                    originals.push(batch);
                }
            }
        }
        // The damage is then found by the startup, or by a coordinator that takes over.
        let restarted = BROKERS[random.below(BROKERS.len())];
        if happens(random, 50) {
            self.machines.stop(restarted);
            self.machines.start(restarted);
        }
        recovery::until(async || {
            self.machines.tend().await;
            while let Some(batch) = originals.last() {
                let Original { broker, partition, offset, .. } = batch;
                if !batch.is_restored(self) {
                    return Err(format!("{broker} does not repair {partition} at {offset}"));
                }
                originals.pop();
            }
            Ok(())
        })
        .await
    }

    fn damage(&self, batch: &Original, is_sector: bool, random: &Random) {
        let Original { broker, partition, offset, path, .. } = batch;
        let disk = self.machines.disk(*broker);
        let size = if happens(random, 40) { UNCHECKED_BYTES } else { batch.bytes.len() };
        let (byte, bit) = (random.below(size) as u64, random.below(8) as u32);
        let (damaged, damage) = if is_sector {
            self.parts.checker.lock().counters.bad_sectors += 1;
            (disk.break_sector(path, batch.position + byte), "the sector".to_owned())
        } else {
            self.parts.checker.lock().counters.flipped_bits += 1;
            (disk.flip_bit(path, batch.position + byte, bit), format!("bit {bit}"))
        };
        damaged.expect("the batch was just read");
        let event = format!("{broker} loses {damage} of byte {byte} of {partition} at {offset}");
        self.parts.record("faults", &event);
    }
}

impl Original {
    fn choose(broker: i32, partition: &str, log: &ScannedLog, random: &Random) -> Option<Self> {
        let places = log.segments.iter().flat_map(|segment| {
            segment.batches.iter().map(|(position, _)| (segment.base_offset, *position))
        });
        let batches: Vec<_> = places.zip(log.batches()).collect();
        let ((segment, position), batch) = batches.get(random.below(batches.len().max(1)))?;
        Some(Self {
            broker,
            partition: partition.to_owned(),
            offset: batch.header().base_offset,
            bytes: batch.bytes().to_vec(),
            path: Path::new(DATA).join(partition).join(format!("{segment:020}.log")),
            position: (*position).into(),
        })
    }

    /// Whether the broker has the batch again, or retention has removed it.
    fn is_restored(&self, cluster: &Cluster) -> bool {
        let is_wanted = |path: &Path| logs::is_wanted(path) && path.parent() == self.path.parent();
        let logs = logs::scan(&files::current(cluster.machines.disk(self.broker), is_wanted));
        logs.values().any(|log| {
            log.start() > self.offset || log.batches().any(|batch| batch.bytes() == self.bytes)
        })
    }
}
