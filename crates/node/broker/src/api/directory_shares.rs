//! Shares of the budget for requests, one for those that wait for each log directory. A slow one
//! would otherwise use all of it up, and with that hold up requests for the others.
//!
//! A Produce is charged on the share of the directory of its first partition. That is read from how
//! the request begins, before it is read: a client whose share is used up is not read from, and
//! keeps its order. Small requests are not worth the look.
//!
//! Not in Kafka, which has no such bound and no budget by default.

use crate::broker::Broker;
use net::frame_budget::FrameBudget;
use protocol::ApiKey;
use protocol::generated::{ProduceRequest, RequestHeader};
use protocol::wire::{DecodeError, Message, Reader};
use std::borrow::Cow;
use std::sync::Arc;
use storage::directories::TopicIdPartition;

const FIRST_WITH_TRANSACTIONAL_ID: i16 = 3;
const FIRST_BY_TOPIC_ID: i16 = 13;

/// The share of each log directory, in their order; none if there is only one.
#[derive(Debug, Clone, Default)]
pub(crate) struct DirectoryShares(Vec<FrameBudget>);

impl DirectoryShares {
    /// Gives so many log directories equal shares.
    pub(crate) fn new(budget: &FrameBudget, directory_count: usize) -> Self {
        match directory_count {
            0 | 1 => Self::default(),
            count => Self(budget.shares(count)),
        }
    }

    /// The share for a request that begins so. None if the request will be rejected: the requests
    /// that hang may hold all of that share.
    pub(super) fn of(&self, broker: &Broker, start: &[u8]) -> Option<FrameBudget> {
        if self.0.is_empty() {
            return None;
        }
        let id = first_partition(broker, start).ok()??;
        let partition = broker.partitions.find(id).ok().filter(|it| !it.rejects_requests())?;
        let directory = partition.log_directory();
        let mut directories = broker.partitions.logs().directories().iter();
        let position = directories.position(|each| Arc::ptr_eq(each, &directory));
        self.0.get(position?).cloned()
    }
}

/// The first partition that a Produce names; none in other requests, and where there is no such
/// topic.
fn first_partition(broker: &Broker, start: &[u8]) -> Result<Option<TopicIdPartition>, DecodeError> {
    let mut reader = Reader::new(start);
    let (key, version) = (reader.i16()?, reader.i16()?);
    if key != ApiKey::Produce.id() || !ProduceRequest::VERSIONS.contains(&version) {
        return Ok(None);
    }
    let mut reader = Reader::new(start);
    RequestHeader::decode(&mut reader, ApiKey::Produce.request_header_version(version))?;
    let is_flexible = ProduceRequest::FIRST_FLEXIBLE.is_some_and(|first| version >= first);
    if version >= FIRST_WITH_TRANSACTIONAL_ID {
        reader.nullable_text::<Cow<'_, str>>(is_flexible)?;
    }
    let (_acks, _timeout_ms) = (reader.i16()?, reader.i32()?);
    let skip_count = |reader: &mut Reader<'_>| match is_flexible {
        true => reader.unsigned_varint().map(|_| ()),
        false => reader.i32().map(|_| ()),
    };
    skip_count(&mut reader)?;
    let published = broker.metadata.current();
    let topics = published.image.topics();
    let topic = match version >= FIRST_BY_TOPIC_ID {
        true => topics.by_id(reader.uuid()?),
        false => topics.by_name(reader.str(is_flexible)?),
    };
    skip_count(&mut reader)?;
    let partition = reader.i32()?;
    Ok(topic.map(|topic| TopicIdPartition { topic_id: topic.id, partition }))
}
