//! The operators, the processor and the store that time windows and sliding windows have in common.

use std::sync::Arc;

use super::closing::Closing;
use super::{
    Add, EmitStrategy, Initial, Pending, WindowedStream, Writers, aggregating, reducing,
    retention_ms,
};
use crate::dsl::change::Change;
use crate::dsl::graph::Cursor;
use crate::dsl::grouped_stream::{AGGREGATE, REDUCE};
use crate::dsl::materialized::Materialized;
use crate::dsl::stored::{Changes, Emitter, Stored};
use crate::dsl::table::Table;
use crate::error::{BoxError, Result};
use crate::processor::{NodeFactory, Processor, node_factory};
use crate::record::Record;
use crate::serdes::Serde;
use crate::state::WindowStore;
use crate::windows::{SlidingWindows, TimeWindows, Windowed};

/// Windows that all have the same size: [`TimeWindows`] and [`SlidingWindows`].
pub trait FixedWindows: Copy {
    #[doc(hidden)]
    fn shape(self) -> Shape;
}

#[doc(hidden)]
#[derive(Debug, Clone, Copy)]
pub enum Shape {
    Time(TimeWindows),
    Sliding(SlidingWindows),
}

impl FixedWindows for TimeWindows {
    fn shape(self) -> Shape {
        Shape::Time(self)
    }
}

impl FixedWindows for SlidingWindows {
    fn shape(self) -> Shape {
        Shape::Sliding(self)
    }
}

impl<K: Serde, V: Serde, W: FixedWindows> WindowedStream<K, V, W> {
    /// Counts the records of each key and window.
    pub fn count(&self, store: impl Into<Materialized>) -> Table<Windowed<K>, i64> {
        let store = store.into();
        if matches!(self.windows.shape(), Shape::Time(_)) {
            store.skip_count_name(self.cursor(), AGGREGATE);
        }
        self.aggregate(|| 0, |_, _, count| count + 1, store)
    }

    /// Combines the values of each key and window. `reducer` gets the result so far and the next
    /// value.
    pub fn reduce(
        &self,
        reducer: impl Fn(V, &V) -> V + Send + Sync + 'static,
        store: impl Into<Materialized>,
    ) -> Table<Windowed<K>, V> {
        self.try_reduce(move |result, value| Ok(reducer(result, value)), store)
    }

    /// As [`Self::reduce`]. An error leaves all windows unchanged, and goes to the processing error
    /// handler.
    pub fn try_reduce(
        &self,
        reducer: impl Fn(V, &V) -> Result<V, BoxError> + Send + Sync + 'static,
        store: impl Into<Materialized>,
    ) -> Table<Windowed<K>, V> {
        self.fold(REDUCE, &store.into(), Arc::new(|| None), reducing(reducer))
    }

    /// Folds the values of each key and window into an aggregate, which starts as `initializer()`.
    pub fn aggregate<A: Serde>(
        &self,
        initializer: impl Fn() -> A + Send + Sync + 'static,
        aggregator: impl Fn(&K, &V, A) -> A + Send + Sync + 'static,
        store: impl Into<Materialized>,
    ) -> Table<Windowed<K>, A> {
        self.try_aggregate(
            initializer,
            move |key, value, old| Ok(aggregator(key, value, old)),
            store,
        )
    }

    /// As [`Self::aggregate`]. An error leaves all windows unchanged, and goes to the processing
    /// error handler.
    pub fn try_aggregate<A: Serde>(
        &self,
        initializer: impl Fn() -> A + Send + Sync + 'static,
        aggregator: impl Fn(&K, &V, A) -> Result<A, BoxError> + Send + Sync + 'static,
        store: impl Into<Materialized>,
    ) -> Table<Windowed<K>, A> {
        let initial = Arc::new(move || Some(initializer()));
        self.fold(AGGREGATE, &store.into(), initial, aggregating(aggregator))
    }

    fn fold<A: Serde>(
        &self,
        prefix: &str,
        store: &Materialized,
        initial: Initial<A>,
        add: Add<K, V, A>,
    ) -> Table<Windowed<K>, A> {
        let shape = self.windows.shape();
        let mut stored = shape.store(store, self.cursor(), prefix);
        if self.emit_strategy == EmitStrategy::OnWindowClose {
            if shape.size_and_grace_ms().0 == i64::MAX {
                self.cursor().reject("an unlimited window cannot be emitted on close".to_owned());
            }
            stored.emit_on_close();
        }
        let name = self.cursor().operator_name(prefix);
        let parent = shape.apply(self.grouped.partitioned(stored.name()));
        stored.add(&parent, name, move |emitter| {
            shape.processor(emitter, Writers::One, Arc::clone(&initial), Arc::clone(&add))
        })
    }
}

impl Shape {
    /// Validates the windows, and defines their store.
    pub(in crate::dsl) fn store<K: Serde, A: Serde>(
        self,
        options: &Materialized,
        cursor: &Cursor,
        prefix: &str,
    ) -> Stored<Windowed<K>, A> {
        let (size_ms, _) = self.size_and_grace_ms();
        let mistake = match self {
            Self::Time(windows) => windows.mistake(),
            Self::Sliding(_) => {
                let mistake = "the size of a sliding window must be at least 1 ms";
                (size_ms == 0).then(|| mistake.to_owned())
            }
        };
        if let Some(mistake) = mistake {
            cursor.reject(mistake);
        }
        let retention_ms = retention_ms(options, cursor, self.retention_ms_min());
        let define = |name: &str| WindowStore::<K, A>::define(name, retention_ms, size_ms, false);
        Stored::new(options.store(cursor, prefix, define), |store, windowed: &Windowed<K>| {
            store.get_timestamped(&windowed.key, windowed.window.start)
        })
    }

    /// Makes the windows known to later operators.
    pub(in crate::dsl) fn apply(self, cursor: Cursor) -> Cursor {
        let (size_ms, grace_ms) = self.size_and_grace_ms();
        Cursor { grace_ms: Some(grace_ms), window_size_ms: Some(size_ms), ..cursor }
    }

    pub(in crate::dsl) fn processor<K: Serde, V: Serde, A: Serde>(
        self,
        emitter: Emitter,
        writers: Writers,
        initial: Initial<A>,
        add: Add<K, V, A>,
    ) -> NodeFactory {
        let (size_ms, grace_ms) = self.size_and_grace_ms();
        // Only a sliding window includes its end.
        let span_ms = if matches!(self, Self::Sliding(_)) { size_ms } else { size_ms - 1 };
        node_factory(move || Aggregation {
            emitter: emitter.clone(),
            writers,
            closing: emitter.emits_on_close.then(|| Closing::new(grace_ms, span_ms)),
            shape: self,
            initial: Arc::clone(&initial),
            add: Arc::clone(&add),
            observed_time: -1,
            pending: Vec::new(),
        })
    }

    fn retention_ms_min(self) -> i64 {
        let (size_ms, grace_ms) = self.size_and_grace_ms();
        match self {
            Self::Time(_) => size_ms.saturating_add(grace_ms),
            // A new window starts from a window that began up to twice the size earlier.
            Self::Sliding(_) => size_ms.saturating_mul(2).saturating_add(grace_ms),
        }
    }

    fn size_and_grace_ms(self) -> (i64, i64) {
        let (Self::Time(TimeWindows { size_ms, grace_ms, .. })
        | Self::Sliding(SlidingWindows { size_ms, grace_ms })) = self;
        (size_ms, grace_ms)
    }
}

pub(super) struct Aggregation<K, V, A> {
    pub(super) emitter: Emitter,
    writers: Writers,
    closing: Option<Closing>,
    shape: Shape,
    pub(super) initial: Initial<A>,
    pub(super) add: Add<K, V, A>,
    pub(super) observed_time: i64,
    /// Kept for its capacity.
    pub(super) pending: Vec<Pending<A>>,
}

impl<K: Serde, V: Serde, A: Serde> Processor<K, V> for Aggregation<K, V, A> {
    type Key = Windowed<K>;
    type Value = Change<A>;

    fn init(&mut self, context: &mut Changes<Self::Key, A>) -> Result<()> {
        let store: WindowStore<K, A> = context.store(&self.emitter.store)?;
        self.observed_time = match &mut self.closing {
            Some(closing) => closing.resume(&store.access.store, context),
            None => self.writers.resume_time(&store.access.store, self.shape.retention_ms_min()),
        };
        Ok(())
    }

    fn process(&mut self, record: Record<K, V>, context: &mut Changes<Self::Key, A>) -> Result<()> {
        match self.shape {
            Shape::Time(windows) => self.update_time_windows(windows, &record, context),
            Shape::Sliding(windows) => self.update_sliding_windows(windows, &record, context),
        }
    }

    fn flush(&mut self, context: &mut Changes<Self::Key, A>) -> Result<()> {
        let store: WindowStore<K, A> = context.store(&self.emitter.store)?;
        self.emitter.flush(&store.access.store, |key| store.decode_key(key), context)
    }
}

impl<K: Serde, V, A: Serde> Aggregation<K, V, A> {
    pub(super) fn emit_closed(
        &mut self,
        store: &WindowStore<K, A>,
        context: &mut Changes<Windowed<K>, A>,
    ) -> Result<()> {
        let Some(closing) = &mut self.closing else { return Ok(()) };
        let complete = |key: &[u8], timestamp| Ok((store.decode_key(key)?, timestamp));
        closing.emit(&store.access.store, self.observed_time, complete, context)
    }
}
