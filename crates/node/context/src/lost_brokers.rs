//! Brokers whose connection to this one has just ended although the metadata say that they are
//! there. They have probably died, and other leaders are about to be elected.
//!
//! Not the job of this module: waiting for these; the metadata cache does that.
//!
//! Invariant: a broker is awaited for no longer than `ELECTED_WITHIN` after its connection has
//! ended, whatever becomes of it.

use metadata::image::MetadataImage;
use protocol::ids::BrokerId;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::Instant;

/// Several times what elections take. Other requests on the connection of the client wait too.
const ELECTED_WITHIN: Duration = Duration::from_millis(500);

/// The brokers, and when their connections ended.
#[derive(Debug, Default)]
pub struct LostBrokers(watch::Sender<BTreeMap<BrokerId, Instant>>);

impl LostBrokers {
    /// Notes that a connection to this broker has ended, or that there is none.
    pub fn lose(&self, broker: BrokerId) {
        self.0.send_if_modified(|lost| {
            let count = lost.len();
            lost.entry(broker).or_insert_with(Instant::now);
            lost.len() > count
        });
    }

    /// Notes that the broker has answered.
    pub fn find(&self, broker: BrokerId) {
        self.0.send_if_modified(|lost| lost.remove(&broker).is_some());
    }

    /// Tells of every change.
    pub fn subscribe(&self) -> watch::Receiver<BTreeMap<BrokerId, Instant>> {
        self.0.subscribe()
    }

    /// The time until which the leaders are awaited that take the place of those in this image.
    pub(crate) fn awaited_until(&self, image: &MetadataImage) -> Option<Instant> {
        let lost = self.0.borrow();
        let awaited = lost.iter().filter(|(broker, _)| image.cluster().is_alive(broker.0));
        let until = awaited.map(|(_, since)| *since + ELECTED_WITHIN).max();
        until.filter(|until| *until > Instant::now())
    }
}
