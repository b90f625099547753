//! Finds transactions whose markers Kafka has skipped, or would skip, because a partition has no
//! leader.
//!
//! The commit and abort decisions come from this node's replicas of `__transaction_state`. Open
//! transactions come from the producer snapshots, which are current only after a clean shutdown.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::{self, BufReader, Read};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use config::BrokerConfig;
use coordinator::Record;
use coordinator::transactions::{
    LastDecisions, Transaction, TransactionPartition, TransactionState,
};
use metadata::image::{MetadataImage, PartitionRegistration};
use metadata::topic_names::TRANSACTION_STATE;
use process::failure::message;
use protocol::compression::Decompressor;
use protocol::records::{BatchHeader, Batches, INFLATED_BYTES_MAX};
use storage::checkpoint::CleanShutdown;
use storage::names::{LogFileKind, LogFileName, LogFileStage};
use storage::producer_state::{ProducerEntry, ProducerSnapshot};

use super::report::{Area, Report};
use crate::node_files;

/// The most partitions that one finding names.
const NAMED_MAX: usize = 10;

/// The files of a node, and the metadata that describe them.
struct Replicas<'a> {
    node_id: i32,
    directories: Vec<PathBuf>,
    image: &'a MetadataImage,
}

pub(super) fn check(config: &BrokerConfig, image: &MetadataImage, report: &mut Report) {
    let directories = node_files::directories(config);
    let replicas = Replicas { node_id: config.node.id.0, directories, image };
    let area = &mut report.of("transactions");
    if let Err(error) = replicas.check(area) {
        area.unchecked(message(&error));
    }
}

impl Replicas<'_> {
    fn check(&self, area: &mut Area<'_>) -> Result<()> {
        let Some(topic) = self.image.topics().by_name(TRANSACTION_STATE) else { return Ok(()) };
        let mut decisions = LastDecisions::default();
        for index in topic.partitions.keys() {
            if let Some(directory) = self.directory(TRANSACTION_STATE, *index) {
                replay(&directory, &mut decisions)?;
            }
        }
        let exposed: BTreeSet<_> =
            decisions.partitions().filter(|it| self.is_only_candidate(it)).cloned().collect();
        let is_alone = self.image.cluster().brokers().all(|broker| broker.id == self.node_id);
        let is_running =
            !self.directories.iter().all(|it| it.join(CleanShutdown::FILE_NAME).exists());
        if !exposed.is_empty() && (is_running || !is_alone) {
            area.warning(format_args!(
                "transactions write to partitions that no other broker can lead: {}. Kafka loses \
                 their commit and abort markers while this node stops or is down, so stop those \
                 producers first",
                names(&exposed)
            ));
        }
        let mut snapshots = BTreeMap::new();
        for partition in exposed {
            let directory = self.directory(partition.topic.as_str(), partition.partition);
            let Some(directory) = directory else { continue };
            if !directory.with_file_name(CleanShutdown::FILE_NAME).exists() {
                area.unchecked("lost markers are found after a clean shutdown");
                continue;
            }
            snapshots.insert(partition, last_snapshot(&directory)?);
        }
        for (id, decided) in decisions.succeeded() {
            for partition in &decided.partitions {
                let entry =
                    snapshots.get(partition).and_then(|it| it.producer(decided.producer.id));
                let first = entry.and_then(ProducerEntry::transaction_first_offset);
                let directory = self.directory(partition.topic.as_str(), partition.partition);
                if let Some((first, directory)) = first.zip(directory)
                    && !has_marker(&directory, decided)?
                {
                    area.warning(format_args!(
                        "a transaction of {:?} is {}, but still open in {}-{} from offset {first}, \
                         and the next one has begun. Its records will share the outcome of the \
                         next one; docs/migrate/brokers.md has the repair",
                        id.as_str(),
                        outcome(decided),
                        partition.topic,
                        partition.partition
                    ));
                }
            }
        }
        let open_epoch = |partition: &TransactionPartition, id| {
            snapshots.get(partition)?.producer(id).and_then(ProducerEntry::open_epoch)
        };
        for (id, decided) in decisions.unmarked(&open_epoch) {
            let outcome = outcome(&decided);
            let remedy = match is_alone {
                true => "Klamm writes the missing markers when it starts, and Kafka does not",
                false => {
                    "keep its producer stopped, because its next transaction would decide this \
                     one too; docs/migrate/brokers.md has the repair"
                }
            };
            area.warning(format_args!(
                "the last transaction of {:?} is {outcome}, but still open in {}; {remedy}",
                id.as_str(),
                names(&decided.partitions)
            ));
        }
        Ok(())
    }

    /// Whether the partition has no leader while this node is down.
    fn is_only_candidate(&self, name: &TransactionPartition) -> bool {
        let is_only = |partition: &PartitionRegistration| {
            let mut candidates = partition.isr.iter().chain(&partition.eligible_leader_replicas);
            partition.replicas.contains(&self.node_id) && candidates.all(|id| *id == self.node_id)
        };
        let topic = self.image.topics().by_name(name.topic.as_str());
        topic.and_then(|topic| topic.partitions.get(&name.partition)).is_some_and(|it| is_only(it))
    }

    fn directory(&self, topic: &str, index: i32) -> Option<PathBuf> {
        let mut paths = self.directories.iter().map(|it| it.join(format!("{topic}-{index}")));
        paths.find(|path| path.is_dir())
    }
}

fn outcome(decided: &Transaction) -> &'static str {
    if decided.state == TransactionState::PrepareCommit { "committed" } else { "aborted" }
}

/// Whether a partition has a marker of the producer from the time of its decision or later.
fn has_marker(directory: &Path, decided: &Transaction) -> Result<bool> {
    for path in files(directory, LogFileKind::Records)?.iter().rev() {
        let marked_ms = last_marker_ms(path, decided.producer.id.0);
        if let Some(marked_ms) = marked_ms.with_context(|| format!("read {}", path.display()))? {
            return Ok(marked_ms >= decided.updated_ms);
        }
    }
    Ok(false)
}

/// The timestamp of a producer's last marker in a segment. Reads only the headers of the batches.
fn last_marker_ms(segment: &Path, producer_id: i64) -> io::Result<Option<i64>> {
    let mut file = BufReader::new(fs::File::open(segment)?);
    let (mut bytes, mut found) = ([0; BatchHeader::SIZE], None);
    while file.read_exact(&mut bytes).is_ok()
        && let Ok(header) = BatchHeader::decode(&bytes)
    {
        if header.attributes.is_control() && header.producer_id == producer_id {
            found = Some(header.max_timestamp_ms);
        }
        file.seek_relative((header.size() - BatchHeader::SIZE) as i64)?;
    }
    Ok(found)
}

/// Replays a partition of `__transaction_state`, up to a batch that is being written.
fn replay(directory: &Path, decisions: &mut LastDecisions) -> Result<()> {
    let mut decompressor = Decompressor::new();
    for path in files(directory, LogFileKind::Records)? {
        let mut replay_segment = || -> Result<()> {
            let bytes = fs::read(&path)?;
            for batch in Batches::new(&bytes).map_while(Result::ok) {
                for record in batch.records(&mut decompressor, INFLATED_BYTES_MAX)? {
                    let record = record?;
                    let key = record.key.unwrap_or_default().to_vec();
                    decisions.replay(&Record { key, value: record.value.map(<[u8]>::to_vec) })?;
                }
            }
            Ok(())
        };
        replay_segment().with_context(|| format!("read {}", path.display()))?;
    }
    Ok(())
}

fn last_snapshot(directory: &Path) -> Result<ProducerSnapshot> {
    let Some(path) = files(directory, LogFileKind::ProducerSnapshot)?.pop() else {
        return Ok(ProducerSnapshot::default());
    };
    let reading = || format!("read {}", path.display());
    ProducerSnapshot::decode(&fs::read(&path).with_context(reading)?).with_context(reading)
}

/// The files of one kind in a partition's directory, in the order of their offsets.
fn files(directory: &Path, kind: LogFileKind) -> Result<Vec<PathBuf>> {
    let listing = || format!("list {}", directory.display());
    let mut paths = Vec::new();
    for entry in fs::read_dir(directory).with_context(listing)? {
        let entry = entry.with_context(listing)?;
        let name = entry.file_name().to_str().and_then(LogFileName::parse);
        if name.is_some_and(|name| (name.kind, name.stage) == (kind, LogFileStage::Live)) {
            paths.push(entry.path());
        }
    }
    paths.sort_unstable();
    Ok(paths)
}

fn names(partitions: &BTreeSet<TransactionPartition>) -> String {
    let named =
        partitions.iter().take(NAMED_MAX).map(|it| format!("{}-{}", it.topic, it.partition));
    let named = named.collect::<Vec<_>>().join(", ");
    match partitions.len() {
        ..=NAMED_MAX => named,
        count => format!("{named}, ... ({count} partitions)"),
    }
}
