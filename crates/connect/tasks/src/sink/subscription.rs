//! Subscribes a sink's consumer, and passes the changes of its assignment to the task's loop.

use std::sync::Arc;

use client::Consumer;
use client::consumer::{Rebalance, RebalanceListener};
use connect_api::{Error, Result, TopicPartition};
use java::Pattern;
use tokio::sync::{mpsc, oneshot};

use crate::catalog::distinct_items;
use crate::kafka::kafka_error;
use crate::task::TaskContext;

/// A change of the assignment. The rebalance waits, and the consumer returns no records, until
/// this is dropped.
pub(super) struct Change {
    pub(super) kind: ChangeKind,
    pub(super) partitions: Vec<TopicPartition>,
    _done: oneshot::Sender<()>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ChangeKind {
    Assigned,
    Revoked,
    Lost,
}

struct Listener(mpsc::UnboundedSender<Change>);

pub(super) fn subscribe(
    context: &Arc<TaskContext>,
    consumer: &mut Consumer,
) -> Result<mpsc::UnboundedReceiver<Change>> {
    let (sender, changes) = mpsc::unbounded_channel();
    consumer.set_rebalance_listener(Listener(sender)).map_err(kafka_error("subscribe"))?;
    let topics = distinct_items(context.connector.config(), "topics");
    let subscribed = if topics.is_empty() {
        let pattern = Pattern::new(context.connector.values.string("topics.regex"));
        let pattern = pattern.map_err(|error| Error::config(format!("topics.regex: {error}")))?;
        let context = Arc::clone(context);
        consumer.subscribe_matching(move |topic| {
            pattern.try_matches(topic).unwrap_or_else(|error| {
                context.warn("topics.regex", &format!("not consuming topic '{topic}': {error}"));
                false
            })
        })
    } else {
        consumer.subscribe(topics)
    };
    subscribed.map_err(|error| Error::config(format!("subscribe: {error}")))?;
    Ok(changes)
}

impl Listener {
    async fn pass(&self, kind: ChangeKind, rebalance: &Rebalance) -> client::Result<()> {
        let (done, handled) = oneshot::channel();
        let partitions = Vec::from_iter(rebalance.partitions().iter().cloned());
        if !partitions.is_empty() && self.0.send(Change { kind, partitions, _done: done }).is_ok() {
            let _ = handled.await;
        }
        Ok(())
    }
}

impl RebalanceListener for Listener {
    async fn on_assigned(&mut self, rebalance: &mut Rebalance) -> client::Result<()> {
        self.pass(ChangeKind::Assigned, rebalance).await
    }

    async fn on_revoked(&mut self, rebalance: &mut Rebalance) -> client::Result<()> {
        self.pass(ChangeKind::Revoked, rebalance).await
    }

    async fn on_lost(&mut self, rebalance: &mut Rebalance) -> client::Result<()> {
        self.pass(ChangeKind::Lost, rebalance).await
    }
}
