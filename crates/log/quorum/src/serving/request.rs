//! The parts that the requests of other nodes have in common.

use net::request_context::RequestContext;
use protocol::Uuid;
use raft::ReplicaKey;

/// The listener and the version of a request.
#[derive(Debug, Clone, Copy)]
pub struct Via<'a> {
    /// The response names the leader's address on this listener.
    pub listener: &'a str,
    pub version: i16,
}

impl<'a> Via<'a> {
    pub fn of(context: &'a RequestContext) -> Self {
        Self { listener: context.connection.listener.as_str(), version: context.api_version }
    }
}

/// The topic and the partition of a request that has exactly one of each.
pub(super) fn only_partition<T, P>(
    topics: &[T],
    partitions: impl Fn(&T) -> &Vec<P>,
) -> Option<(&T, &P)> {
    let [topic] = topics else { return None };
    let [partition] = &partitions(topic)[..] else { return None };
    Some((topic, partition))
}

/// The replica that a request names. Tools and early versions name none.
pub(super) fn replica_key(id: i32, directory_id: Uuid) -> Option<ReplicaKey> {
    (id >= 0).then_some(ReplicaKey { id, directory_id: known(directory_id) })
}

pub(super) fn known(directory_id: Uuid) -> Option<Uuid> {
    (!directory_id.is_zero()).then_some(directory_id)
}
