//! The stop of a node, in the order that loses nothing.
//!
//! Departure from Kafka: a broker stops waiting for its controlled shutdown when the quorum is
//! gone, as when all nodes are stopped at once. It still waits for a controller failover.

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

/// The time for requests in flight to be answered. One that waits longer waits for something that a
/// node which stops can not bring about.
const DRAIN: Duration = Duration::from_secs(5);
/// The same without a quorum. No ISR can shrink then, so a write that waits for a stopped follower
/// never completes.
const DRAIN_WITHOUT_QUORUM: Duration = Duration::from_millis(200);
/// The time without a heartbeat response after which the voters are probed.
const PROBE_DELAY: Duration = Duration::from_secs(1);
/// Long enough for a retransmitted SYN. With the delay it exceeds the default session, so a broker
/// that is only cut off from a working quorum has been fenced when it stops waiting.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);
const PROBE_INTERVAL: Duration = Duration::from_millis(250);
/// A pipeline holds the requests of about this time.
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
        // A configured `broker.session.timeout.ms` is the outage that the operator wants to bridge.
        let has_default_session = replication.silence_ms_min.is_some();
        let quorum = node.metadata_log.quorum();
        tokio::select! {
            biased;
            () = take_leave(&mut node.failures, &broker.lifecycle) => {}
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
    // Other nodes that copy the metadata log are answered now that it has ended.
    for server in node.controller_servers {
        server.drain(drain).await;
    }
    drop(node.watch);
    drop(node.metrics);
}

/// Asks the controller for the stop, unless a fatal error comes first: the controller may be what
/// has failed.
async fn take_leave(failures: &mut FatalErrors, lifecycle: &BrokerLifecycle) {
    tokio::select! {
        biased;
        failure = failures.next() => warn!("stop node: {failure}"),
        let_go = lifecycle.shut_down() => if let Err(reason) = let_go {
            warn!("stop node: {reason}");
        },
    }
}

/// Completes when heartbeats get no response and too few voters are reachable to elect a leader.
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

/// Lets pipelined Produce requests complete. The broker will not learn the outcome of those that
/// the leadership change interrupts, and a producer without idempotence would duplicate them all.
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
