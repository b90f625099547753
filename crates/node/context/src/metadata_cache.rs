//! The cluster's metadata as this node has applied them, for handlers of requests.
//!
//! Not the job of this module: reading the metadata log, and acting on what changed in it.
//!
//! Invariant: the node's partitions and coordinators have applied what is seen here.

use crate::lost_brokers::LostBrokers;
use metadata::image::MetadataImage;
use metadata::image::{ConfigResource, NO_LEADER, ResourceKind};
use net::peer::ExpectedNode;
use net::sharded::Sharded;
use net::timers::Timers;
use net::transport::Address;
use protocol::ids::{BrokerId, Offset};
use protocol::sync::lock;
use protocol::topic::TopicIdPartition;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex};
use tokio::select;
use tokio::sync::watch;

/// The latest image; readers take it whole and never wait.
#[derive(Debug)]
pub struct MetadataCache {
    /// None in tests of parts, whose peers are not checked.
    cluster_id: Option<Arc<str>>,
    published: watch::Sender<Arc<Published>>,
    /// Copies of `published`, each with its own reference count.
    copies: Sharded<Mutex<Arc<Published>>>,
    /// The end of the image that is being applied, or was last.
    applied_end: AtomicI64,
    pub lost_brokers: LostBrokers,
}

/// An image and where in the metadata log it stands.
#[derive(Debug, Clone)]
pub struct Published {
    pub image: MetadataImage,
    /// The offset behind the last record in it.
    pub end_offset: Offset,
    /// The version of the quorum's own records, which stands in a control record of the log and so
    /// in no image.
    pub kraft_version: i16,
    /// The time at which the last record was appended, in milliseconds since 1970.
    pub appended_ms: Option<i64>,
}

impl Published {
    /// The age of the last record; 0 before the first.
    pub fn lag_ms(&self, now_ms: i64) -> i64 {
        self.appended_ms.map_or(0, |appended_ms| now_ms.saturating_sub(appended_ms).max(0))
    }

    /// Looks up the values that a group has of its own.
    pub fn group_values<'a>(&'a self, group: &str) -> impl Fn(&str) -> Option<&'a str> + use<'a> {
        let resource = ConfigResource { kind: ResourceKind::GROUP, name: group.to_owned() };
        let own = self.image.configs().of(&resource);
        move |name| own?.get(name).map(String::as_str)
    }

    /// The leader of a partition, if the partition exists and has a leader.
    pub fn leader_of(&self, id: TopicIdPartition) -> Option<BrokerId> {
        let leader = self.image.topics().partition(id.topic_id, id.partition)?.leader;
        (leader != NO_LEADER).then_some(BrokerId(leader))
    }

    /// The address of a broker on a listener.
    pub fn address_of(&self, broker: BrokerId, listener: &str) -> Option<Address> {
        let broker = self.image.cluster().broker(broker.0)?;
        let endpoint = broker.endpoint(listener)?;
        Some(Address::new(endpoint.host.clone(), endpoint.port))
    }
}

impl Default for Published {
    fn default() -> Self {
        Self {
            image: MetadataImage::default(),
            end_offset: Offset::ZERO,
            kraft_version: 0,
            appended_ms: None,
        }
    }
}

impl Default for MetadataCache {
    fn default() -> Self {
        Self {
            cluster_id: None,
            published: watch::Sender::new(Arc::new(Published::default())),
            copies: Sharded::default(),
            applied_end: AtomicI64::new(0),
            lost_brokers: LostBrokers::default(),
        }
    }
}

impl MetadataCache {
    /// An empty cache for a node of this cluster.
    pub fn of_cluster(cluster_id: &str) -> Self {
        Self { cluster_id: Some(cluster_id.into()), ..Self::default() }
    }

    pub fn cluster_id(&self) -> Option<&str> {
        self.cluster_id.as_deref()
    }

    /// The identity that a connection to this broker has to verify.
    pub fn expected_node(&self, broker: BrokerId) -> Option<ExpectedNode> {
        Some(ExpectedNode { cluster_id: self.cluster_id.clone()?, node_id: broker.0 })
    }

    /// The metadata in effect.
    pub fn current(&self) -> Arc<Published> {
        Arc::clone(&lock(self.copies.own()))
    }

    /// The metadata in effect, but for the moment after a broker was lost: then those with the
    /// leaders that take its place. A client such as franz-go that is told of the old ones does not
    /// ask again for 5 s.
    pub async fn settled(&self, timers: &Timers) -> Arc<Published> {
        let mut lost = self.lost_brokers.subscribe();
        loop {
            lost.mark_unchanged();
            let published = self.current();
            let Some(until) = self.lost_brokers.awaited_until(&published.image) else {
                return published;
            };
            select! {
                _ = self.until(|next| next.end_offset > published.end_offset) => {}
                _ = lost.changed() => {}
                () = timers.sleep_until(until) => {}
            }
        }
    }

    /// Notes that the node begins to apply the image that ends here.
    pub(crate) fn begin_to_apply(&self, end_offset: Offset) {
        self.applied_end.store(end_offset.0, Ordering::Relaxed);
    }

    /// The end of the image that is being applied: a version of the metadata that all brokers count
    /// alike.
    pub fn applied_end(&self) -> Offset {
        Offset(self.applied_end.load(Ordering::Relaxed))
    }

    /// Puts the next image into effect.
    pub fn publish(&self, next: Published) {
        // The previous image is freed outside the locks.
        let _previous = self.current();
        self.published.send_modify(|published| {
            // All copies change together, or a task could see an older image on its next thread.
            let mut copies: Vec<_> = self.copies.iter().map(lock).collect();
            copies.iter_mut().for_each(|copy| **copy = Arc::new(next.clone()));
            *published = Arc::new(next);
        });
    }

    /// Waits until everything below `end_offset` is in effect.
    pub async fn wait_until_applied(&self, end_offset: Offset) -> Arc<Published> {
        self.until(|published| published.end_offset >= end_offset).await
    }

    /// Waits until what is in effect is so.
    pub async fn until(&self, is_so: impl Fn(&Published) -> bool) -> Arc<Published> {
        let mut published = self.published.subscribe();
        let found = published.wait_for(|published| is_so(published));
        Arc::clone(&found.await.expect("the sender is held by self"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn who_waits_for_an_offset_gets_the_image_that_reaches_it() {
        let cache = Arc::new(MetadataCache::default());
        let waiting = net::spawn({
            let cache = Arc::clone(&cache);
            async move { cache.wait_until_applied(Offset(5)).await.end_offset }
        });
        for end_offset in [Offset(3), Offset(7)] {
            let image = MetadataImage::default();
            cache.publish(Published { image, end_offset, ..Published::default() });
            tokio::task::yield_now().await;
        }
        assert_eq!(waiting.await.unwrap(), Offset(7));
        assert_eq!(cache.current().end_offset, Offset(7));
    }
}
