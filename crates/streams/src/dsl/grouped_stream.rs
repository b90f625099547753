//! Aggregations of a stream by key, without windows.
//!
//! An aggregate has the highest timestamp of its records.

use std::marker::PhantomData;
use std::sync::Arc;

use super::change::{Change, non_null};
use super::graph::Cursor;
use super::materialized::Materialized;
use super::repartition::{Grouping, Repartition, Repartitioned};
use super::stored::{Stored, Update, updater};
use super::stream::Stream;
use super::table::Table;
use crate::error::{BoxError, Error};
use crate::processor::DropReason;
use crate::record::Data;
use crate::serdes::Serde;

pub(super) const AGGREGATE: &str = "KSTREAM-AGGREGATE-";
pub(super) const REDUCE: &str = "KSTREAM-REDUCE-";

/// A stream that is grouped by key (Java's `KGroupedStream`).
///
/// Its aggregations drop records with a null key or value. An aggregate that is null deletes its
/// key.
#[derive(Clone)]
pub struct GroupedStream<K, V> {
    pub(super) cursor: Cursor,
    pub(super) grouping: Grouping,
    types: PhantomData<fn() -> (K, V)>,
}

impl<K: Data, V: Data> Stream<K, V> {
    /// Groups by a new key, through a repartition topic.
    pub fn group_by<K2: Serde>(
        &self,
        selector: impl Fn(&K, &V) -> K2 + Send + Sync + 'static,
    ) -> GroupedStream<K2, V>
    where
        V: Serde,
    {
        GroupedStream::new(self.select_key(selector).cursor, self.cursor.next_name.clone())
    }

    /// Groups by the current key, through a repartition topic only if the key may have changed.
    pub fn group_by_key(&self) -> GroupedStream<K, V>
    where
        K: Serde,
        V: Serde,
    {
        let mut cursor = self.cursor.clone();
        let name = cursor.next_name.take();
        GroupedStream::new(cursor, name)
    }
}

impl<K: Serde, V: Serde> GroupedStream<K, V> {
    fn new(cursor: Cursor, name: Option<String>) -> Self {
        Self { cursor, grouping: Grouping::new(name), types: PhantomData }
    }

    /// Names the processor of the aggregation that is applied to the result.
    #[must_use]
    pub fn name_next(&self, name: &str) -> Self {
        Self { cursor: self.cursor.name_next(name), ..self.clone() }
    }

    /// Counts the records of each key.
    pub fn count(&self, store: impl Into<Materialized>) -> Table<K, i64> {
        let store = store.into();
        store.skip_count_name(&self.cursor, AGGREGATE);
        self.aggregate(|| 0, |_, _, count| count + 1, store)
    }

    /// Combines the values of each key. `reducer` gets the result so far and the next value.
    pub fn reduce(
        &self,
        reducer: impl Fn(V, &V) -> V + Send + Sync + 'static,
        store: impl Into<Materialized>,
    ) -> Table<K, V> {
        self.try_reduce(move |old, value| Ok(reducer(old, value)), store)
    }

    /// As [`Self::reduce`]. An error leaves the result unchanged, and goes to the processing error
    /// handler.
    pub fn try_reduce(
        &self,
        reducer: impl Fn(V, &V) -> Result<V, BoxError> + Send + Sync + 'static,
        store: impl Into<Materialized>,
    ) -> Table<K, V> {
        let update = folding(move |_, value: &V, old: Option<V>| {
            let new = old.clone().map_or_else(|| Ok(value.clone()), |old| reducer(old, value))?;
            Ok(Change::new(non_null(new), old))
        });
        self.fold(REDUCE, &store.into(), update)
    }

    /// Folds the values of each key into an aggregate, which starts as `initializer()`.
    pub fn aggregate<A: Serde>(
        &self,
        initializer: impl Fn() -> A + Send + Sync + 'static,
        aggregator: impl Fn(&K, &V, A) -> A + Send + Sync + 'static,
        store: impl Into<Materialized>,
    ) -> Table<K, A> {
        self.try_aggregate(
            initializer,
            move |key, value, old| Ok(aggregator(key, value, old)),
            store,
        )
    }

    /// As [`Self::aggregate`]. An error leaves the aggregate unchanged, and goes to the processing
    /// error handler.
    pub fn try_aggregate<A: Serde>(
        &self,
        initializer: impl Fn() -> A + Send + Sync + 'static,
        aggregator: impl Fn(&K, &V, A) -> Result<A, BoxError> + Send + Sync + 'static,
        store: impl Into<Materialized>,
    ) -> Table<K, A> {
        self.fold(AGGREGATE, &store.into(), aggregation(initializer, aggregator))
    }

    /// The parent of an aggregation with this store, after a repartition topic if one is needed.
    /// Java generates the names of the store and the processor before this call.
    pub(super) fn partitioned(&self, store_name: &str) -> Cursor {
        if !self.cursor.needs_repartition {
            return self.cursor.clone();
        }
        let repartition = Repartition::new(&self.cursor, self.grouping.topic_prefix(store_name));
        self.grouping.source(|| repartition.add(&self.cursor, Repartitioned::<K, V>::new()))
    }

    fn fold<A: Serde>(
        &self,
        prefix: &str,
        store: &Materialized,
        update: Update<K, V, A>,
    ) -> Table<K, A> {
        let stored = Stored::key_value(store, &self.cursor, prefix);
        let name = self.cursor.operator_name(prefix);
        let parent = self.partitioned(stored.name());
        stored.add(&parent, name, move |emitter| updater(emitter, Arc::clone(&update)))
    }
}

pub(super) fn aggregation<K: Serde, V: Serde, A: Serde>(
    initializer: impl Fn() -> A + Send + Sync + 'static,
    aggregator: impl Fn(&K, &V, A) -> Result<A, BoxError> + Send + Sync + 'static,
) -> Update<K, V, A> {
    folding(move |key, value, old: Option<A>| {
        // As in Java, the old value of a new key is the initial aggregate.
        let old = old.unwrap_or_else(&initializer);
        Ok(Change::new(non_null(aggregator(key, value, old.clone())?), non_null(old)))
    })
}

fn folding<K: Serde, V: Serde, A: Serde>(
    fold: impl Fn(&K, &V, Option<A>) -> Result<Change<A>, BoxError> + Send + Sync + 'static,
) -> Update<K, V, A> {
    Arc::new(move |record, stored, context| {
        if record.value.is_null() {
            context.drop_record(DropReason::NullValue, String::new);
            return Ok(None);
        }
        let timestamp = record.timestamp.max(stored.as_ref().map_or(0, |old| old.timestamp));
        let change = fold(&record.key, &record.value, stored.map(|old| old.value));
        Ok(Some(record.with_value(change.map_err(Error::processing)?).with_timestamp(timestamp)))
    })
}
