//! The partitions of a share session as its fetches poll them. A partition without records stays
//! *parked* from one fetch to the next, so that it is not read again until something has changed.
//!
//! Invariant: a partition is parked only while the listener is registered for every event that
//! could make a record available, and has not been notified of one.

use std::sync::Arc;

use config::ShareGroupSettings;
use storage::directories::TopicIdPartition;

use partitions::{RecordsListener, RecordsWait};

/// A *place* is an index into the partitions.
pub struct Watchlist {
    /// Sorted.
    pub ids: Vec<TopicIdPartition>,
    /// The revision of the session that has these partitions.
    pub(super) revision: u64,
    pub listener: Arc<RecordsListener>,
    pub settings: ShareGroupSettings,
    /// The number of the session's fetch. It rotates the partitions, so that none starves.
    pub turn: usize,
    /// Whether the member may have left its group and rejoined since its last fetch.
    pub is_back: bool,
    parked: Vec<Option<RecordsWait>>,
}

impl Watchlist {
    pub(super) fn new(
        ids: Vec<TopicIdPartition>,
        revision: u64,
        settings: &ShareGroupSettings,
    ) -> Self {
        let parked = ids.iter().map(|_| None).collect();
        Self {
            ids,
            revision,
            listener: Arc::default(),
            settings: *settings,
            turn: 0,
            is_back: false,
            parked,
        }
    }

    pub fn park(&mut self, place: usize, wait: RecordsWait) {
        self.parked[place] = Some(wait);
    }

    pub fn unpark(&mut self, places: impl IntoIterator<Item = usize>) {
        places.into_iter().for_each(|place| self.parked[place] = None);
    }

    /// The places that are not parked, beginning with the one whose turn it is.
    pub fn due(&self) -> Vec<usize> {
        let places = self.parked.iter().enumerate().filter(|(_, wait)| wait.is_none());
        self.in_turn(places.map(|(place, _)| place).collect())
    }

    /// Orders places, and removes duplicates.
    pub fn in_turn(&self, mut places: Vec<usize>) -> Vec<usize> {
        places.sort_unstable();
        places.dedup();
        let first = self.turn.checked_rem(places.len()).unwrap_or(0);
        places.rotate_left(first);
        places
    }
}
