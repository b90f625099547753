//! The user data of a member's subscription, which is Java's `SubscriptionInfo`:
//!
//! ```text
//! version: i32 | latest supported version: i32 | process id: u128 | endpoint: bytes
//! | [sub-topology: i32 | partition: i32 | offset sum: i64 | topology name: nullable string]
//! | unique field: i8 | error code: i32 | [tag name: bytes | tag value: bytes]
//! ```

use std::collections::BTreeMap;

use protocol::Collect;
use protocol::address::split_host_port;
use protocol::wire::{EncodeError, Reader, Writer};

use super::wire::VERSION;
use crate::assignment::OffsetSum;
use crate::error::BoxError;
use crate::record::TaskId;

/// The offset sum of a running task.
const LATEST_OFFSET: i64 = -2;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct SubscriptionInfo {
    pub(super) process_id: u128,
    pub(super) endpoint: Option<(String, u16)>,
    pub(super) offset_sums: BTreeMap<TaskId, OffsetSum>,
    /// Differs in each join: the coordinator does not rebalance for an unchanged subscription.
    pub(super) unique_field: i8,
    pub(super) error_code: i32,
    pub(super) client_tags: BTreeMap<String, String>,
}

impl SubscriptionInfo {
    /// None for a newer version, with which a member probes for the version of the leader.
    pub(super) fn decode(bytes: &[u8]) -> Result<Option<Self>, BoxError> {
        let mut reader = Reader::new(bytes);
        let version = reader.i32()?;
        if version > VERSION {
            return Ok(None);
        } else if version < VERSION {
            return Err(format!("version {version} is older than that of Kafka Streams 3.2").into());
        }
        let _latest_supported_version = reader.i32()?;
        let process_id = u128::from_be_bytes(reader.take(size_of::<u128>())?.try_into()?);
        let endpoint = parse_endpoint(str::from_utf8(reader.bytes(false)?)?)?;
        let offset_sums = reader.array(false, |reader| {
            let task = TaskId { subtopology: reader.i32()?, partition: reader.i32()? };
            let sum = match reader.i64()? {
                LATEST_OFFSET => OffsetSum::Running,
                sum => OffsetSum::Stored(sum.max(0)),
            };
            // The tasks of a named topology are not tasks of this topology.
            Ok(reader.nullable_str(false)?.is_none().then_some((task, sum)))
        })?;
        let offset_sums = offset_sums.into_iter().flatten().collect_map();
        let (unique_field, error_code) = (reader.i8()?, reader.i32()?);
        let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
        let tags =
            reader.array(false, |it| Ok((text(it.bytes(false)?), text(it.bytes(false)?))))?;
        let client_tags = tags.into_iter().collect_map();
        Ok(Some(Self { process_id, endpoint, offset_sums, unique_field, error_code, client_tags }))
    }

    pub(super) fn encode(&self) -> Result<Vec<u8>, EncodeError> {
        let mut writer = Writer::new();
        writer.put_i32(VERSION);
        writer.put_i32(VERSION);
        writer.put(&self.process_id.to_be_bytes());
        let endpoint = match &self.endpoint {
            None => String::new(),
            Some((host, port)) if host.contains(':') => format!("[{host}]:{port}"),
            Some((host, port)) => format!("{host}:{port}"),
        };
        writer.put_bytes(Some(endpoint.as_bytes()), false)?;
        writer.put_length(Some(self.offset_sums.len()), false)?;
        for (task, sum) in &self.offset_sums {
            writer.put_i32(task.subtopology);
            writer.put_i32(task.partition);
            writer.put_i64(match sum {
                OffsetSum::Running => LATEST_OFFSET,
                OffsetSum::Stored(sum) => *sum,
            });
            writer.put_str(None, false)?;
        }
        writer.put_i8(self.unique_field);
        writer.put_i32(self.error_code);
        writer.put_length(Some(self.client_tags.len()), false)?;
        for (name, value) in &self.client_tags {
            writer.put_bytes(Some(name.as_bytes()), false)?;
            writer.put_bytes(Some(value.as_bytes()), false)?;
        }
        Ok(writer.into_parts().0)
    }
}

/// Reads `[protocol://]host:port`, where an IPv6 host is in brackets.
fn parse_endpoint(text: &str) -> Result<Option<(String, u16)>, BoxError> {
    if text.trim().is_empty() {
        return Ok(None);
    }
    let address = text.split_once("://").map_or(text, |(_, address)| address);
    let (host, port, _) = split_host_port(address);
    if !address.contains(':') || i16::try_from(host.len()).is_err() {
        return Err("application.server is not host:port".into());
    }
    let port = port.and_then(|port| port.parse().ok());
    Ok(Some((host.to_owned(), port.ok_or("application.server has an invalid port")?)))
}
