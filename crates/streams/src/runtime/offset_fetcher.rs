//! Fetches the committed offsets of the tasks that a thread starts.
//!
//! A fetch includes the metadata of whole topics, so tasks that start together share one fetch.
//!
//! Invariant: a task only receives offsets from a request that was sent after the task's call.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use client::group::GroupOffsets;
use client::{TopicPartition, Uuid};
use protocol::Collect;
use tokio::sync::{mpsc, oneshot};

use super::fault::retry;
use crate::task::Offsets;

/// Offsets and the ids of their topics. They may include the partitions of other tasks.
pub(super) type Committed = (Offsets, BTreeMap<TopicPartition, Uuid>);

type Request = (BTreeSet<TopicPartition>, oneshot::Sender<Arc<Committed>>);

/// A handle of a background task, which ends when all handles are dropped.
#[derive(Clone)]
pub(super) struct OffsetFetcher {
    group: Arc<GroupOffsets>,
    requests: mpsc::UnboundedSender<Request>,
}

impl OffsetFetcher {
    pub(super) fn start(group: Arc<GroupOffsets>) -> Self {
        let (requests, queue) = mpsc::unbounded_channel();
        net::spawn(fetch_batches(Arc::clone(&group), queue));
        Self { group, requests }
    }

    pub(super) async fn fetch(
        &self,
        inputs: &BTreeSet<TopicPartition>,
    ) -> client::Result<Arc<Committed>> {
        let (sender, response) = oneshot::channel();
        let _ = self.requests.send((inputs.clone(), sender));
        match response.await {
            Ok(committed) => Ok(committed),
            // Retry separately, so that an open transaction delays only its own tasks.
            Err(_) => retry(|| self.group.committed_with_ids(inputs)).await.map(Arc::new),
        }
    }
}

async fn fetch_batches(group: Arc<GroupOffsets>, mut queue: mpsc::UnboundedReceiver<Request>) {
    let mut batch = Vec::new();
    while queue.recv_many(&mut batch, usize::MAX).await > 0 {
        let (inputs, senders): (Vec<_>, Vec<_>) = batch.drain(..).unzip();
        let partitions = inputs.into_iter().flatten().collect_set();
        if let Ok(committed) = group.committed_with_ids(&partitions).await.map(Arc::new) {
            senders.into_iter().for_each(|sender| _ = sender.send(Arc::clone(&committed)));
        }
    }
}
