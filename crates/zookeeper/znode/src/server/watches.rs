//! The watches of one server's connections. They are soft state: a client sets them again after a
//! reconnect.
//!
//! Invariant: a connection gets one event for a change, however many of its watches match.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;

use protocol::Collect;

use crate::path;
use crate::wire::{ConnectionId, EventType};

/// A set of the kinds of watches that a connection has on one path.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct WatchKinds(u8);

#[derive(Debug, Default)]
pub struct Watches {
    by_path: BTreeMap<Arc<str>, BTreeMap<ConnectionId, WatchKinds>>,
    by_connection: BTreeMap<ConnectionId, BTreeSet<Arc<str>>>,
    /// The recursive watches again, so that an event skips the other watches of its ancestors.
    recursive: BTreeMap<Arc<str>, BTreeSet<ConnectionId>>,
    count: u64,
}

impl WatchKinds {
    pub const DATA: Self = Self(0x1);
    pub const CHILDREN: Self = Self(0x2);
    pub const PERSISTENT: Self = Self(0x4);
    pub const RECURSIVE: Self = Self(0x8);
    pub const ALL: Self = Self(0xf);

    pub const fn intersects(self, other: Self) -> bool {
        self.0 & other.0 != 0
    }

    #[must_use]
    pub const fn with(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }
}

impl Watches {
    pub(super) fn add(&mut self, connection: ConnectionId, path: &str, kind: WatchKinds) {
        let known = self.by_path.get_key_value(path);
        let path = known.map_or_else(|| path.into(), |(path, _)| Arc::clone(path));
        if kind == WatchKinds::RECURSIVE {
            self.recursive.entry(Arc::clone(&path)).or_default().insert(connection);
        }
        self.by_connection.entry(connection).or_default().insert(Arc::clone(&path));
        let kinds = self.by_path.entry(path).or_default().entry(connection).or_default();
        self.count += u64::from((kind.0 & !kinds.0).count_ones());
        kinds.0 |= kind.0;
    }

    pub(super) fn remove(&mut self, connection: ConnectionId, path: &str, kinds: WatchKinds) {
        let Some(watchers) = self.by_path.get_mut(path) else { return };
        let Some(remaining) = watchers.get_mut(&connection) else { return };
        self.count -= u64::from((remaining.0 & kinds.0).count_ones());
        remaining.0 &= !kinds.0;
        if remaining.0 == 0 {
            watchers.remove(&connection);
            self.by_connection.get_mut(&connection).map(|paths| paths.remove(path));
        }
        if watchers.is_empty() {
            self.by_path.remove(path);
        }
        if kinds.intersects(WatchKinds::RECURSIVE)
            && let Some(watchers) = self.recursive.get_mut(path)
            && watchers.remove(&connection)
            && watchers.is_empty()
        {
            self.recursive.remove(path);
        }
    }

    pub(super) fn remove_connection(&mut self, connection: ConnectionId) {
        for path in self.by_connection.remove(&connection).unwrap_or_default() {
            self.remove(connection, &path, WatchKinds::ALL);
        }
    }

    /// The connections that watch an event. Their one-time watches are removed.
    pub(super) fn trigger(&mut self, kind: EventType, path: &str) -> BTreeSet<ConnectionId> {
        let one_time = match kind {
            EventType::NODE_CHILDREN_CHANGED => WatchKinds::CHILDREN,
            EventType::NODE_DELETED => WatchKinds::DATA.with(WatchKinds::CHILDREN),
            _ => WatchKinds::DATA,
        };
        let watchers = self.by_path.get(path).into_iter().flatten();
        let watchers = watchers.filter(|it| it.1.intersects(one_time.with(WatchKinds::PERSISTENT)));
        let mut triggered = watchers.map(|(connection, _)| *connection).collect_set();
        for connection in &triggered {
            self.remove(*connection, path, one_time);
        }
        if kind != EventType::NODE_CHILDREN_CHANGED {
            triggered
                .extend(path::ancestry(path).filter_map(|it| self.recursive.get(it)).flatten());
        }
        triggered
    }

    pub(super) fn kinds(&self, connection: ConnectionId, path: &str) -> WatchKinds {
        let kinds = self.by_path.get(path).and_then(|watchers| watchers.get(&connection));
        kinds.copied().unwrap_or_default()
    }

    /// The number of watches; each kind counts.
    pub const fn count(&self) -> u64 {
        self.count
    }

    /// The watched paths from `start` on, in ascending order, and their watchers.
    pub fn starting_at(
        &self,
        start: &str,
    ) -> impl Iterator<Item = (&Arc<str>, &BTreeMap<ConnectionId, WatchKinds>)> {
        self.by_path.range::<str, _>((Bound::Included(start), Bound::Unbounded))
    }

    /// All watches, sorted by path.
    pub fn iter(&self) -> impl Iterator<Item = (&str, ConnectionId, WatchKinds)> {
        self.by_path.iter().flat_map(|(path, watchers)| {
            watchers.iter().map(move |(connection, kinds)| (&**path, *connection, *kinds))
        })
    }
}
