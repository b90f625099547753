//! Fetch (key 1), versions 4 to 18, and 0 to 3 of old clients: record batches of partitions that
//! this node leads, sent from the files in which they lie; old clients get message sets.
//!
//! - Limits: `max_bytes` (never more than `fetch.max.bytes`) over all partitions, and a limit for
//!   each. The first batch of the first partition that has one is sent whole all the same (KIP-74);
//!   other than that a batch that does not fit may be cut at the end, but not the first of its
//!   partition.
//! - Waiting: at most `max_wait_ms` for `min_bytes`. It ends at once when a partition that exists
//!   cannot be read, has more in its next segment, or the reader's log has parted from it.
//! - Readers of committed records get the aborted transactions with them (KIP-98), and perhaps some
//!   of those behind.
//! - An isolation level that does not exist is UNKNOWN_SERVER_ERROR as soon as there is a partition
//!   to read, for the request as a whole and up to version 12 for each of its partitions.
//! - Version 7: incremental sessions (KIP-227). 9: leader epochs (KIP-320). 12: the last fetched
//!   epoch and where logs part (KIP-595). 13: topics are named by id (KIP-516): UNKNOWN_TOPIC_ID,
//!   and INCONSISTENT_TOPIC_ID when a session's topic was deleted and created again. 15: replicas
//!   say their epoch (KIP-903). 16: who leads instead (KIP-951).
//! - An incremental fetch reads only the partitions that changed. Kafka reads the whole session.
//!   So an idle partition reports a nearer replica with its next change. After a change of the
//!   ACLs, the next fetch of each consumer reads, and thus authorises, its whole session once.
//! - Versions up to 5 know no KAFKA_STORAGE_ERROR and get NOT_LEADER_OR_FOLLOWER.
//! - Version 11: consumers may read from followers, and the leader names one that is nearer
//!   (KIP-392). An offset that a follower does not have is OFFSET_OUT_OF_RANGE there for clients
//!   that name the leader epoch, and NOT_LEADER_OR_FOLLOWER for others, which may take it for the
//!   leader.
//! - Followers that consumers may read from are answered as soon as the high watermark is above the
//!   one that their session was told. With Kafka, consumers get the last records there only after
//!   the follower's fetch has waited.
//! - Followers that are not in sync get nothing of throttled partitions while this broker's quota
//!   is exceeded (KIP-73). At other times they get what the quota allows for one window, and at
//!   least a batch. Kafka sends as much as fits, which keeps no quota below a megabyte a second.
//! - A fetch with the replica id -2 is a consumer's, as in Kafka. Brokers send it for repairs, so
//!   ClusterAction authorises it too.
//! - Remote records (KIP-405) count once they are downloaded, so they delay no local ones. A fetch
//!   that has only such partitions waits for at least `remote.fetch.max.wait.ms`.
//! - The fields for the metadata quorum (cluster id, directory id, high watermark) are not read.

#[path = "01_fetch/message_sets.rs"]
mod message_sets;
#[path = "01_fetch/nearest.rs"]
mod nearest;
#[path = "01_fetch/reading.rs"]
mod reading;
#[path = "01_fetch/request.rs"]
mod request;
#[path = "01_fetch/response.rs"]
mod response;
#[path = "01_fetch/round.rs"]
mod round;
#[path = "01_fetch/targets.rs"]
mod targets;
#[cfg(test)]
#[path = "01_fetch/tests.rs"]
mod tests;
#[path = "01_fetch/throttling.rs"]
mod throttling;
#[path = "01_fetch/waiting.rs"]
mod waiting;

use crate::api::{Call, Unanswerable, later};
use crate::broker::Broker;
use config::ReplicaSelector;
use nearest::ReaderPlace;
use net::server::Handled;
use protocol::ErrorCode;
use reading::{Fetch, Visit};
use request::{Asked, Reader};
use round::Round;
use std::sync::Arc;
use targets::{Access, Target, add_targets};

/// The place of a consumer that may be sent to a nearer replica.
fn place_of(broker: &Broker, call: &Call, rack: Option<String>) -> Option<ReaderPlace> {
    let rack = rack?;
    let listener = call.context.connection.listener.as_str().to_owned();
    selects_replicas(broker).then_some(ReaderPlace { rack, listener })
}

/// Whether consumers are sent to followers.
fn selects_replicas(broker: &Broker) -> bool {
    let config = broker.config.current();
    config.config().replication.replica_selector == ReplicaSelector::RackAware
}

pub(super) async fn handle(broker: Arc<Broker>, call: Call) -> Result<Handled, Unanswerable> {
    let mut asked = Asked::of(&call, broker.fetch_bytes_max)?;
    if let Reader::Consumer(_) = asked.reader {
        let bytes_max = broker.quotas.fetch_bytes_max(&call.context);
        asked.limits = asked.limits.at_most(bytes_max);
    }
    let format = message_sets::format_of(call.context.api_version);
    if format.is_some() {
        asked.limits = asked.limits.for_conversion();
    }
    let is_replica = asked.reader.replica().is_some();
    let access = match asked.is_debugging && !is_replica {
        true => Access::of_debugging(&broker, &call.context),
        false => Access::of(&broker, &call.context, is_replica),
    };
    match access {
        Access::All => {}
        Access::Denied => asked.session.replica = None,
        // Read before any topic is authorised, so that a concurrent change is not missed.
        Access::ByTopic => asked.session.acl_version = broker.authorizer.version(),
    }
    let now_ms = broker.environment.clock.monotonic_ms();
    let is_readable = |topic: &_| targets::is_readable(&broker, &call.context, topic);
    let mut session = match broker.fetch_sessions.begin(asked.session, now_ms, &is_readable) {
        Ok(session) => session,
        Err(error) => return response::session_refusal(&call, error),
    };
    let mut targets = Vec::with_capacity(session.partitions().len());
    add_targets(&broker, &call.context, access, &mut session, &mut targets);
    if !asked.has_known_isolation && (session.has_parked() || targets.iter().any(Target::exists)) {
        return response::error_response(&call, ErrorCode::UNKNOWN_SERVER_ERROR);
    }
    let mut fetch = Fetch {
        tells_high_watermarks: is_replica && selects_replicas(&broker),
        access,
        place: place_of(&broker, &call, asked.rack),
        from_follower: asked.from_follower,
        is_repair: asked.is_debugging,
        broker,
        context: call.context,
        throttle: call.throttle,
        session,
        targets,
        reader: asked.reader,
        limits: asked.limits,
        format,
        deadline_ms: now_ms.saturating_add(asked.wait_ms),
    };
    drop(call.frame);
    let mut round = Round::default();
    fetch.read_new(&mut round, Visit::First).await;
    if !round.parts.is_empty() && round.parts.iter().all(|part| part.pending.is_some()) {
        let wait_ms = fetch.broker.config.current().config().tiering.fetch_wait_ms;
        fetch.deadline_ms = fetch.deadline_ms.max(now_ms.saturating_add(wait_ms));
    }
    if let Some(format) = format {
        return Ok(later(async move {
            let round = fetch.messages(round, format).await;
            fetch.answer(round)
        }));
    }
    if fetch.deadline_ms == now_ms || fetch.is_enough(&round) {
        return Ok(Handled::Done(fetch.answer(round)?));
    }
    Ok(later(async move {
        let round = fetch.wait(round).await;
        fetch.answer(round)
    }))
}
