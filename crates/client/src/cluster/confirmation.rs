//! Checks metadata with several brokers, because a broker that is cut off from the controller
//! reports stale metadata. All brokers are queried before a caller concludes that a topic was
//! recreated or that a partition is lost. The leader of a partition is checked with its followers.
//!
//! `agreement` decides whether the responses confirm a topic id. The caller handles retries.
//!
//! Invariants:
//! - If all topic ids are as expected, no request is sent beyond the refresh itself.
//! - Only the returned snapshot is confirmed. Any other refresh may put a stale id into the cache.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use protocol::generated::MetadataRequest;
use protocol::{Collect, ErrorCode, Uuid};
use tokio::time::{Instant, timeout, timeout_at};

use super::agreement::{confirming_broker, reported_id};
use super::discovery::{METADATA_VERSION, Scope, metadata_request};
use super::{Cluster, Metadata, Node, Purpose, Response};
use crate::error::{Error, Result};
use crate::join::join_all;
use crate::record::TopicPartition;

/// The timeout for a connection, and then again for the response. With a common timeout, a slow
/// handshake would leave the request too little time, which retires the connection each time.
const STEP_TIMEOUT: Duration = Duration::from_secs(2);

impl Cluster {
    /// As [`Self::refresh`], for topics with the ids that the caller's offsets or state belong to.
    /// A topic may be listed with several ids, and an unknown id is zero.
    ///
    /// A broker that is cut off from the controller may report the id of a deleted topic. If a
    /// topic has another id than expected, all brokers therefore get the request. The id is
    /// confirmed if more than half of the unfenced brokers respond, and all of them agree.
    /// Otherwise the topic has the retriable error `INCONSISTENT_TOPIC_ID` in the returned
    /// snapshot; see [`Metadata::check_confirmed`]. [`Self::metadata`] may still have a stale id.
    ///
    /// # Errors
    /// When no node responds.
    pub async fn refresh_confirmed(&self, expected: &[(&str, Uuid)]) -> Result<Arc<Metadata>> {
        let names: Vec<&str> = expected.iter().map(|(name, _)| *name).collect();
        let refreshed = self.refresh(&names).await?;
        self.confirm(refreshed, expected).await
    }

    /// As [`Self::refresh_confirmed`], but confirms every id, for a caller that expects none.
    ///
    /// # Errors
    /// When no node responds.
    pub async fn refresh_agreed(&self, topics: &[&str]) -> Result<Arc<Metadata>> {
        let expected = Vec::from_iter(topics.iter().map(|name| (*name, Uuid::ZERO)));
        let refreshed = self.refresh(topics).await?;
        self.confirm_topics(refreshed, &expected, topics.iter().copied().collect_set()).await
    }

    /// Asks the followers of these partitions for their leader, and caches any later leader epoch.
    /// The topics must be cached.
    ///
    /// A broker that is cut off from the controller still reports itself as the leader, with an end
    /// offset below records that its successor has committed. The successor is one of its
    /// followers. A follower that does not respond is left out.
    pub async fn confirm_leaders(&self, partitions: &[TopicPartition]) {
        let cached = self.metadata();
        let known = || {
            partitions.iter().filter_map(|it| {
                let topic = cached.topic(&it.topic)?;
                Some((topic, topic.partition(it.partition)?))
            })
        };
        let followers =
            known().flat_map(|(_, it)| it.replicas.iter().filter(|id| Some(**id) != it.leader));
        let followers = followers.copied().collect_set();
        let names = partitions.iter().map(|it| it.topic.clone()).collect_set();
        let request = metadata_request(Scope::Named, &names);
        let mut exchanges = Vec::new();
        for node in followers.into_iter().filter_map(|id| cached.node(id)) {
            exchanges.push(self.request_from(node, &request, STEP_TIMEOUT));
        }
        for (report, response) in join_all(exchanges).await.into_iter().flatten() {
            let is_later = known().any(|(topic, partition)| {
                let reported =
                    report.topic_by_id(topic.id).and_then(|it| it.partition(partition.index));
                reported.is_some_and(|it| it.leader_epoch > partition.leader_epoch)
            });
            if is_later && let Ok(response) = response.decode() {
                // The report was merged from the same response, so this cannot fail.
                let _ = self.update(|cached| cached.merged(&response, false, Instant::now()));
            }
        }
    }

    /// Whether all brokers report, within `wait`, that the topic is unknown or that the partition
    /// has a lower leader epoch than in the cache. A healthy partition costs one request.
    pub(crate) async fn is_lost(&self, partition: &TopicPartition, wait: Duration) -> bool {
        let (cached, deadline) = (self.metadata(), Instant::now() + wait);
        let epoch = |metadata: &Metadata| {
            Some(metadata.topic(&partition.topic)?.partition(partition.partition)?.leader_epoch)
        };
        let lower_epochs = 0..epoch(&cached).unwrap_or(0);
        let names = BTreeSet::from([partition.topic.clone()]);
        let request = metadata_request(Scope::Named, &names);
        for node in cached.nodes() {
            let exchange = timeout_at(deadline, self.request_from(node, &request, wait));
            let Ok(Some((report, _))) = exchange.await else { return false };
            if report.topic_error(&partition.topic) != Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
                && !epoch(&report).is_some_and(|it| lower_epochs.contains(&it))
            {
                return false;
            }
        }
        !cached.nodes().is_empty()
    }

    /// As [`Self::refresh_confirmed`], given the result of a refresh of these topics.
    pub(crate) async fn confirm(
        &self,
        refreshed: Arc<Metadata>,
        expected: &[(&str, Uuid)],
    ) -> Result<Arc<Metadata>> {
        let unexpected = unexpected_topics(&refreshed, expected);
        self.confirm_topics(refreshed, expected, unexpected).await
    }

    async fn confirm_topics<'a>(
        &self,
        refreshed: Arc<Metadata>,
        expected: &[(&'a str, Uuid)],
        mut unexpected: BTreeSet<&'a str>,
    ) -> Result<Arc<Metadata>> {
        if unexpected.is_empty() {
            return Ok(refreshed);
        }
        let names: BTreeSet<String> =
            expected.iter().map(|(name, _)| (*name).to_owned()).collect_set();
        let request = metadata_request(Scope::Named, &names);
        let mut exchanges = Vec::new();
        for node in refreshed.nodes() {
            exchanges.push(self.request_from(node, &request, STEP_TIMEOUT));
        }
        let outcomes = join_all(exchanges).await;
        let (mut reports, mut responses) = (BTreeMap::new(), BTreeMap::new());
        for (node, outcome) in refreshed.nodes().iter().zip(outcomes) {
            if let Some((report, response)) = outcome {
                reports.insert(node.id, report);
                responses.insert(node.id, (&node.address, response));
            }
        }
        let mut metadata = Arc::clone(&refreshed);
        let confirming = unexpected.iter().find_map(|name| confirming_broker(&reports, name));
        if let Some((address, response)) = confirming.and_then(|id| responses.remove(&id)) {
            let response = response.decode()?;
            metadata = self.update(|cached| cached.merged(&response, false, Instant::now()))?;
            self.prefer(address);
            // This response may differ from the first one in other topics too.
            unexpected.extend(unexpected_topics(&metadata, expected));
        }
        for name in unexpected {
            if confirming_broker(&reports, name).is_none() {
                self.warn_of_unconfirmed(name, refreshed.nodes(), &reports);
                Arc::make_mut(&mut metadata).mark_unconfirmed(name);
            }
        }
        Ok(metadata)
    }

    /// A broker's valid response, both as metadata of its own and for a merge into the cache.
    async fn request_from<'a>(
        &self,
        node: &Node,
        request: &MetadataRequest<'a>,
        step_timeout: Duration,
    ) -> Option<(Metadata, Response<MetadataRequest<'a>>)> {
        let connecting = self.connection_to(&node.address, Purpose::CONTROL);
        let connection = timeout(step_timeout, connecting).await.ok()?.ok()?;
        let sending = connection.send(request, METADATA_VERSION);
        let response = timeout(step_timeout, sending).await.ok()?.ok()?;
        let report = {
            let decoded = response.decode().ok()?;
            Error::check(decoded.error_code, None).ok()?;
            Metadata::default().merged(&decoded, false, Instant::now()).ok()?
        };
        Some((report, response))
    }

    fn warn_of_unconfirmed(&self, topic: &str, nodes: &[Node], reports: &BTreeMap<i32, Metadata>) {
        let Some(repeats) = self.0.unconfirmed_topics.note(topic.to_owned()) else {
            return;
        };
        let describe = |node: &Node| match reports.get(&node.id).map(|it| reported_id(it, topic)) {
            Some(Some(id)) => format!("broker {} reports id {id}", node.id),
            Some(None) => format!("broker {} reports no id", node.id),
            None => format!("broker {} does not respond", node.id),
        };
        let brokers = Vec::from_iter(nodes.iter().map(describe)).join(", ");
        tracing::warn!("Cannot confirm that topic {topic} was recreated: {brokers}{repeats}");
    }
}

/// The topics that have an id, which differs from one that is expected.
fn unexpected_topics<'a>(metadata: &Metadata, expected: &[(&'a str, Uuid)]) -> BTreeSet<&'a str> {
    let unexpected = expected.iter().filter(|(name, id)| {
        !id.is_zero() && reported_id(metadata, name).is_some_and(|reported| reported != *id)
    });
    unexpected.map(|(name, _)| *name).collect_set()
}
