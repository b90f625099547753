//! Produce (key 0), versions 3 to 13: appends a producer's record batches to the logs of the
//! partitions that this broker leads. Versions 0 to 2 are always advertised, but are rejected
//! unless legacy clients are enabled. These versions carry message sets, which the broker converts
//! to batches.
//!
//! - With `acks=0`, the broker sends no response. An error then closes the connection, so that the
//!   producer notices the error. With `acks=1`, the broker responds after the append. With
//!   `acks=-1`, it responds when the ISR has the batch, or with REQUEST_TIMED_OUT after the
//!   request's timeout. Any other value gets INVALID_REQUIRED_ACKS.
//! - A leader that is cut off from the cluster fails waiting and new `acks=-1` requests with
//!   NOT_LEADER_OR_FOLLOWER, so that producers look for the next leader. In Kafka, producers wait
//!   until the request times out. If an appended batch has no producer id, the broker first waits
//!   to learn whether the batch was committed, because a retry would duplicate it.
//! - After the process was paused, `acks=0` and `acks=1` requests wait up to 5 s for the leadership
//!   to be confirmed, because Klamm's controller replaces a silent leader sooner than Kafka's does.
//!   In those 5 s, and before a planned change of leader, `acks=1` also waits for the followers.
//! - With `acks=-1`, a batch waits before its append while the followers are far behind.
//! - A request may have one batch of magic 2 for each partition. zstd is allowed from version 7 on
//!   (KIP-110). Null records get INVALID_RECORD, whereas Kafka fails on them.
//! - From version 8 on, the response lists the individual records that were rejected (KIP-467).
//!   From version 10 on, it names the current leader if this broker is not the leader (KIP-951).
//!   From version 13 on, topics are identified by id, and an unknown id gets UNKNOWN_TOPIC_ID
//!   (KIP-516).
//! - Writes to internal topics get INVALID_TOPIC_EXCEPTION unless the client id is
//!   `__admin_client`, as in Kafka.
//! - The request's memory is released as soon as the batches are in the logs, before the wait for
//!   replication.
//! - If a request lists a partition twice, both batches are appended. Kafka appends only the last
//!   batch.
//! - A topic may require schemas. A record without a schema then gets INVALID_RECORD, and a batch
//!   whose schema cannot be looked up gets NOT_ENOUGH_REPLICAS, which all clients retry.
//! - A transaction's first batch for a partition waits until the transaction coordinator has added
//!   the partition to the transaction (from version 12 on, KIP-890). Earlier versions wait until
//!   the coordinator has confirmed that the partition is in the transaction, unless verification is
//!   disabled. The next request on the connection waits as well.

#[path = "00_produce/appends.rs"]
mod appends;
#[path = "00_produce/backpressure.rs"]
mod backpressure;
#[path = "00_produce/in_doubt.rs"]
mod in_doubt;
#[path = "00_produce/order.rs"]
mod order;
#[path = "00_produce/plan.rs"]
mod plan;
#[path = "00_produce/produced.rs"]
mod produced;
#[path = "00_produce/schemas.rs"]
mod schemas;
#[cfg(test)]
#[path = "00_produce/tests.rs"]
mod tests;
#[path = "00_produce/transactions.rs"]
mod transactions;

use crate::api::leadership_check::LeadershipCheck;
use crate::api::{Call, Unanswerable, later};
use crate::broker::Broker;
use net::server::Handled;
use plan::Plan;
use produced::Produced;
use replica::Acks;
use std::sync::Arc;
use std::time::Duration;

pub(super) async fn handle(broker: Arc<Broker>, call: Call) -> Result<Handled, Unanswerable> {
    let mut plan = Plan::of(&broker, &call)?;
    if schemas::is_required(&plan) {
        Box::pin(schemas::validate(&broker, &mut plan, call.frame.bytes())).await;
    }
    if let Some(transaction) = plan.transaction.take() {
        // Box the future, so that the many requests without a transaction do not pay for its size.
        Box::pin(transactions::confirm(&broker, transaction, &mut plan.topics)).await;
    }
    if plan.acks != Some(Acks::All)
        && let Some(check) = LeadershipCheck::after_pause(&broker, plan.partitions())
    {
        Box::pin(check.settle()).await;
    }
    let Call { context, mut frame, throttle, .. } = call;
    let mut produced = Produced {
        throttle,
        acks: plan.acks,
        timeout: Duration::from_millis(plan.timeout_ms),
        request_bytes: frame.bytes().len(),
        topics: appends::append(&broker, &context, plan, frame.bytes_mut()).await,
        context,
    };
    drop(frame);
    let has_waits = produced.is_waiting();
    if !has_waits && !produced.await_replicas_after_pause(&broker) {
        return Ok(Handled::Done(produced.answer(&broker)?));
    }
    Ok(later(async move {
        produced.wait(&broker).await;
        if has_waits && produced.await_replicas_after_pause(&broker) {
            Box::pin(produced.wait(&broker)).await;
        }
        produced.answer(&broker)
    }))
}
