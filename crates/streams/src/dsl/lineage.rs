//! Lets a later operator request two features of a table: old values, and lookups by key.
//!
//! A table without a store passes both requests to its parents. A table that is read from a topic
//! gets a store only when it receives one of these requests.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::error::Result;
use crate::processor::Context;
use crate::state::Timestamped;

/// The way in which a table is computed.
pub(super) trait Lineage<K, V>: Send + Sync {
    /// Asks the table to send old values with its changes, and returns whether it does. Unless
    /// `force` is set, it refuses if that would require a new store.
    fn enable_old_values(&self, force: bool) -> bool;

    /// Whether the table has a versioned store, or is derived from one without a store (KIP-914).
    fn is_versioned(&self) -> bool {
        false
    }

    /// The lookup of current values. Adds the stores that it needs.
    fn getter(&self) -> Getter<K, V>;
}

/// Looks up the current value of a key of a table.
pub(super) struct Getter<K, V> {
    /// The stores that the calling processor must be connected to.
    pub(super) stores: Vec<Arc<str>>,
    /// The key-value store that has each value in the bytes in which it was first serialized.
    pub(super) verbatim_store: Option<Arc<str>>,
    pub(super) basis: Basis,
    lookup: Lookup<K, V>,
}

/// The stored tables from which a lookup computes its value.
#[derive(Clone)]
pub(super) struct Basis {
    /// Without the stores that only a function of the application uses.
    pub(super) stores: Vec<Arc<str>>,
    /// Whether one input record can update both sides of a join of these tables.
    pub(super) shares_source: bool,
}

type Found<V> = Result<Option<Timestamped<V>>>;
type Lookup<K, V> = Arc<dyn Fn(&Context<(), ()>, &K, i64) -> Found<V> + Send + Sync>;

/// A property of a node that later operators can turn on until the topology is built.
#[derive(Clone, Default)]
pub(super) struct Flag(Arc<AtomicBool>);

impl<K, V> Getter<K, V> {
    pub(super) fn new(
        stores: Vec<Arc<str>>,
        lookup: impl Fn(&Context<(), ()>, &K) -> Found<V> + Send + Sync + 'static,
    ) -> Self {
        Self::temporal(stores, move |context, key, _| lookup(context, key))
    }

    /// A getter whose `lookup` also gets the time of the requested version.
    pub(super) fn temporal(
        stores: Vec<Arc<str>>,
        lookup: impl Fn(&Context<(), ()>, &K, i64) -> Found<V> + Send + Sync + 'static,
    ) -> Self {
        let basis = Basis { stores: stores.clone(), shares_source: false };
        Self { stores, verbatim_store: None, basis, lookup: Arc::new(lookup) }
    }

    /// For a getter that calls those of other tables.
    pub(super) fn with_basis(self, basis: Basis) -> Self {
        Self { basis, ..self }
    }

    pub(super) fn get(&self, context: &Context<(), ()>, key: &K) -> Found<V> {
        self.get_as_of(context, key, i64::MAX)
    }

    /// The value at a time if the table is versioned, and otherwise the current value.
    pub(super) fn get_as_of(&self, context: &Context<(), ()>, key: &K, time: i64) -> Found<V> {
        (self.lookup)(context, key, time)
    }
}

impl<K, V> Clone for Getter<K, V> {
    fn clone(&self) -> Self {
        let (stores, verbatim_store) = (self.stores.clone(), self.verbatim_store.clone());
        Self { stores, verbatim_store, basis: self.basis.clone(), lookup: Arc::clone(&self.lookup) }
    }
}

impl Basis {
    pub(super) fn union(&self, other: &Self) -> Self {
        let stores = [&self.stores[..], &other.stores].concat();
        Self { stores, shares_source: self.shares_source || other.shares_source }
    }
}

impl Flag {
    pub(super) fn set(&self) {
        self.0.store(true, Ordering::Relaxed);
    }

    /// Returns whether the flag is set afterwards.
    pub(super) fn set_if(&self, condition: bool) -> bool {
        self.0.fetch_or(condition, Ordering::Relaxed) || condition
    }

    pub(super) fn is_set(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}
