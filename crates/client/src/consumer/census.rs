//! Remembers the partitions that existed when the consumer began to read a topic.
//!
//! Kafka's default of `auto.offset.reset=latest` is meant to skip the records from before the
//! consumer's start. In a partition that is created later, it instead skips the records that are
//! written until the consumer notices the partition. Without the property, such a partition
//! therefore starts at its beginning.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::task::Context;

use net::SpawnInSet;
use protocol::{Collect, ErrorCode, Uuid};
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::polling::poll_task;
use crate::cluster::{Cluster, Metadata};
use crate::group::RETRY_BACKOFF;
use crate::record::TopicPartition;

pub(super) struct Census {
    cluster: Cluster,
    /// The topics that have been listed or are being listed.
    requested: BTreeSet<String>,
    has_requested_all: bool,
    /// The id and the number of partitions of each topic, when it was first listed.
    first_seen: BTreeMap<String, (Uuid, usize)>,
    /// Whether a topic that `first_seen` lacks did not exist.
    is_complete: bool,
    listings: JoinSet<Option<Listing>>,
}

/// The metadata for these topics, or for all topics.
struct Listing(Option<Vec<String>>, Arc<Metadata>);

impl Census {
    pub(super) fn new(cluster: &Cluster) -> Self {
        Self {
            cluster: cluster.clone(),
            requested: BTreeSet::new(),
            has_requested_all: false,
            first_seen: BTreeMap::new(),
            is_complete: false,
            listings: JoinSet::new(),
        }
    }

    /// Starts to list those of the topics that have not been listed yet.
    pub(super) fn list<'a>(&mut self, topics: impl IntoIterator<Item = &'a String>) {
        let new = topics.into_iter().filter(|name| !self.requested.contains(*name));
        let new = new.cloned().collect_set();
        if !new.is_empty() && !self.has_requested_all {
            self.requested.extend(new.iter().cloned());
            self.start(Some(Vec::from_iter(new)));
        }
    }

    /// Starts to list all topics, for a subscription to a pattern.
    pub(super) fn list_all(&mut self) {
        if !std::mem::replace(&mut self.has_requested_all, true) {
            self.start(None);
        }
    }

    /// Applies the listings that have ended, and returns whether all have.
    pub(super) fn poll_listed(&mut self, context: &mut Context<'_>) -> bool {
        while let Some(listing) = poll_task(&mut self.listings, context) {
            listing.into_iter().for_each(|listing| self.apply(listing));
        }
        self.listings.is_empty()
    }

    /// Whether the partition was created, alone or with its topic, after the first listing.
    pub(super) fn has_appeared(&self, partition: &TopicPartition) -> bool {
        let Some(&(id, count)) = self.first_seen.get(&partition.topic) else {
            return self.is_complete;
        };
        let current = self.cluster.metadata().topic(&partition.topic).map(|topic| topic.id);
        usize::try_from(partition.partition).is_ok_and(|index| index >= count)
            || current.is_some_and(|current| current != id && !current.is_zero() && !id.is_zero())
    }

    fn start(&mut self, topics: Option<Vec<String>>) {
        let cluster = self.cluster.clone();
        self.listings.spawn_boxed(async move {
            loop {
                let listed = match &topics {
                    Some(all) => cluster.refresh(&Vec::from_iter(all.iter().map(|it| &**it))).await,
                    None => cluster.refresh_all().await,
                };
                match listed {
                    Err(error) if error.is_retriable() => sleep(RETRY_BACKOFF).await,
                    // The consumer's own requests report any other error.
                    listed => return Some(Listing(topics, listed.ok()?)),
                }
            }
        });
    }

    fn apply(&mut self, Listing(topics, metadata): Listing) {
        self.is_complete |= topics.is_none();
        let all = || metadata.topics().map(|topic| topic.name.to_string()).collect();
        for name in topics.unwrap_or_else(all) {
            let is_denied =
                metadata.topic_error(&name) == Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED);
            let seen = match metadata.topic(&name) {
                Some(topic) => (topic.id, topic.partitions.len()),
                None if is_denied => (Uuid::ZERO, usize::MAX),
                None => (Uuid::ZERO, 0),
            };
            self.first_seen.entry(name).or_insert(seen);
        }
    }
}
