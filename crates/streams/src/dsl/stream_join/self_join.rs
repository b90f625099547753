//! The join of a stream with itself over one store, for the rule `single.store.self.join`.
//!
//! The current record is not in the store yet. The record is joined first as the left side and then
//! as the right side. In the second pass, its pair with itself precedes its pairs with later
//! records. As in Java, a left or outer join yields the same results as an inner join.

use std::any::Any;
use std::sync::Arc;

use super::options::JoinWindows;
use super::side::Joiner;
use crate::dsl::stream::derive;
use crate::error::Result;
use crate::processor::{Context, DropReason, Processor};
use crate::record::{Data, Record};
use crate::serdes::Serde;
use crate::state::WindowStore;

/// `V` and `W` are the same type.
#[derive(Clone)]
pub(super) struct SelfJoin<K, V, W, R> {
    pub(super) store: Arc<str>,
    pub(super) windows: JoinWindows,
    pub(super) joiner: Joiner<K, V, W, R>,
    pub(super) observed_time: i64,
}

impl<K: Serde, V: Serde, W: Serde, R: Data> Processor<K, V> for SelfJoin<K, V, W, R> {
    type Key = K;
    type Value = R;

    fn process(&mut self, record: Record<K, V>, context: &mut Context<K, R>) -> Result<()> {
        let (key, own, time) = (&record.key, &record.value, record.timestamp);
        if key.is_null() || own.is_null() {
            let reason = if key.is_null() { DropReason::NullKey } else { DropReason::NullValue };
            context.drop_record(reason, String::new);
            return Ok(());
        }
        let store: WindowStore<K, V> = context.store(&self.store)?;
        // The previous record does not count if the store has refused it.
        self.observed_time = self.observed_time.min(store.access.store.observed_time()).max(time);
        let mut forward = |left: &V, right: &V, other_time: i64| {
            let right = (right as &dyn Any).downcast_ref().expect("both sides are one stream");
            let Some(result) = (self.joiner)(&record.key, Some(left), Some(right)) else {
                return Ok(());
            };
            let result = derive(&record, key.clone(), result);
            context.forward(result.with_timestamp(time.max(other_time)))
        };
        let JoinWindows { before_ms, after_ms, .. } = self.windows;
        let times = |earlier_ms, later_ms| {
            time.saturating_sub(earlier_ms)..=time.saturating_add(later_ms).max(0)
        };
        for found in store.fetch(key, times(before_ms, after_ms))? {
            let (other_time, other) = found?;
            forward(own, &other, other_time)?;
        }
        let mut lacks_own_pair = time - 1 > self.observed_time - self.windows.retention_ms();
        for found in store.fetch(key, times(after_ms, before_ms))? {
            let (other_time, other) = found?;
            if lacks_own_pair && other_time > time {
                lacks_own_pair = false;
                forward(own, own, time)?;
            }
            forward(&other, own, other_time)?;
        }
        if lacks_own_pair { forward(own, own, time) } else { Ok(()) }
    }
}
