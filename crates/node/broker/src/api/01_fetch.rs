//! Fetch (key 1), versions 4 to 18, and 0 to 3 for legacy clients: returns record batches of local
//! partitions. The batches are sent directly from the segment files, except that legacy clients get
//! converted message sets.
//!
//! - A response is limited by `max_bytes` (at most `fetch.max.bytes`) over all partitions, and by a
//!   limit for each partition. The first batch of the first partition with records is sent whole
//!   even if it exceeds the limits (KIP-74). Otherwise, a partition's last batch may be cut off at
//!   the limit, but a partition whose first batch does not fit gets no records.
//! - A fetch waits up to `max_wait_ms` for `min_bytes`. The wait ends at once if an existing and
//!   authorized partition cannot be read, if a partition may have more records in its next segment,
//!   if the consumer is redirected to another replica, or if the fetcher's log has diverged from
//!   the local log. A fetch does not linger to collect more records, because that would nearly
//!   double the median latency to save a fifth of the CPU time.
//! - `read_committed` consumers also get the aborted transactions among the returned records
//!   (KIP-98). The list may include some transactions that begin after those records.
//! - An invalid isolation level gets UNKNOWN_SERVER_ERROR if the request has any partition to read.
//!   The error is set for the whole response and, up to version 12, also for each partition.
//! - Version 7 adds incremental fetch sessions (KIP-227), version 9 adds leader epochs (KIP-320),
//!   and version 12 adds the last fetched epoch and the diverging epoch (KIP-595). Version 15 adds
//!   the follower's broker epoch (KIP-903), and version 16 adds the current leader to errors
//!   (KIP-951).
//! - From version 13 on, topics are identified by id (KIP-516). An unknown id gets
//!   UNKNOWN_TOPIC_ID, and a session's topic that was deleted and created again gets
//!   INCONSISTENT_TOPIC_ID.
//! - An incremental fetch reads only the partitions that have changed, whereas Kafka reads the
//!   whole session. An idle partition therefore reports a preferred read replica only with its next
//!   change. After the ACLs change, each consumer's next fetch authorizes all topics of its session
//!   again, so that an idle partition also gets an authorization error.
//! - Versions up to 5 do not support KAFKA_STORAGE_ERROR, and get NOT_LEADER_OR_FOLLOWER instead.
//! - From version 11 on, consumers may read from followers, and the leader names a preferred read
//!   replica (KIP-392). If a follower does not have the fetch offset, a client that sends the
//!   leader epoch gets OFFSET_OUT_OF_RANGE. Other clients get NOT_LEADER_OR_FOLLOWER, because they
//!   may mistake the follower for the leader.
//! - If consumers may read from followers, a follower's fetch completes as soon as the high
//!   watermark exceeds the value last sent to its session. In Kafka, consumers see the latest
//!   records on a follower only after the follower's fetch has finished waiting.
//! - While this broker's replication quota is exceeded, followers outside the ISR get no records of
//!   throttled partitions (KIP-73). Otherwise they get as many bytes as the quota allows for one
//!   window, and at least one batch. Kafka sends as much as fits in the response, so it cannot
//!   enforce a quota below one megabyte per second.
//! - A fetch with the replica id -2 is treated as a consumer's fetch, as in Kafka. Brokers use this
//!   id to repair segments, so the ClusterAction permission also authorizes such a fetch.
//! - Records in remote storage (KIP-405) are included only once they are downloaded, so they do not
//!   delay local records. If all partitions of a fetch need a download, the fetch's maximum wait is
//!   at least `remote.fetch.max.wait.ms`.
//! - This handler ignores the fields that only the metadata quorum uses (cluster id, directory id
//!   and high watermark).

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
use partitions::Few;
use protocol::ErrorCode;
use reading::{Fetch, Visit};
use request::{Asked, Reader};
use round::Round;
use std::sync::Arc;
use targets::{Access, Target, add_targets};

/// Returns the consumer's rack and listener, from which a preferred read replica is chosen. Returns
/// `None` if the consumer sent no rack, or if rack-aware replica selection is disabled.
fn place_of(broker: &Broker, call: &Call, rack: Option<String>) -> Option<ReaderPlace> {
    let rack = rack?;
    let listener = call.context.connection.listener.as_str().to_owned();
    selects_replicas(broker).then_some(ReaderPlace { rack, listener })
}

/// Returns whether the broker is configured to redirect consumers to followers in their rack.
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
        // Read the ACL version before any topic is authorized, so that the session's next fetch
        // notices a concurrent ACL change.
        Access::ByTopic => asked.session.acl_version = broker.authorizer.version(),
    }
    let now_ms = broker.environment.clock.monotonic_ms();
    let is_readable = |topic: &_| targets::is_readable(&broker, &call.context, topic);
    let mut session = match broker.fetch_sessions.begin(asked.session, now_ms, &is_readable) {
        Ok(session) => session,
        Err(error) => return response::session_refusal(&call, error),
    };
    let mut targets = Few::with_capacity(session.partitions().len());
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
