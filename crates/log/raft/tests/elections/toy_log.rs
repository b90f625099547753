//! A log in memory with its snapshots. A crash takes from it what was not flushed.

use protocol::ids::{LeaderEpoch, Offset};
use raft::{BatchContent, ControlRecord, LogBatch, LogView, OffsetAndEpoch, SnapshotHeader};

/// A log of whole batches.
#[derive(Debug, Clone)]
pub(crate) struct ToyLog {
    start: Offset,
    batches: Vec<LogBatch>,
    durable: Offset,
    /// By ascending id.
    pub(crate) snapshots: Vec<SnapshotHeader>,
    /// Counts what removes records, after which a flush that has begun before says nothing.
    pub(crate) cut_count: u64,
}

impl ToyLog {
    pub(crate) const fn new() -> Self {
        let (start, durable) = (Offset::ZERO, Offset::ZERO);
        Self { start, batches: Vec::new(), durable, snapshots: Vec::new(), cut_count: 0 }
    }

    /// Appends a batch of one control record each, or of values; returns it as it is in the log.
    pub(crate) fn append(&mut self, epoch: LeaderEpoch, content: BatchContent) -> LogBatch {
        let count = match &content {
            BatchContent::Data(values) => values.len(),
            BatchContent::Control(records) => records.len(),
        };
        let base_offset = self.log_end_offset();
        let end_offset = base_offset.plus(i64::try_from(count).unwrap());
        let batch =
            LogBatch { base_offset, end_offset, epoch, timestamp_ms: 0, size: count, content };
        self.batches.push(batch.clone());
        batch
    }

    /// Appends what another log has.
    pub(crate) fn copy(&mut self, batch: LogBatch) {
        assert_eq!(batch.base_offset, self.log_end_offset());
        self.batches.push(batch);
    }

    pub(crate) fn truncate(&mut self, to: Offset) {
        self.batches.retain(|batch| batch.end_offset <= to);
        self.durable = self.durable.min(self.log_end_offset());
        self.cut_count += 1;
    }

    /// Has the log begin behind a snapshot.
    pub(crate) fn begin_behind(&mut self, snapshot: SnapshotHeader) {
        self.start = snapshot.id.offset;
        self.batches.clear();
        self.durable = self.start;
        self.snapshots.push(snapshot);
        self.cut_count += 1;
    }

    /// Removes what the last snapshot has.
    pub(crate) fn delete_before_snapshot(&mut self) {
        let Some(last) = self.snapshots.pop() else {
            return;
        };
        self.start = self.start.max(last.id.offset);
        self.batches.retain(|batch| batch.base_offset >= last.id.offset);
        self.snapshots = vec![last];
    }

    pub(crate) fn flush(&mut self, to: Offset) {
        self.durable = self.durable.max(to);
    }

    /// Loses what was not flushed, but for the first `kept` batches of it.
    pub(crate) fn crash(&mut self, kept: usize) {
        let durable = self.batches.partition_point(|batch| batch.end_offset <= self.durable);
        self.batches.truncate(durable + kept);
        self.cut_count += 1;
    }

    /// The batches from `from` on, up to `upper_bound`.
    pub(crate) fn read(&self, from: Offset, upper_bound: Offset) -> &[LogBatch] {
        let first = self.batches.partition_point(|batch| batch.base_offset < from);
        let end = self.batches.partition_point(|batch| batch.end_offset <= upper_bound);
        &self.batches[first..end.max(first)]
    }

    pub(crate) fn log_end_offset(&self) -> Offset {
        self.batches.last().map_or(self.start, |last| last.end_offset)
    }
}

impl LogView for ToyLog {
    fn log_start_offset(&self) -> Offset {
        self.start
    }

    fn end(&self) -> OffsetAndEpoch {
        let of_log = self.batches.last().map(|last| last.epoch);
        let of_snapshot = self.last_snapshot().map(|last| last.epoch);
        let epoch = of_log.max(of_snapshot).unwrap_or(LeaderEpoch(0));
        OffsetAndEpoch { offset: self.log_end_offset(), epoch }
    }

    fn durable_end_offset(&self) -> Offset {
        self.durable
    }

    fn end_of_epoch(&self, epoch: LeaderEpoch) -> Option<OffsetAndEpoch> {
        if self.batches.last()?.epoch == epoch {
            return Some(OffsetAndEpoch { offset: self.log_end_offset(), epoch });
        }
        let end = self.batches.partition_point(|batch| batch.epoch <= epoch);
        let offset = self.batches.get(end)?.base_offset;
        let floor = end.checked_sub(1).map_or(epoch, |last| self.batches[last].epoch);
        Some(OffsetAndEpoch { offset, epoch: floor })
    }

    fn has_snapshot(&self, id: OffsetAndEpoch) -> bool {
        self.snapshots.iter().any(|snapshot| snapshot.id == id)
    }

    fn first_snapshot(&self) -> Option<OffsetAndEpoch> {
        self.snapshots.first().map(|snapshot| snapshot.id)
    }

    fn last_snapshot(&self) -> Option<OffsetAndEpoch> {
        self.snapshots.last().map(|snapshot| snapshot.id)
    }
}

/// The content of a batch in one word each.
pub(crate) fn words(content: &BatchContent) -> String {
    match content {
        BatchContent::Data(values) => {
            let texts = values.iter().map(|value| String::from_utf8_lossy(value).into_owned());
            texts.collect::<Vec<_>>().join(" ")
        }
        BatchContent::Control(records) => {
            let names = records.iter().map(|record| match record {
                ControlRecord::LeaderChange(change) => format!("leader={}", change.leader_id),
                ControlRecord::KraftVersion(version) => {
                    format!("kraft.version={}", version.level())
                }
                ControlRecord::Voters(voters) => {
                    let ids: Vec<_> = voters.iter().map(|it| it.key.id.to_string()).collect();
                    format!("voters={}", ids.join(","))
                }
                other => format!("{other:?}"),
            });
            names.collect::<Vec<_>>().join(" ")
        }
    }
}
