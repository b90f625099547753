//! The subscriptions and assignments that workers exchange through the group coordinator.
//!
//! ```text
//! subscription: version: i16 | url: string | config offset: i64 | assignment: nullable bytes
//!               | extension
//! extension:    "KLM1" | join id: i64 | nullable [class: string]
//! assignment:   version: i16 | error: i16 | leader: string | leader url: string
//!               | config offset: i64 | assigned: jobs | revoked: jobs | delay: i32
//! jobs:         nullable [connector: string | [task: i32]]
//! ```
//!
//! Differences from Kafka: only Klamm's workers send the extension, which Java's do not read. The
//! eager protocol is not offered, because a switch to it runs tasks twice.

use std::collections::{BTreeMap, BTreeSet};
use std::str::FromStr;

use protocol::Collect;
use protocol::wire::{DecodeError, EncodeError, Reader, Writer};

use crate::job::{Job, TaskId};

/// The protocol type of a group of workers.
pub const PROTOCOL_TYPE: &str = "connect";

const EXTENSION_MAGIC: &[u8] = b"KLM1";

/// The task number that stands for the connector instance.
const CONNECTOR_INSTANCE: i32 = -1;

const NO_ERROR: i16 = 0x00;
const CONFIG_MISMATCH: i16 = 0x01;

/// A value of `connect.protocol`, with its version on the wire.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ConnectProtocol {
    /// Incremental cooperative rebalancing (KIP-415).
    Compatible = 0x01,
    /// The same, with signed requests between workers (KIP-507).
    Sessioned = 0x02,
}

/// A value of `connect.protocol` that cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("connect.protocol={0} is not supported: use sessioned or compatible on all workers")]
pub struct UnsupportedProtocol(String);

/// The state of a joining worker, for the leader.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Subscription {
    pub url: String,
    pub config_offset: i64,
    /// The latest assignment, in which `assigned` lists all jobs that the worker owns.
    pub assignment: Option<Assignment>,
    pub extension: Option<Extension>,
}

/// The part of a subscription that only Klamm's workers have.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Extension {
    /// Differs in each join, because an unchanged subscription starts no rebalance. The leader also
    /// finds its own member id by it.
    pub join_id: i64,
    /// The classes of the installed plugins, if the worker knows them yet.
    pub plugins: Option<BTreeSet<String>>,
}

/// The changes that the leader makes to the jobs of one worker.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Assignment {
    /// The leader has not read the config topic up to `config_offset`, and has changed nothing.
    pub is_config_mismatch: bool,
    pub leader_id: String,
    pub leader_url: String,
    pub config_offset: i64,
    pub assigned: BTreeSet<Job>,
    pub revoked: BTreeSet<Job>,
    /// The time after which the worker must rejoin, or 0.
    pub delay_ms: i32,
}

impl ConnectProtocol {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Compatible => "compatible",
            Self::Sessioned => "sessioned",
        }
    }

    /// The protocols that a worker with this setting offers, in order of preference.
    pub const fn offered(self) -> &'static [Self] {
        match self {
            Self::Compatible => &[Self::Compatible],
            Self::Sessioned => &[Self::Sessioned, Self::Compatible],
        }
    }
}

impl FromStr for ConnectProtocol {
    type Err = UnsupportedProtocol;

    fn from_str(name: &str) -> Result<Self, UnsupportedProtocol> {
        let mut all = [Self::Sessioned, Self::Compatible].into_iter();
        all.find(|protocol| protocol.name().eq_ignore_ascii_case(name))
            .ok_or_else(|| UnsupportedProtocol(name.to_owned()))
    }
}

impl Subscription {
    /// Reads any version: later ones only append fields.
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(bytes);
        let _version = reader.i16()?;
        let (url, config_offset) = (reader.str(false)?.to_owned(), reader.i64()?);
        let assignment = reader.nullable_bytes(false)?.map(Assignment::decode).transpose()?;
        let extension = reader.rest().strip_prefix(EXTENSION_MAGIC).map(Extension::decode);
        Ok(Self { url, config_offset, assignment, extension: extension.transpose()? })
    }

    pub fn encode(&self, protocol: ConnectProtocol) -> Result<Vec<u8>, EncodeError> {
        let assignment = self.assignment.as_ref().map(|it| it.encode(protocol)).transpose()?;
        let mut writer = Writer::new();
        writer.put_i16(protocol as i16);
        writer.put_str(Some(&self.url), false)?;
        writer.put_i64(self.config_offset);
        writer.put_bytes(assignment.as_deref(), false)?;
        if let Some(Extension { join_id, plugins }) = &self.extension {
            writer.put(EXTENSION_MAGIC);
            writer.put_i64(*join_id);
            writer.put_length(plugins.as_ref().map(BTreeSet::len), false)?;
            plugins.iter().flatten().try_for_each(|class| writer.put_str(Some(class), false))?;
        }
        Ok(writer.into_parts().0)
    }

    /// The jobs that the worker may be running.
    pub fn jobs(&self) -> impl Iterator<Item = &Job> {
        self.assignment.iter().flat_map(|assignment| &assignment.assigned)
    }

    /// The plugins that the worker advertises.
    pub fn plugins(&self) -> Option<&BTreeSet<String>> {
        self.extension.as_ref()?.plugins.as_ref()
    }
}

impl Extension {
    fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(bytes);
        let join_id = reader.i64()?;
        let plugins = reader.nullable_array(false, |reader| Ok(reader.str(false)?.to_owned()))?;
        Ok(Self { join_id, plugins: plugins.map(BTreeSet::from_iter) })
    }
}

impl Assignment {
    /// Reads any version: later ones only append fields.
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(bytes);
        let _version = reader.i16()?;
        Ok(Self {
            is_config_mismatch: reader.i16()? != NO_ERROR,
            leader_id: reader.str(false)?.to_owned(),
            leader_url: reader.str(false)?.to_owned(),
            config_offset: reader.i64()?,
            assigned: read_jobs(&mut reader)?,
            revoked: read_jobs(&mut reader)?,
            delay_ms: reader.i32()?,
        })
    }

    pub fn encode(&self, protocol: ConnectProtocol) -> Result<Vec<u8>, EncodeError> {
        let mut writer = Writer::new();
        writer.put_i16(protocol as i16);
        writer.put_i16(if self.is_config_mismatch { CONFIG_MISMATCH } else { NO_ERROR });
        writer.put_str(Some(&self.leader_id), false)?;
        writer.put_str(Some(&self.leader_url), false)?;
        writer.put_i64(self.config_offset);
        write_jobs(&mut writer, &self.assigned)?;
        write_jobs(&mut writer, &self.revoked)?;
        writer.put_i32(self.delay_ms);
        Ok(writer.into_parts().0)
    }
}

/// Whether the jobs of a connector can be assigned: a string has a length of 16 bits.
pub fn is_assignable(connector: &str) -> bool {
    i16::try_from(connector.len()).is_ok()
}

fn read_jobs(reader: &mut Reader<'_>) -> Result<BTreeSet<Job>, DecodeError> {
    let connectors =
        reader.nullable_array(false, |it| Ok((it.str(false)?, it.array(false, Reader::i32)?)))?;
    let jobs = connectors.into_iter().flatten().flat_map(|(connector, tasks)| {
        tasks.into_iter().map(move |task| match task {
            CONNECTOR_INSTANCE => Job::Connector(connector.to_owned()),
            task => Job::Task(TaskId { connector: connector.to_owned(), task }),
        })
    });
    Ok(jobs.collect_set())
}

/// Never writes null, for which a Java worker creates a list that it then fails to modify.
fn write_jobs(writer: &mut Writer, jobs: &BTreeSet<Job>) -> Result<(), EncodeError> {
    let mut connectors = BTreeMap::<_, Vec<_>>::new();
    for job in jobs {
        connectors.entry(job.connector()).or_default().push(match job {
            Job::Connector(_) => CONNECTOR_INSTANCE,
            Job::Task(id) => id.task,
        });
    }
    // Java lists the connectors whose instance is among the jobs first.
    let mut connectors = Vec::from_iter(connectors);
    connectors.sort_by_key(|(_, tasks)| tasks[0] != CONNECTOR_INSTANCE);
    writer.put_length(Some(connectors.len()), false)?;
    for (connector, tasks) in connectors {
        writer.put_str(Some(connector), false)?;
        writer.put_length(Some(tasks.len()), false)?;
        tasks.into_iter().for_each(|task| writer.put_i32(task));
    }
    Ok(())
}

#[cfg(test)]
mod tests;
