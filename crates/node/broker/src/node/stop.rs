//! Stops a node's components in an order that loses no data.
//!
//! Unlike in Kafka, a broker lets its followers catch up before its controlled shutdown, so that
//! the next leaders have the records that were acknowledged with `acks=1`.
//!
//! Also unlike in Kafka, a broker stops waiting for its controlled shutdown when a majority of the
//! controllers is unreachable, for example when all nodes are stopped at once. The broker still
//! waits for a controller failover, and also keeps waiting if `broker.session.timeout.ms` is set
//! explicitly.

use super::Node;
use crate::broker::Broker;
use context::fatal::FatalErrors;
use context::telemetry::BrokerState;
use controller::lifecycle::BrokerLifecycle;
use quorum::Quorum;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::{Instant, sleep};
use tracing::warn;

/// The longest wait for the in-flight requests of each listener to complete during a shutdown. A
/// request that takes longer is probably waiting for something that a stopping node cannot provide.
const DRAIN: Duration = Duration::from_secs(5);
/// The shorter wait for in-flight requests when the quorum is unreachable. No ISR can shrink
/// without a quorum, so a write that waits for a stopped follower would never complete.
const DRAIN_WITHOUT_QUORUM: Duration = Duration::from_millis(200);
/// The time without a heartbeat response after which a stopping broker probes whether the voters
/// are reachable.
const PROBE_DELAY: Duration = Duration::from_secs(1);
/// The timeout for probing the voters, which is long enough for a retransmitted TCP SYN. Together
/// with `PROBE_DELAY`, the timeout exceeds the default broker session timeout. A broker that is
/// merely cut off from a working quorum is therefore already fenced when it stops waiting.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);
const PROBE_INTERVAL: Duration = Duration::from_millis(250);
/// The longest wait for pipelined Produce requests to complete before the controlled shutdown
/// begins.
const PIPELINE_TIMEOUT: Duration = Duration::from_secs(1);

pub(super) async fn stop(mut node: Node) {
    let telemetry = Arc::clone(&node.telemetry);
    let config = node.context.config.current();
    let replication = &config.config().replication;
    let mut drain = DRAIN;
    if let Some(broker) = &node.broker
        && !node.has_failed
        && replication.controlled_shutdown
    {
        telemetry.set_broker_state(BrokerState::PendingControlledShutdown);
        end_pipelining(&broker.broker).await;
        let leave = async {
            hand_over(&broker.broker, replication.handover_timeout_ms).await;
            request_controlled_shutdown(&mut node.failures, &broker.lifecycle).await;
        };
        // Stop waiting for a lost quorum only with the default session timeout. An explicit
        // `broker.session.timeout.ms` is the length of outage that the operator wants brokers to
        // wait out.
        let has_default_session = replication.silence_ms_min.is_some();
        let quorum = node.metadata_log.quorum();
        tokio::select! {
            biased;
            () = leave => {}
            () = quorum_lost(quorum, &broker.lifecycle), if has_default_session => {
                warn!(
                    "stop node: no majority of the controllers is reachable; continuing without a \
                     controlled shutdown"
                );
                drain = DRAIN_WITHOUT_QUORUM;
            }
        }
    }
    telemetry.set_broker_state(BrokerState::ShuttingDown);
    let drained = match node.broker {
        Some(broker) => Some(broker.drain(drain).await),
        None => None,
    };
    node.follower.stop().await;
    if let Some(drained) = drained {
        drained.close().await;
    }
    if let Some(controller) = node.controller {
        controller.stop().await;
    }
    if let Err(error) = node.metadata_log.close().await {
        warn!("close metadata log: {error}");
    }
    // Close the controller listeners last. The metadata log is closed now, so the waiting fetches
    // of other nodes get their responses.
    for server in node.controller_servers {
        server.drain(drain).await;
    }
    drop(node.watch);
    drop(node.metrics);
}

/// Waits until the followers have all records that this broker has acknowledged as a leader.
async fn hand_over(broker: &Broker, timeout_ms: u64) {
    protocol::mutant!(shutdowns_interrupt_pipelines { return });
    if timeout_ms > 0
        && let count @ 1.. = broker.partitions.hand_over(timeout_ms).await
    {
        warn!(
            "stop node: the followers of {count} partitions have not caught up within {timeout_ms} \
             ms (klamm.handover.timeout.ms); the latest records that were written with acks=1 may \
             be lost"
        );
    }
}

/// Requests a controlled shutdown from the controller, and waits for the approval. Stops waiting
/// after a fatal error, because the controller may be the component that has failed.
async fn request_controlled_shutdown(failures: &mut FatalErrors, lifecycle: &BrokerLifecycle) {
    tokio::select! {
        biased;
        failure = failures.next() => warn!("stop node: {failure}"),
        let_go = lifecycle.shut_down() => if let Err(reason) = let_go {
            warn!("stop node: {reason}");
        },
    }
}

/// Completes when the broker's heartbeats get no response and too few voters are reachable to elect
/// a leader.
async fn quorum_lost(quorum: &Quorum, lifecycle: &BrokerLifecycle) {
    let start = Instant::now();
    loop {
        lifecycle.unanswered_for(PROBE_DELAY, start).await;
        let probed = Instant::now();
        let is_reachable = quorum.is_majority_reachable(PROBE_TIMEOUT).await;
        if !is_reachable && !lifecycle.membership().has_heard_since(probed) {
            return;
        }
        sleep(PROBE_INTERVAL).await;
    }
}

/// Stops pipelining Produce requests, and waits briefly for the appended batches to be committed. A
/// stopping broker may not learn the outcome of requests that the leader change interrupts, and a
/// producer that is not idempotent would then retry and duplicate all of them.
async fn end_pipelining(broker: &Broker) {
    broker.is_stopping.store(true, Ordering::Relaxed);
    protocol::mutant!(shutdowns_interrupt_pipelines { return });
    let partitions = broker.partitions.all().into_iter();
    let pending: Vec<_> = partitions.filter_map(|it| Some((it.backlog_end()?, it))).collect();
    let completed = async {
        for (append, partition) in pending {
            partition.outcome_of(append).await;
        }
    };
    _ = tokio::time::timeout(PIPELINE_TIMEOUT, completed).await;
}
