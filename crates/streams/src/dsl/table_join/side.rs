//! The processor that joins the changes of one table with the values of the other.
//!
//! A lookup can see changes that the other table has not forwarded yet, either because that table
//! has a cache or because one record updates both tables. Java's rules then lose deletions, and
//! compute old values that were never results. In such a join, the two processors therefore share
//! the last result of each key that has changed since the last checkpoint. For any other key, the
//! last result is the join of the values that the key had at that checkpoint.
//!
//! Invariants:
//! - The old value of a change is the new value of the previous change of its key.
//! - After a flush, the last result of each key is the join of the key's current values. The last
//!   change of a key already carries the current value of its own table. If the other table may
//!   have changed without forwarding anything, the flush repeats the lookup for that change.
//! - If old values are sent, a key has no result as long as the joiner fails on the key's values.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::mem;
use std::sync::{Arc, Mutex};

use foldhash::HashMap;
use protocol::sync::lock;

use super::{Joiner, none_on_panic};
use crate::dsl::change::Change;
use crate::dsl::lineage::{Basis, Getter};
use crate::dsl::stored::Changes;
use crate::error::{ErrorKind, Result, catch_panic};
use crate::layout::ChangelogRetention;
use crate::processor::{NodeFactory, Processor, node_factory};
use crate::record::{Data, Origin, Record};
use crate::serdes::{Serde, encode};
use crate::state::{Store, Timestamped};

/// A join requests a commit when the first results of its tracked keys have about this size. They
/// also stand for the values of its lookups, which cannot be serialized.
const RESULT_BYTES_MAX: usize = 16 << 20;
/// One result in so many is serialized to estimate that size.
const SAMPLE_INTERVAL: usize = 16;

/// The definition of the processor of the table with values `V`.
pub(super) struct Rules<K, V, T, R> {
    /// The same for both processors of a join.
    pub(super) name: String,
    pub(super) other: Getter<K, T>,
    pub(super) joiner: Joiner<V, T, R>,
    pub(super) is_outer: bool,
    pub(super) is_other_outer: bool,
    pub(super) sends_old_values: bool,
    /// That of both tables. None selects Java's rules.
    pub(super) basis: Option<Basis>,
}

enum Mode<K, V, T, R> {
    /// Until the first record, which a parent can forward before this node is initialized.
    Undecided,
    /// Lookups only see forwarded values, so Java's rules are right.
    Stateless,
    Tracking(Tracker<K, V, T, R>),
}

struct SideProcessor<K, V, T, R> {
    rules: Arc<Rules<K, V, T, R>>,
    mode: Mode<K, V, T, R>,
}

/// Its maps have serialized keys. Each of them has an uncommitted write, which limits their size.
struct Tracker<K, V, T, R> {
    rules: Arc<Rules<K, V, T, R>>,
    results: Arc<Mutex<Results<R>>>,
    /// The stores of the other table, or none if lookups are not repeated.
    watched: Vec<Store>,
    /// The last lookup of each key since the last flush.
    lookups: HashMap<Vec<u8>, Lookup<K, V>>,
}

struct Results<R> {
    /// With the sequence number of the key's last change on either side.
    by_key: HashMap<Vec<u8>, (u64, Last<R>)>,
    sequence: u64,
    kept_count: usize,
    estimated_bytes: usize,
}

/// The last result of a key.
#[derive(Clone)]
enum Last<R> {
    /// As at the last checkpoint.
    Unchanged,
    Absent,
    /// The value is only kept if old values are sent.
    Present(Option<R>),
}

struct Lookup<K, V> {
    key: K,
    value: Option<V>,
    /// The timestamp of the value that was found, if any.
    found_timestamp: Option<i64>,
    /// The hash of the result, if that value comes from several stores.
    result_hash: Option<u64>,
    origin: Origin,
    sequence: u64,
    /// That of the watched stores.
    write_count: u64,
}

impl<K: Serde, V: Data, T: Data, R: Serde> Rules<K, V, T, R> {
    pub(super) fn processor(self) -> NodeFactory {
        let rules = Arc::new(self);
        node_factory(move || SideProcessor { rules: Arc::clone(&rules), mode: Mode::Undecided })
    }

    fn mode(self: &Arc<Self>, context: &mut Changes<K, R>) -> Mode<K, V, T, R> {
        let Some(basis) = &self.basis else { return Mode::Stateless };
        if !basis.shares_source && !context.task_stores(&basis.stores).any(Store::is_cached) {
            return Mode::Stateless;
        }
        let mut watched = Vec::from_iter(context.task_stores(&self.other.basis.stores).cloned());
        let has_cache = watched.iter().any(Store::is_cached);
        // A window that has expired or was suppressed since a lookup must not count as deleted.
        let has_windows = watched
            .iter()
            .any(|it| matches!(it.spec().format.retention(), ChangelogRetention::Windowed { .. }));
        let repeats_lookups = match watched.len() {
            1 => has_cache,
            _ if has_windows => watched.iter().all(Store::is_cached),
            _ => has_cache || basis.shares_source,
        };
        if !repeats_lookups {
            watched.clear();
        }
        let results = Mutex::new(Results {
            by_key: HashMap::default(),
            sequence: 0,
            kept_count: 0,
            estimated_bytes: 0,
        });
        let (rules, results) = (Arc::clone(self), context.share(&self.name, results));
        Mode::Tracking(Tracker { rules, results, watched, lookups: HashMap::default() })
    }

    /// Whether Java forwards a result for a change.
    fn has_result(&self, change: &Change<V>, found: Option<&Timestamped<T>>) -> bool {
        found.is_some() || self.is_outer && (change.new.is_some() || change.old.is_some())
    }

    fn join(&self, value: Option<&V>, found: Option<&Timestamped<T>>) -> Option<R> {
        (self.joiner)(value, found.map(|found| &found.value))
    }

    fn look_up(&self, key: &K, context: &mut Changes<K, R>) -> Result<Option<Timestamped<T>>> {
        let context =
            if self.basis.is_some() { context.for_table_join() } else { context.untyped() };
        self.other.get(&context, key)
    }

    /// Whether a failure that the handler skips deletes the result. Otherwise later nodes would
    /// keep a value that no later change can compute as its old value.
    const fn deletes_on_failure(&self) -> bool {
        self.sends_old_values && self.basis.is_some()
    }

    fn new_result(
        &self,
        value: Option<&V>,
        found: Option<&Timestamped<T>>,
        context: &mut Changes<K, R>,
    ) -> Result<Option<R>> {
        match catch_panic(|| Ok(self.join(value, found))) {
            Err(error) if self.deletes_on_failure() => context.handle(error).map(|()| None),
            result => result,
        }
    }

    fn old_result(&self, value: Option<&V>, found: Option<&Timestamped<T>>) -> Option<R> {
        let join = || self.sends_old_values.then(|| self.join(value, found)).flatten();
        if self.deletes_on_failure() { none_on_panic(join) } else { join() }
    }

    fn remember(&self, result: Option<&R>) -> Last<R> {
        result.map_or(Last::Absent, |it| Last::Present(self.sends_old_values.then(|| it.clone())))
    }

    /// The result at the last checkpoint. With old values, `record` must be the first change of its
    /// key since then. Without them, this table is assumed to have had the key.
    fn checkpointed(
        &self,
        record: &Record<K, Change<V>>,
        context: &mut Changes<K, R>,
    ) -> Result<Last<R>> {
        let old = record.value.old.as_ref();
        if self.sends_old_values && old.is_none() && !self.is_other_outer {
            return Ok(Last::Absent);
        }
        let found = self.other.get(&context.at_checkpoint(), &record.key)?;
        Ok(if self.sends_old_values {
            self.join(old, found.as_ref()).map_or(Last::Absent, |it| Last::Present(Some(it)))
        } else {
            found.map_or(Last::Absent, |_| Last::Present(None))
        })
    }
}

impl<K: Serde, V: Data, T: Data, R: Serde> Processor<K, Change<V>> for SideProcessor<K, V, T, R> {
    type Key = K;
    type Value = Change<R>;

    fn process(&mut self, record: Record<K, Change<V>>, context: &mut Changes<K, R>) -> Result<()> {
        let Self { rules, mode } = self;
        if record.value.is_superseded(context) {
            return Ok(());
        }
        if matches!(mode, Mode::Undecided) {
            *mode = rules.mode(context);
        }
        let found = rules.look_up(&record.key, context)?;
        if let Mode::Tracking(tracker) = mode {
            return tracker.process(record, found, context);
        }
        if !rules.has_result(&record.value, found.as_ref()) {
            return Ok(());
        }
        let new = rules.new_result(record.value.new.as_ref(), found.as_ref(), context)?;
        let change = Change::new(new, rules.old_result(record.value.old.as_ref(), found.as_ref()));
        let timestamp = result_timestamp(record.timestamp, found.as_ref());
        context.forward(record.with_value(change).with_timestamp(timestamp))
    }

    fn flush(&mut self, context: &mut Changes<K, R>) -> Result<()> {
        let Mode::Tracking(tracker) = &mut self.mode else { return Ok(()) };
        tracker.flush(context)?;
        if context.is_checkpointing() {
            // The other processor may still need the results. They are freed with its tracker.
            context.unshare(&self.rules.name);
            self.mode = Mode::Undecided;
        }
        Ok(())
    }
}

impl<K: Serde, V: Data, T: Data, R: Serde> Tracker<K, V, T, R> {
    fn process(
        &mut self,
        mut record: Record<K, Change<V>>,
        found: Option<Timestamped<T>>,
        context: &mut Changes<K, R>,
    ) -> Result<()> {
        let (rules, bytes) = (&self.rules, encode(&record.key)?.unwrap_or_default());
        let (previous, mut last) = lock(&self.results).get(&bytes);
        let was_kept = matches!(last, Last::Present(_));
        let has_result = rules.has_result(&record.value, found.as_ref());
        let must_delete = !has_result && self.must_delete(&bytes, previous, &record.value);
        if matches!(last, Last::Unchanged) && (rules.sends_old_values || must_delete) {
            last = match catch_panic(|| rules.checkpointed(&record, context)) {
                // The application has failed on these values before, so they have no result.
                Err(error) if error.kind() == ErrorKind::Processing => Last::Absent,
                last => last?,
            };
        }
        let is_forwarded = has_result || must_delete && matches!(last, Last::Present(_));
        let change = if is_forwarded {
            let new = rules.new_result(record.value.new.as_ref(), found.as_ref(), context)?;
            let old = mem::replace(&mut last, rules.remember(new.as_ref()));
            Some(Change::new(new, old.into_value()))
        } else {
            None
        };
        let new = change.as_ref().and_then(|change| change.new.as_ref());
        let timestamp = result_timestamp(record.timestamp, found.as_ref());
        if let Some(result) = new
            && !was_kept
            && (rules.sends_old_values || !self.watched.is_empty())
            && lock(&self.results).is_full_with(result)
        {
            context.commit();
        }
        let sequence = lock(&self.results).set(bytes.clone(), last);
        if !self.watched.is_empty() {
            let mut origin = context.origin().clone();
            if !origin.headers.is_empty() {
                origin.headers = origin.headers.detached();
            }
            let (key, value) = (record.key.clone(), record.value.new.take());
            let write_count = self.write_count();
            let found_timestamp = found.as_ref().map(|it| it.timestamp);
            let result_hash =
                if found.is_some() && self.watched.len() > 1 { hash(new).ok() } else { None };
            self.lookups.insert(
                bytes,
                Lookup { key, value, found_timestamp, result_hash, origin, sequence, write_count },
            );
        }
        change.map_or(Ok(()), |it| context.forward(record.with_value(it).with_timestamp(timestamp)))
    }

    /// Whether a change without a match cannot leave the deletion of a result to the other side.
    fn must_delete(&self, bytes: &[u8], previous: u64, change: &Change<V>) -> bool {
        let is_right_of_left_join = self.rules.is_other_outer && !self.rules.is_outer;
        // The other table may never forward the value that the previous change has found.
        let had_match = |it: &Lookup<K, V>| it.sequence == previous && it.found_timestamp.is_some();
        change.new.is_none() && !is_right_of_left_join
            || self.lookups.get(bytes).is_some_and(had_match)
    }

    /// Repeats the lookups that may be outdated, in their original order.
    fn flush(&mut self, context: &mut Changes<K, R>) -> Result<()> {
        let write_count = self.write_count();
        let lookups = mem::take(&mut self.lookups).into_iter();
        let mut lookups = Vec::from_iter(lookups.filter(|it| it.1.write_count != write_count));
        lookups.sort_unstable_by_key(|(_, lookup)| lookup.sequence);
        lookups.into_iter().try_for_each(|(bytes, lookup)| {
            context.on_behalf_of(lookup.origin.clone(), |it| self.correct(bytes, lookup, it))
        })
    }

    /// Forwards the change of the result, if this was the last lookup of its key and is outdated.
    fn correct(
        &self,
        bytes: Vec<u8>,
        lookup: Lookup<K, V>,
        context: &mut Changes<K, R>,
    ) -> Result<()> {
        let (latest, last) = lock(&self.results).get(&bytes);
        if latest != lookup.sequence {
            return Ok(());
        }
        let correction = match catch_panic(|| self.correction(&lookup, context)) {
            Ok(correction) => correction,
            Err(error) => {
                context.handle(error)?;
                self.rules.deletes_on_failure().then_some((None, None))
            }
        };
        let Some((new, current_timestamp)) = correction else { return Ok(()) };
        if new.is_none() && matches!(last, Last::Absent) {
            return Ok(());
        }
        let remembered = self.rules.remember(new.as_ref());
        lock(&self.results).set(bytes, remembered);
        let Lookup { key, found_timestamp, origin, .. } = lookup;
        // A versioned table would ignore a correction that is older than the result.
        let timestamp = found_timestamp.max(current_timestamp);
        let timestamp = timestamp.map_or(origin.timestamp, |it| it.max(origin.timestamp));
        let value = Change::new(new, last.into_value());
        context.forward(Record { key, value, timestamp, headers: origin.headers })
    }

    /// Repeats a lookup. If it is outdated, returns the result and the timestamp of the new match.
    fn correction(
        &self,
        lookup: &Lookup<K, V>,
        context: &mut Changes<K, R>,
    ) -> Result<Option<(Option<R>, Option<i64>)>> {
        let current = self.rules.look_up(&lookup.key, context)?;
        let join = || self.rules.join(lookup.value.as_ref(), current.as_ref());
        let timestamp = current.as_ref().map(|it| it.timestamp);
        let is_same = match (lookup.result_hash, &current) {
            // The handler has already seen a failure that leaves the result as it is.
            (Some(earlier), Some(_)) => earlier == hash(none_on_panic(join).as_ref())?,
            // One store forwards every update of a key that it still has.
            _ => lookup.found_timestamp == timestamp,
        };
        Ok((!is_same).then(|| (join(), timestamp)))
    }

    fn write_count(&self) -> u64 {
        self.watched.iter().map(Store::write_count).sum()
    }
}

impl<R: Serde> Results<R> {
    /// Counts a result that is kept, and returns whether a commit should free them all.
    fn is_full_with(&mut self, result: &R) -> bool {
        if self.kept_count.is_multiple_of(SAMPLE_INTERVAL) {
            self.estimated_bytes +=
                SAMPLE_INTERVAL * encode(result).ok().flatten().map_or(0, |it| it.len());
        }
        self.kept_count += 1;
        self.estimated_bytes > RESULT_BYTES_MAX
    }

    fn get(&self, key: &[u8]) -> (u64, Last<R>) {
        self.by_key.get(key).cloned().unwrap_or((0, Last::Unchanged))
    }

    /// Returns the sequence number of the change.
    fn set(&mut self, key: Vec<u8>, last: Last<R>) -> u64 {
        self.sequence += 1;
        self.by_key.insert(key, (self.sequence, last));
        self.sequence
    }
}

impl<R> Last<R> {
    fn into_value(self) -> Option<R> {
        if let Self::Present(value) = self { value } else { None }
    }
}

fn result_timestamp<T>(timestamp: i64, found: Option<&Timestamped<T>>) -> i64 {
    found.map_or(timestamp, |found| found.timestamp.max(timestamp))
}

fn hash<R: Serde>(result: Option<&R>) -> Result<u64> {
    let bytes = result.map_or(Ok(None), encode)?;
    Ok(BuildHasherDefault::<DefaultHasher>::new().hash_one(bytes))
}
