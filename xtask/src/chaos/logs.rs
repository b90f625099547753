//! Logs on the disks of the brokers, after all have stopped.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};
use serde_json::Value;

use super::checker::Violation;
use super::event::{Copied, Position, Record};
use super::nodes::Nodes;
use crate::workspace;

pub(super) const METADATA_TOPIC: &str = "__cluster_metadata";
pub(super) const OFFSETS_TOPIC: &str = "__consumer_offsets";

/// Segments of each replica in order, by partition (`a-0`) and broker.
pub(super) struct Logs(BTreeMap<String, BTreeMap<u16, Vec<PathBuf>>>);

impl Logs {
    /// The logs of these topics.
    ///
    /// # Errors
    /// When a directory cannot be read.
    pub(super) fn find(nodes: &impl Nodes, topics: &[&str]) -> Result<Self> {
        let mut logs: BTreeMap<String, BTreeMap<u16, Vec<PathBuf>>> = BTreeMap::new();
        for broker in nodes.brokers() {
            for directory in nodes.log_directories(broker) {
                for partition in entries(&directory)? {
                    let name = partition.file_name().unwrap_or_default().to_string_lossy();
                    let parts = name.rsplit_once('-');
                    let is_index = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
                    let is_wanted =
                        |(topic, index): &(&str, &str)| topics.contains(topic) && is_index(index);
                    if parts.as_ref().is_some_and(is_wanted) {
                        let segments = files(&partition, "log")?;
                        logs.entry(name.into_owned()).or_default().insert(broker, segments);
                    }
                }
            }
        }
        Ok(Self(logs))
    }

    /// Replicas that are missing, or differ from that of the first broker in any byte. Those of
    /// `tiered_topics` have different local starts, so only their common ends are compared.
    ///
    /// # Errors
    /// When a file cannot be read.
    pub(super) fn differences(
        &self,
        replicas: usize,
        tiered_topics: &[&str],
    ) -> Result<Vec<Violation>> {
        let promise = "all replicas have the same bytes";
        let mut found = Vec::new();
        for (partition, brokers) in &self.0 {
            if brokers.len() != replicas {
                let case = format!("{partition} is on brokers {:?} only", brokers.keys());
                found.push(Violation::new(promise, case));
            }
            let mut replicas = brokers.iter();
            let Some((first, segments)) = replicas.next() else { continue };
            let expected = content(segments)?;
            let is_tiered =
                partition.rsplit_once('-').is_some_and(|(topic, _)| tiered_topics.contains(&topic));
            for (broker, segments) in replicas {
                let actual = content(segments)?;
                let shared = expected.len().min(actual.len());
                let start = |bytes: &[u8]| if is_tiered { bytes.len() - shared } else { 0 };
                let skipped = start(&expected);
                if let Some(at) = first_difference(&expected[skipped..], &actual[start(&actual)..])
                {
                    let at = skipped + at;
                    let case = format!("{partition} on {first} and {broker}, from byte {at} on");
                    found.push(Violation::new(promise, case));
                }
            }
        }
        Ok(found)
    }

    /// The records of a topic, as the first broker has them that has a replica.
    ///
    /// # Errors
    /// When `klamm dump-log` fails.
    pub(super) fn records(
        &self,
        program: &Path,
        topic: &str,
    ) -> Result<BTreeMap<Position, Record>> {
        self.each_record(program, topic, record)
    }

    /// The records of a topic that transactions have written, also those of aborted ones.
    ///
    /// # Errors
    /// When `klamm dump-log` fails.
    pub(super) fn copies(&self, program: &Path, topic: &str) -> Result<BTreeMap<Position, Copied>> {
        self.each_record(program, topic, copied)
    }

    /// Reads each record from its key and its value.
    fn each_record<T>(
        &self,
        program: &Path,
        topic: &str,
        read: impl Fn(&str, &str) -> Option<T>,
    ) -> Result<BTreeMap<Position, T>> {
        let mut records = BTreeMap::new();
        for (partition, lines) in self.dumped(program, topic, "--print-data-log")? {
            for (offset, key, value) in lines.lines().filter_map(dumped_record) {
                let record = read(key, value);
                let record = record.with_context(|| {
                    format!("read {topic}-{partition} at {offset}: key {key}, value {value}")
                })?;
                records.insert(Position { partition, offset }, record);
            }
        }
        Ok(records)
    }

    /// The offsets that each group has committed in `topic`, in the order of the log.
    ///
    /// # Errors
    /// When `klamm dump-log` fails.
    pub(super) fn commits(
        &self,
        program: &Path,
        topic: &str,
    ) -> Result<BTreeMap<String, Vec<Position>>> {
        let mut commits: BTreeMap<String, Vec<Position>> = BTreeMap::new();
        for (_, lines) in self.dumped(program, OFFSETS_TOPIC, "--offsets-decoder")? {
            for (group, position) in lines.lines().filter_map(|line| dumped_commit(line, topic)) {
                commits.entry(group).or_default().push(position);
            }
        }
        Ok(commits)
    }

    /// The decoded records of the first broker's metadata log.
    ///
    /// # Errors
    /// When `klamm dump-log` fails.
    pub(super) fn metadata(&self, program: &Path) -> Result<String> {
        let mut dumped = self.dumped(program, METADATA_TOPIC, "--cluster-metadata-decoder")?;
        Ok(dumped.pop().context("find the metadata log")?.1)
    }

    /// The output of `klamm dump-log` for each partition of a topic.
    fn dumped(&self, program: &Path, topic: &str, decoder: &str) -> Result<Vec<(u32, String)>> {
        let mut dumped = Vec::new();
        for (name, brokers) in &self.0 {
            // The name of another topic may begin with this one.
            let index = name.strip_prefix(topic).and_then(|rest| rest.strip_prefix('-'));
            let Some(partition) = index.and_then(|index| index.parse().ok()) else { continue };
            let segments = brokers.values().next().into_iter().flatten();
            let files: Vec<_> = segments.map(|file| file.to_string_lossy()).collect();
            let mut dump = Command::new(program);
            dump.args(["dump-log", decoder, "--files", &files.join(",")]);
            let output = workspace::output(&mut dump)?;
            dumped.push((partition, String::from_utf8_lossy(&output).into_owned()));
        }
        Ok(dumped)
    }
}

pub(super) fn copied(key: &str, value: &str) -> Option<Copied> {
    let (sequence, transaction) = value.split_once(' ')?;
    Some(Copied { record: record(key, sequence)?, transaction: transaction.to_owned() })
}

pub(super) fn record(key: &str, value: &str) -> Option<Record> {
    Some(Record { key: key.to_owned(), sequence: value.parse().ok()? })
}

/// Reads `| offset: 7 CreateTime: … key: a-0-2 payload: 3`; none for other lines.
fn dumped_record(line: &str) -> Option<(u64, &str, &str)> {
    let (offset, rest) = line.strip_prefix("| offset: ")?.split_once(' ')?;
    let (key, value) = rest.rsplit_once(" key: ")?.1.split_once(" payload: ")?;
    Some((offset.parse().ok()?, key, value))
}

/// Reads `| offset: 7 … key: {…"group":"a","topic":"b","partition":5}} payload: {…"offset":3…}`.
fn dumped_commit(line: &str, topic: &str) -> Option<(String, Position)> {
    let (key, value) = line.split_once(" key: ")?.1.split_once(" payload: ")?;
    let (key, value): (Value, Value) =
        (serde_json::from_str(key).ok()?, serde_json::from_str(value).ok()?);
    let key = &key["data"];
    let partition = key["partition"].as_u64()?.try_into().ok()?;
    let offset = value["data"]["offset"].as_u64()?;
    let is_wanted = key["topic"] == topic;
    is_wanted.then_some((key["group"].as_str()?.to_owned(), Position { partition, offset }))
}

pub(super) fn first_difference(one: &[u8], other: &[u8]) -> Option<usize> {
    // Comparing slices is fast even without optimization.
    let shared = one.len().min(other.len());
    if one[..shared] == other[..shared] {
        return (one.len() != other.len()).then_some(shared);
    }
    one.iter().zip(other).position(|(one, other)| one != other)
}

pub(super) fn content(segments: &[PathBuf]) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    for segment in segments {
        let read = fs::read(segment);
        bytes.extend(read.with_context(|| format!("read {}", segment.display()))?);
    }
    Ok(bytes)
}

/// The files of a partition directory with this extension, in the order of their offsets.
pub(super) fn files(partition: &Path, extension: &str) -> Result<Vec<PathBuf>> {
    let mut files = entries(partition)?;
    files.retain(|file| file.extension().is_some_and(|it| it == extension));
    Ok(files)
}

/// The paths in a directory in the order of their names.
fn entries(directory: &Path) -> Result<Vec<PathBuf>> {
    let entries = fs::read_dir(directory);
    let entries = entries.with_context(|| format!("read {}", directory.display()))?;
    let mut paths =
        entries.map(|entry| Ok(entry?.path())).collect::<Result<Vec<_>, std::io::Error>>()?;
    paths.sort();
    Ok(paths)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_is_read_from_the_lines_of_dump_log() {
        let line = "| offset: 7 CreateTime: 1797814408950 keySize: 5 valueSize: 1 sequence: 0 \
                    headerKeys: [] key: a-0-2 payload: 3 a-1";
        assert_eq!(dumped_record(line), Some((7, "a-0-2", "3 a-1")));
        assert_eq!(dumped_record("baseOffset: 0 lastOffset: 1 count: 2"), None);
    }

    #[test]
    fn committed_offsets_are_read_from_the_lines_of_dump_log() {
        let key = r#"{"type":"1","data":{"group":"a","topic":"chaos","partition":5}}"#;
        let value = r#"{"version":"4","data":{"offset":12,"leaderEpoch":-1,"metadata":""}}"#;
        let line = &format!("| offset: 8 CreateTime: 1 headerKeys: [] key: {key} payload: {value}");
        let position = Position { partition: 5, offset: 12 };
        assert_eq!(dumped_commit(line, "chaos"), Some(("a".to_owned(), position)));
        assert_eq!(dumped_commit(line, "other"), None);
        let line = r#"| offset: 8 key: {"type":"2","data":{"group":"a"}} payload: {"version":"3"}"#;
        assert_eq!(dumped_commit(line, "chaos"), None);
    }

    #[test]
    fn the_first_byte_that_differs_is_found() {
        assert_eq!(first_difference(b"abc", b"abc"), None);
        assert_eq!(first_difference(b"abc", b"axc"), Some(1));
        assert_eq!(first_difference(b"abc", b"ab"), Some(2));
    }
}
