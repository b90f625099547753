//! Joins of two tables by key.
//!
//! Each side has a processor that looks up the other side, and a third processor merges their
//! changes. A result has the higher timestamp of its two values.

mod side;

use std::sync::Arc;

use super::change::{Change, non_null};
use super::graph::{Cursor, write_processor};
use super::join_key::JoinKey;
use super::lineage::{Basis, Flag, Getter, Lineage};
use super::stored::{Stored, Update};
use super::table::Table;
use crate::error::catch_panic;
use crate::optimization::Optimization;
use crate::processor::{from_fn, node_factory};
use crate::record::{Data, Record};
use crate::serdes::Serde;
use crate::state::Timestamped;
use crate::topology::Topology;
use side::Rules;

const MERGE: &str = "KTABLE-MERGE-";

/// Computes the result for the values of a key. None if the join has no entry for it.
type Joiner<A, B, R> = Arc<dyn Fn(Option<&A>, Option<&B>) -> Option<R> + Send + Sync>;

/// One of the tables of a join.
#[derive(Clone)]
struct Side<K, V> {
    node: String,
    lineage: Arc<dyn Lineage<K, V>>,
    getter: Getter<K, V>,
    /// Whether its keys have a result without a match.
    is_outer: bool,
}

/// The lineage of a join.
#[derive(Clone)]
struct Join<K, A, B, R> {
    left: Side<K, A>,
    right: Side<K, B>,
    joiner: Joiner<A, B, R>,
    stored: Option<Stored<K, R>>,
    sends_old_values: Flag,
    /// That of both tables.
    basis: Basis,
    has_java_rules: Flag,
}

impl<K: Serde, V: Data> Table<K, V> {
    /// The keys that both tables have. Their topics must have the same number of partitions.
    pub fn join<OtherKey: JoinKey<K>, T: Data, R: Serde>(
        &self,
        other: &Table<OtherKey, T>,
        joiner: impl Fn(&V, &T) -> R + Send + Sync + 'static,
    ) -> Table<K, R> {
        let joiner: Joiner<V, T, R> = Arc::new(move |left, right| non_null(joiner(left?, right?)));
        self.join_sides(OtherKey::table(other), (false, false), joiner)
    }

    /// As [`Self::join`], with all keys of this table.
    pub fn left_join<OtherKey: JoinKey<K>, T: Data, R: Serde>(
        &self,
        other: &Table<OtherKey, T>,
        joiner: impl Fn(&V, Option<&T>) -> R + Send + Sync + 'static,
    ) -> Table<K, R> {
        let joiner: Joiner<V, T, R> = Arc::new(move |left, right| non_null(joiner(left?, right)));
        self.join_sides(OtherKey::table(other), (true, false), joiner)
    }

    /// As [`Self::join`], with all keys of either table.
    pub fn outer_join<OtherKey: JoinKey<K>, T: Data, R: Serde>(
        &self,
        other: &Table<OtherKey, T>,
        joiner: impl Fn(Option<&V>, Option<&T>) -> R + Send + Sync + 'static,
    ) -> Table<K, R> {
        let joiner: Joiner<V, T, R> = Arc::new(move |left, right| match (left, right) {
            (None, None) => None,
            _ => non_null(joiner(left, right)),
        });
        self.join_sides(OtherKey::table(other), (true, true), joiner)
    }

    fn join_sides<T: Data, R: Serde>(
        &self,
        other: &Table<K, T>,
        (is_left_outer, is_right_outer): (bool, bool),
        joiner: Joiner<V, T, R>,
    ) -> Table<K, R> {
        let (cursor, graph) = (&self.cursor, &self.cursor.graph);
        let stored = self
            .next_store
            .as_ref()
            .map(|options| Stored::key_value(options, cursor, MERGE).with_windows_of(&self.cursor));
        let name = cursor.operator_name(MERGE);
        let names = [
            graph.name(cursor.next_name.as_deref(), "-join-this", "KTABLE-JOINTHIS-"),
            graph.name(cursor.next_name.as_deref(), "-join-other", "KTABLE-JOINOTHER-"),
            name.clone(),
        ];
        let (left, right) = (Side::new(self, is_left_outer), Side::new(other, is_right_outer));
        let mut basis = left.getter.basis.union(&right.getter.basis);
        basis.shares_source |= !cursor.sources.is_disjoint(&other.cursor.sources)
            || graph.applies(Optimization::MergeRepartitionTopics);
        let (sends_old_values, has_java_rules) = (Flag::default(), graph.has_java_table_changes());
        let join = Join { left, right, joiner, stored, sends_old_values, basis, has_java_rules };
        let shared = join.clone();
        let step =
            graph.add(&[cursor, &other.cursor], move |topology, _| shared.write(topology, &names));
        let cursor = Cursor {
            sources: graph.copartition(cursor, &other.cursor),
            grace_ms: cursor.grace_ms.zip(other.cursor.grace_ms).map(|(own, other)| own.max(other)),
            ..cursor.child(step, name)
        };
        Table::new(cursor, join)
    }
}

impl<K: Data, V: Data> Side<K, V> {
    fn new(table: &Table<K, V>, is_outer: bool) -> Self {
        if is_outer {
            table.lineage.enable_old_values(true);
        }
        let (node, lineage) = (table.cursor.name.clone(), Arc::clone(&table.lineage));
        Self { node, getter: lineage.getter(), lineage, is_outer }
    }
}

impl<K: Serde, A: Data, B: Data, R: Serde> Join<K, A, B, R> {
    fn rules<V, T>(
        &self,
        merge: &str,
        own: &Side<K, V>,
        other: &Side<K, T>,
        joiner: Joiner<V, T, R>,
    ) -> Rules<K, V, T, R> {
        Rules {
            name: format!("results of {merge}"),
            other: other.getter.clone(),
            joiner,
            is_outer: own.is_outer,
            is_other_outer: other.is_outer,
            sends_old_values: self.sends_old_values.is_set() && !self.has_stored_old_values(),
            basis: (!self.has_java_rules.is_set()).then(|| self.basis.clone()),
        }
    }

    fn has_stored_old_values(&self) -> bool {
        self.stored.is_some() && !self.has_java_rules.is_set()
    }

    fn write(&self, topology: &mut Topology, [this, other, merge]: &[String; 3]) {
        let Self { left, right, .. } = self;
        let joiner = Arc::clone(&self.joiner);
        let processor = self.rules(merge, left, right, Arc::clone(&joiner)).processor();
        write_processor(topology, this, processor, &[&left.node], &right.getter.stores);
        let reversed: Joiner<B, A, R> = Arc::new(move |right, left| joiner(left, right));
        let processor = self.rules(merge, right, left, reversed).processor();
        write_processor(topology, other, processor, &[&right.node], &left.getter.stores);
        let (processor, stores) = if let Some(stored) = &self.stored {
            let has_stored_old_values = self.has_stored_old_values();
            let update: Update<K, Change<R>, R> = Arc::new(move |mut record, stored, _| {
                if has_stored_old_values {
                    record.value.old = stored.map(|old| old.value);
                }
                Ok(Some(record))
            });
            stored.define(topology, update)
        } else {
            let forward = from_fn(|record: Record<K, Change<R>>, context| context.forward(record));
            (node_factory(forward), Vec::new())
        };
        write_processor(topology, merge, processor, &[this, other], &stores);
    }
}

impl<K: Data, A: Data, B: Data, R: Data> Lineage<K, R> for Join<K, A, B, R> {
    fn enable_old_values(&self, force: bool) -> bool {
        self.left.lineage.enable_old_values(true);
        self.right.lineage.enable_old_values(true);
        self.sends_old_values.set();
        self.stored.as_ref().is_none_or(|stored| stored.enable_old_values(force))
    }

    fn is_versioned(&self) -> bool {
        self.stored.as_ref().is_some_and(Stored::is_versioned)
    }

    fn getter(&self) -> Getter<K, R> {
        if let Some(stored) = &self.stored {
            return stored.getter();
        }
        let (left, right) = (self.left.getter.clone(), self.right.getter.clone());
        let joiner = Arc::clone(&self.joiner);
        let (sends_old_values, has_java_rules) =
            (self.sends_old_values.clone(), self.has_java_rules.clone());
        Getter::new([&left.stores[..], &right.stores[..]].concat(), move |context, key| {
            let (left, right) = (left.get(context, key)?, right.get(context, key)?);
            let (left, right) = (left.as_ref(), right.as_ref());
            let timestamp = left.map(|left| left.timestamp).max(right.map(|right| right.timestamp));
            let join = || joiner(left.map(|left| &left.value), right.map(|right| &right.value));
            let deletes_on_failure = sends_old_values.is_set() && !has_java_rules.is_set();
            let value = if deletes_on_failure { none_on_panic(join) } else { join() };
            Ok(value.zip(timestamp).map(|(value, timestamp)| Timestamped { value, timestamp }))
        })
        .with_basis(self.basis.clone())
    }
}

/// Recomputes a result. If the joiner panics, the join of that change reports it and has no result.
fn none_on_panic<R>(join: impl FnOnce() -> Option<R>) -> Option<R> {
    catch_panic(|| Ok(join())).ok().flatten()
}
