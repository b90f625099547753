//! Produce (key 0), versions 3 to 13: record batches of producers go to the logs of the partitions
//! that this node leads. Versions 0 to 2 are advertised in any case, and refused unless old clients
//! are served; they bring message sets, which become batches.
//!
//! - acks=0 has no answer; an error then closes the connection, so that the producer notices.
//!   acks=1 answers after the append, acks=-1 when the in-sync replicas have it, or in time with
//!   REQUEST_TIMED_OUT. Anything else is INVALID_REQUIRED_ACKS.
//! - A leader that is cut off from the cluster answers acks=-1 with NOT_LEADER_OR_FOLLOWER, and
//!   takes no more of them, so that producers look for the next leader. In Kafka they wait until
//!   the request times out. An appended batch without a producer id first waits for its outcome.
//! - After a pause of the process, acks=0 and acks=1 wait until the leadership is confirmed,
//!   because the controller replaces a silent leader sooner than Kafka's does.
//! - With acks=-1 a batch waits before its append while the followers are far behind.
//! - A partition takes one batch of magic 2 in a request; zstd from version 7 on (KIP-110). Records
//!   that are null are INVALID_RECORD; Kafka fails on them.
//! - From version 8 on single records are named that were refused (KIP-467), from 10 on who leads
//!   instead (KIP-951), and from 13 on topics are named by id (KIP-516): UNKNOWN_TOPIC_ID.
//! - Internal topics are INVALID_TOPIC_EXCEPTION but for the client id `__admin_client`, as in
//!   Kafka.
//! - The bytes of a request are given back as soon as they are in the logs, before the wait.
//! - A partition that is named twice gets both batches; Kafka appends the last one only.
//! - A topic may require schemas: a record without one is INVALID_RECORD, and a batch whose schema
//!   cannot be looked up is NOT_ENOUGH_REPLICAS, which all clients retry.
//!
//! - The first batch of a transaction for a partition waits until the transaction coordinator has
//!   confirmed that the partition takes part, or from version 12 on has it take part (KIP-890). The
//!   next request of the connection waits as well.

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
        // On the heap, because few requests need it.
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
    if !produced.is_waiting() {
        return Ok(Handled::Done(produced.answer(&broker)?));
    }
    Ok(later(async move {
        produced.wait(&broker).await;
        produced.answer(&broker)
    }))
}
