//! The processor that joins the records of one stream with the window store of the other stream.
//!
//! Invariants:
//! - As in Java, a late record is not dropped. It is joined with all records that have not expired.
//! - A match removes the other record from the unmatched records, so that it has no second result.

use std::marker::PhantomData;
use std::sync::{Arc, Mutex};

use protocol::sync::lock;

use super::options::JoinWindows;
use super::unmatched::Unmatched;
use super::unmatched_store::{Side, UnmatchedStore};
use crate::error::Result;
use crate::processor::{Context, DropReason, NodeFactory, Processor, node_factory};
use crate::record::{Data, Record};
use crate::serdes::{Serde, decode};
use crate::state::WindowStore;

/// Computes a result from the values of this and the other side, if the kind of join has one.
pub(super) type Joiner<K, V, W, R> =
    Arc<dyn Fn(&K, Option<&V>, Option<&W>) -> Option<R> + Send + Sync>;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Inner,
    Left,
    Outer,
}

/// The part of the definition of a join that is the same for both sides.
#[derive(Clone)]
pub(super) struct Join {
    pub(super) kind: Kind,
    pub(super) windows: JoinWindows,
    /// None for an inner join.
    pub(super) unmatched_store: Option<Arc<str>>,
}

/// Receives values `V`, and joins them with stored values `W`.
pub(super) struct JoinSide<K, V, W, R> {
    join: Join,
    side: Side,
    other_store: Arc<str>,
    joiner: Joiner<K, V, W, R>,
    /// Shared with the other side in this task. Set by `init`, unless the join is an inner join.
    unmatched: Option<Arc<Mutex<Unmatched>>>,
    key: PhantomData<fn(K)>,
}

impl Kind {
    /// Whether a record of this side has a result without a match.
    pub(super) fn emits_unmatched(self, side: Side) -> bool {
        self == Self::Outer || (self == Self::Left && side == Side::Left)
    }
}

impl<K: Serde, V: Serde, W: Serde, R: Data> JoinSide<K, V, W, R> {
    pub(super) fn factory(
        join: &Join,
        side: Side,
        other_store: &Arc<str>,
        joiner: Joiner<K, V, W, R>,
    ) -> NodeFactory {
        let (join, other_store) = (join.clone(), Arc::clone(other_store));
        node_factory(move || Self {
            join: join.clone(),
            side,
            other_store: Arc::clone(&other_store),
            joiner: Arc::clone(&joiner),
            unmatched: None,
            key: PhantomData,
        })
    }

    fn join(
        &self,
        record: Record<K, V>,
        mut unmatched: Option<(&mut Unmatched, UnmatchedStore)>,
        context: &mut Context<K, R>,
    ) -> Result<()> {
        let JoinWindows { before_ms, after_ms, .. } = self.join.windows;
        let (earlier_ms, later_ms) = match self.side {
            Side::Left => (before_ms, after_ms),
            Side::Right => (after_ms, before_ms),
        };
        let end = record.timestamp.saturating_add(later_ms).max(0);
        let times = record.timestamp.saturating_sub(earlier_ms).max(0)..=end;
        let others: WindowStore<K, W> = context.store(&self.other_store)?;
        let mut matches = others.fetch(&record.key, times)?.peekable();
        while let Some(found) = matches.next() {
            let (time, other) = found?;
            if let Some((unmatched, store)) = &unmatched {
                unmatched.remove(store, time, self.side.opposite(), &record.key)?;
            }
            let timestamp = record.timestamp.max(time);
            let Some(result) = (self.joiner)(&record.key, Some(&record.value), Some(&other)) else {
                continue;
            };
            if matches.peek().is_none() {
                return context.forward(record.with_value(result).with_timestamp(timestamp));
            }
            let (key, headers) = (record.key.clone(), record.headers.clone());
            context.forward(Record { key, value: result, timestamp, headers })?;
        }
        match unmatched.as_mut().filter(|_| self.join.kind.emits_unmatched(self.side)) {
            Some((unmatched, _)) if end < unmatched.stream_time() => {
                self.forward_alone(record, context)
            }
            Some((unmatched, store)) => unmatched.add(store, self.side, &record),
            None => Ok(()),
        }
    }

    /// Forwards the results of the unmatched records whose windows have closed. As in Java, they
    /// have the headers of the current record.
    fn emit_closed(
        &self,
        current: &Record<K, V>,
        unmatched: &mut Unmatched,
        store: &UnmatchedStore,
        context: &mut Context<K, R>,
    ) -> Result<()> {
        unmatched.take_closed(store, self.side, context.wall_clock_ms(), |waiting, value| {
            let key = decode(Some(waiting.key()), "stored key")?;
            let result = if waiting.side == self.side {
                (self.joiner)(&key, Some(&decode(Some(value), "stored value")?), None)
            } else {
                (self.joiner)(&key, None, Some(&decode(Some(value), "stored value")?))
            };
            let Some(value) = result else { return Ok(()) };
            let headers = current.headers.clone();
            context.forward(Record { key, value, timestamp: waiting.timestamp, headers })
        })
    }

    fn forward_alone(&self, record: Record<K, V>, context: &mut Context<K, R>) -> Result<()> {
        let result = (self.joiner)(&record.key, Some(&record.value), None);
        result.map_or(Ok(()), |result| context.forward(record.with_value(result)))
    }
}

impl<K: Serde, V: Serde, W: Serde, R: Data> Processor<K, V> for JoinSide<K, V, W, R> {
    type Key = K;
    type Value = R;

    fn init(&mut self, context: &mut Context<K, R>) -> Result<()> {
        if let Some(name) = &self.join.unmatched_store {
            let has_right = self.join.kind.emits_unmatched(Side::Right);
            let (store, is_throttled) = (context.store(name)?, context.throttles_joins());
            let unmatched = Unmatched::new(&store, self.join.windows, has_right, is_throttled)?;
            let unmatched = context.share(name, Mutex::new(unmatched));
            protocol::mutant!(tasks_share_the_stream_time_of_a_join: unmatched = {
                // All tasks of one topology have the same allocation of the name.
                type Named = (Arc<str>, Arc<Mutex<Unmatched>>);
                static ALL: Mutex<Vec<Named>> = Mutex::new(Vec::new());
                let mut all = lock(&ALL);
                all.push((Arc::clone(name), Arc::clone(&unmatched)));
                let first = all.iter().find(|it| Arc::ptr_eq(&it.0, name));
                first.map_or(unmatched, |it| Arc::clone(&it.1))
            });
            self.unmatched = Some(unmatched);
        }
        Ok(())
    }

    fn process(&mut self, record: Record<K, V>, context: &mut Context<K, R>) -> Result<()> {
        let mut unmatched = self.unmatched.as_deref().map(lock);
        if record.key.is_null() || record.value.is_null() {
            let timestamp = record.timestamp;
            if record.value.is_null() {
                context.drop_record(DropReason::NullValue, String::new);
            } else if self.join.kind.emits_unmatched(self.side) {
                self.forward_alone(record, context)?;
            } else {
                context.drop_record(DropReason::NullKey, String::new);
            }
            if let Some(unmatched) = &mut unmatched {
                unmatched.advance_stream_time(timestamp);
            }
            return Ok(());
        }
        let Some((unmatched, name)) = unmatched.as_mut().zip(self.join.unmatched_store.as_ref())
        else {
            return self.join(record, None, context);
        };
        unmatched.advance_stream_time(record.timestamp);
        let store = context.store(name)?;
        if record.timestamp == unmatched.stream_time() {
            self.emit_closed(&record, unmatched, &store, context)?;
        }
        self.join(record, Some((unmatched, store)), context)
    }
}
