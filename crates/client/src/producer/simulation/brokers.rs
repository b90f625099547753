//! A model of the partitions and coordinators of a single producer id.

use std::collections::{BTreeSet, VecDeque};

use protocol::ErrorCode;
use protocol::records::BatchHeader;

use crate::producer::batches::ProducerEpoch;
use crate::producer::content::Content;
use crate::producer::transaction::{Request, Response, Step, Version};

/// Stands for the group's offsets among the partitions of a transaction.
const OFFSETS: i32 = 2;

#[derive(Debug)]
pub(super) struct Brokers {
    /// None without transactions.
    version: Option<Version>,
    /// Two partitions, and the offsets of the group.
    pub(super) logs: [Log; 3],
    epoch: i16,
    /// The epoch that a retry of the last bump has.
    previous_epoch: Option<i16>,
    /// The partitions of the open transaction.
    partitions: BTreeSet<i32>,
    /// Whether the last transaction was committed.
    last_result: Option<bool>,
}

#[derive(Debug, Default)]
pub(super) struct Log {
    /// The number of each record, and whether it is committed once that is decided.
    pub(super) records: Vec<(u32, Option<bool>)>,
    epoch: i16,
    next_sequence: i32,
    /// The last batches, each with its offset.
    last: VecDeque<(BatchHeader, i64)>,
}

impl Brokers {
    pub(super) fn new(version: Option<Version>) -> Self {
        Self {
            version,
            logs: Default::default(),
            epoch: -1,
            previous_epoch: None,
            partitions: BTreeSet::new(),
            last_result: None,
        }
    }

    pub(super) fn produce(&mut self, partition: i32, content: &Content) -> Result<i64, ErrorCode> {
        if let Some(offset) = self.known_offset(partition, content) {
            return Ok(offset);
        }
        let header = BatchHeader::decode(content.bytes()).unwrap();
        assert_eq!(header.attributes.is_transactional(), self.version.is_some());
        self.verify(partition, header.producer_epoch)?;
        let log = &mut self.logs[partition as usize];
        if header.producer_epoch < log.epoch {
            return Err(ErrorCode::INVALID_PRODUCER_EPOCH);
        }
        let expected = if header.producer_epoch > log.epoch { 0 } else { log.next_sequence };
        // As in Kafka, an unknown producer may begin anywhere, except in transaction version 2.
        let is_unknown = log.records.is_empty() && self.version != Some(Version::Two);
        if header.base_sequence != expected && !is_unknown {
            return Err(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER);
        }
        let offset = log.records.len() as i64;
        let result = self.version.is_none().then_some(true);
        log.records.extend(content.numbers().into_iter().map(|number| (number, result)));
        log.epoch = header.producer_epoch;
        log.next_sequence = header.base_sequence + header.record_count;
        log.last.push_front((header, offset));
        log.last.truncate(5);
        Ok(offset)
    }

    /// The offset of a batch that was written before.
    pub(super) fn known_offset(&self, partition: i32, content: &Content) -> Option<i64> {
        let key = |it: &BatchHeader| (it.producer_epoch, it.base_sequence, it.record_count);
        let header = BatchHeader::decode(content.bytes()).unwrap();
        let mut last = self.logs[partition as usize].last.iter();
        last.find(|(other, _)| key(other) == key(&header)).map(|(_, offset)| *offset)
    }

    pub(super) fn coordinate(&mut self, request: &Request) -> Result<Response, ErrorCode> {
        let epoch = request.producer.map(|producer| producer.epoch);
        let is_current = epoch == Some(self.epoch);
        let is_retry = epoch.is_some() && epoch == self.previous_epoch;
        let is_two = request.version == Version::Two;
        let mut has_epoch = false;
        match &request.step {
            Step::InitProducerId if is_retry => has_epoch = true,
            Step::InitProducerId if is_current || epoch.is_none() => {
                self.bump(epoch);
                has_epoch = true;
            }
            Step::End { is_commit } if is_two && is_retry => {
                self.check_repeated(*is_commit)?;
                has_epoch = true;
            }
            _ if !is_current => return Err(ErrorCode::PRODUCER_FENCED),
            Step::InitProducerId => unreachable!("the epoch is current"),
            Step::AddPartitions(topics) => self.partitions.extend(topics.values().flatten()),
            Step::AddOffsets { .. } => drop(self.partitions.insert(OFFSETS)),
            Step::CommitOffsets(offsets) => {
                self.verify(OFFSETS, self.epoch)?;
                let offsets = offsets.offsets.values().map(|it| (it.offset as u32, None));
                self.logs[OFFSETS as usize].records.extend(offsets);
            }
            Step::End { is_commit } if self.partitions.is_empty() && !is_two => {
                self.check_repeated(*is_commit)?;
            }
            Step::End { is_commit: true } if self.partitions.is_empty() => {
                return Err(ErrorCode::INVALID_TXN_STATE);
            }
            Step::End { is_commit } => {
                self.write_markers(*is_commit);
                if is_two {
                    (self.previous_epoch, self.epoch, has_epoch) = (epoch, self.epoch + 1, true);
                }
            }
        }
        let producer = has_epoch.then_some(ProducerEpoch { id: 7, epoch: self.epoch });
        Ok(Response { producer, version: self.version.unwrap() })
    }

    /// Aborts the open transaction and begins a new epoch. Without `previous`, that fences the
    /// producer.
    pub(super) fn bump(&mut self, previous: Option<i16>) {
        self.write_markers(false);
        (self.previous_epoch, self.epoch, self.last_result) = (previous, self.epoch + 1, None);
    }

    /// Checks that a write belongs to the open transaction; version 2 adds its partition.
    fn verify(&mut self, partition: i32, epoch: i16) -> Result<(), ErrorCode> {
        match self.version {
            None => {}
            Some(_) if epoch != self.epoch => return Err(ErrorCode::INVALID_PRODUCER_EPOCH),
            Some(Version::Two) => drop(self.partitions.insert(partition)),
            Some(Version::One) if self.partitions.contains(&partition) => {}
            Some(Version::One) => return Err(ErrorCode::INVALID_TXN_STATE),
        }
        Ok(())
    }

    fn check_repeated(&self, is_commit: bool) -> Result<(), ErrorCode> {
        if self.last_result == Some(is_commit) { Ok(()) } else { Err(ErrorCode::INVALID_TXN_STATE) }
    }

    fn write_markers(&mut self, is_commit: bool) {
        for partition in std::mem::take(&mut self.partitions) {
            for (_, result) in &mut self.logs[partition as usize].records {
                result.get_or_insert(is_commit);
            }
        }
        self.last_result = Some(is_commit);
    }
}
