//! The assignment of a member. Its user data is Java's `AssignmentInfo`:
//!
//! ```text
//! version: i32 | commonly supported version: i32 | active: [task]
//! | standby: [task | [topic: string | partition: i32]] | topics: [index: i32 | topic: string]
//! | active hosts: hosts | standby hosts: hosts | error code: i32 | next rebalance: i64
//!
//! task  = sub-topology: i32 | partition: i32 | length of the topology name: i32 = 0
//! hosts = [host: string | port: i32 | [topic index: i32 | partition: i32]]
//! ```
//!
//! `active` has one task for each assigned partition, in the order of topic and partition.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use client::TopicPartition;
use client::group::ConsumerAssignment;
use protocol::Collect;
use protocol::topic::TopicName;
use protocol::wire::{DecodeError, EncodeError, Reader, Writer};

use super::wire::{
    ASSIGNMENT_ERROR, CONSUMER_VERSION, INCOMPLETE_SOURCE_TOPIC_METADATA, NO_ERROR,
    SHUTDOWN_REQUESTED, VERSION,
};
use crate::error::{BoxError, Error, ErrorKind, Result};
use crate::record::TaskId;

pub(crate) use client::group::streams::Hosts;

/// Input partitions by task.
pub(super) type Inputs = BTreeMap<TaskId, BTreeSet<TopicPartition>>;

/// The result of a rebalance for one member.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct MemberAssignment {
    pub(crate) active: Inputs,
    pub(crate) standby: BTreeSet<TaskId>,
    /// The wall-clock time at which the member must start a rebalance; zero for immediately.
    pub(crate) next_rebalance_ms: Option<i64>,
    /// The active tasks of the whole group.
    pub(crate) active_hosts: Hosts,
    /// The standby tasks of the whole group.
    pub(crate) standby_hosts: Hosts,
}

impl MemberAssignment {
    /// Fails if the bytes are malformed or the leader reports an error.
    pub(crate) fn decode(data: &Bytes) -> Result<Self> {
        // The leader did not know this member.
        if data.is_empty() {
            return Ok(Self { next_rebalance_ms: Some(0), ..Self::default() });
        }
        let (assignment, error_code) = Self::read(data).map_err(|error| {
            Error::new(ErrorKind::Client, format!("read the assignment of the leader: {error}"))
        })?;
        let (kind, reason) = match error_code {
            NO_ERROR => return Ok(assignment),
            INCOMPLETE_SOURCE_TOPIC_METADATA => {
                (ErrorKind::Topic, "a source topic is missing; the leader's log names it")
            }
            ASSIGNMENT_ERROR => {
                (ErrorKind::Topic, "tasks cannot be assigned; the leader's log has the reason")
            }
            SHUTDOWN_REQUESTED => {
                (ErrorKind::Processing, "an instance has requested the shutdown of the application")
            }
            _ => (ErrorKind::Client, "the error is unknown"),
        };
        Err(Error::new(kind, format!("the group leader reports error {error_code}: {reason}")))
    }

    /// An assignment without tasks.
    pub(super) fn encode_empty(error_code: i32) -> client::Result<Bytes> {
        Self::default().encode(&Inputs::new(), error_code)
    }

    fn read(data: &[u8]) -> Result<(Self, i32), BoxError> {
        let ConsumerAssignment { partitions, user_data } = ConsumerAssignment::decode(data)?;
        let mut reader = Reader::new(&user_data);
        let version = reader.i32()?;
        if version != VERSION {
            return Err(format!(
                "version {version} is not supported: Java instances need Kafka Streams 3.2 or later"
            )
            .into());
        }
        let _commonly_supported_version = reader.i32()?;
        let tasks = reader.array(false, read_task)?;
        if tasks.len() != partitions.len() {
            return Err("the numbers of active tasks and partitions differ".into());
        }
        let mut active = Inputs::new();
        for (task, partition) in tasks.into_iter().zip(partitions) {
            active.entry(task).or_default().insert(partition);
        }
        let standby = reader.array(false, |reader| {
            let task = read_task(reader)?;
            reader.array(false, |reader| reader.str(false).and_then(|_| reader.i32()))?;
            Ok(task)
        })?;
        let topics = reader.array(false, |reader| Ok((reader.i32()?, reader.str(false)?)))?;
        topics.iter().try_for_each(|(_, topic)| topic.parse::<TopicName>().map(drop))?;
        let topics = topics.into_iter().collect_map();
        let active_hosts = read_hosts(&mut reader, &topics)?;
        let standby_hosts = read_hosts(&mut reader, &topics)?;
        let error_code = reader.i32()?;
        let next_rebalance_ms = Some(reader.i64()?).filter(|time| *time != i64::MAX);
        let standby = standby.into_iter().collect_set();
        Ok((Self { active, standby, next_rebalance_ms, active_hosts, standby_hosts }, error_code))
    }

    /// `inputs` has the partitions of the standby tasks.
    pub(super) fn encode(&self, inputs: &Inputs, error_code: i32) -> client::Result<Bytes> {
        let active = self.active.iter();
        let active = active
            .flat_map(|(task, inputs)| inputs.iter().map(move |it| (it, *task)))
            .collect_map();
        let mut writer = Writer::new();
        writer.put_i32(VERSION);
        writer.put_i32(VERSION);
        writer.put_length(Some(active.len()), false)?;
        active.values().for_each(|task| write_task(&mut writer, *task));
        writer.put_length(Some(self.standby.len()), false)?;
        for task in &self.standby {
            write_task(&mut writer, *task);
            writer.put_length(Some(inputs[task].len()), false)?;
            for input in &inputs[task] {
                writer.put_str(Some(&input.topic), false)?;
                writer.put_i32(input.partition);
            }
        }
        self.write_hosts(&mut writer)?;
        writer.put_i32(error_code);
        writer.put_i64(self.next_rebalance_ms.unwrap_or(i64::MAX));
        let partitions = active.into_keys().cloned().collect_set();
        ConsumerAssignment { partitions, user_data: writer.into_parts().0 }.encode(CONSUMER_VERSION)
    }

    fn write_hosts(&self, writer: &mut Writer) -> Result<(), EncodeError> {
        let maps = [&self.active_hosts, &self.standby_hosts];
        let partitions = maps.into_iter().flat_map(BTreeMap::values).flatten();
        let topics: BTreeSet<&str> = partitions.map(|it| it.topic.as_str()).collect_set();
        let indexes: BTreeMap<&str, i32> = topics.into_iter().zip(0..).collect_map();
        writer.put_length(Some(indexes.len()), false)?;
        for (topic, index) in &indexes {
            writer.put_i32(*index);
            writer.put_str(Some(topic), false)?;
        }
        for hosts in maps {
            writer.put_length(Some(hosts.len()), false)?;
            for ((host, port), partitions) in hosts {
                writer.put_str(Some(host), false)?;
                writer.put_i32(i32::from(*port));
                writer.put_length(Some(partitions.len()), false)?;
                for partition in partitions {
                    writer.put_i32(indexes[partition.topic.as_str()]);
                    writer.put_i32(partition.partition);
                }
            }
        }
        Ok(())
    }
}

fn write_task(writer: &mut Writer, task: TaskId) {
    writer.put_i32(task.subtopology);
    writer.put_i32(task.partition);
    writer.put_i32(0);
}

fn read_task(reader: &mut Reader<'_>) -> Result<TaskId, DecodeError> {
    let task = TaskId { subtopology: reader.i32()?, partition: reader.i32()? };
    match reader.i32()? {
        0 => Ok(task),
        length => Err(invalid("length of the topology name", length)),
    }
}

fn read_hosts(reader: &mut Reader<'_>, topics: &BTreeMap<i32, &str>) -> Result<Hosts, DecodeError> {
    let hosts = reader.array(false, |reader| {
        let (host, port) = (reader.str(false)?.to_owned(), reader.i32()?);
        let port = u16::try_from(port).map_err(|_| invalid("port", port))?;
        let partitions = reader.array(false, |reader| {
            let index = reader.i32()?;
            let topic = topics.get(&index).ok_or_else(|| invalid("topic index", index))?;
            Ok(TopicPartition::new(*topic, reader.i32()?))
        })?;
        Ok(((host, port), partitions.into_iter().collect_set()))
    })?;
    Ok(hosts.into_iter().collect_map())
}

fn invalid(field: &'static str, value: i32) -> DecodeError {
    DecodeError::InvalidValue { field, value: value.into() }
}
