//! The processors of a foreign-key join.
//!
//! Invariant: a response produces a result only if the left value still has the hash with which it
//! subscribed. Responses for different foreign keys come from different tasks, in any order.

use super::freshness::{LeftTable, hash};
use super::wire::{Instruction, Response, Subscription, store_key};
use crate::dsl::change::Change;
use crate::dsl::lineage::Getter;
use crate::dsl::stream::derive;
use crate::error::Result;
use crate::processor::{Context, DropReason};
use crate::record::Record;
use crate::serdes::{Serde, decode, encode};
use crate::state::KeyValueStore;

pub(super) type Subscriptions = KeyValueStore<Vec<u8>, Subscription>;

/// Moves the subscription of a left entry from its old foreign key to its new foreign key.
pub(super) fn subscribe<K: Serde, V: Serde, F: Serde>(
    foreign_key: impl Fn(&K, &V) -> Option<F>,
    always_responds: bool,
    record: &Record<K, Change<V>>,
    context: &mut Context<Option<F>, Subscription>,
) -> Result<()> {
    let Change { new, old, .. } = &record.value;
    if record.value.is_superseded(context) || (new.is_none() && old.is_none()) {
        return Ok(());
    }
    let [old_key, new_key] = [old, new].map(|value| foreign_key(&record.key, value.as_ref()?));
    let has_moved = old_key.is_some() && encode(&old_key)? != encode(&new_key)?;
    let (to_old, to_new) = if !always_responds && new_key.is_none() {
        if new.is_some() {
            context.drop_record(DropReason::NullKey, || "it has no foreign key".to_owned());
        }
        (Instruction::UnsubscribeAndRespond, None)
    } else if always_responds || has_moved {
        (Instruction::Unsubscribe, Some(Instruction::SubscribeAndRespond))
    } else {
        (Instruction::Unsubscribe, Some(Instruction::Subscribe))
    };
    let (hash, primary_partition) = (hash(new.as_ref())?, Some(context.task_id().partition));
    for (key, instruction) in [(old_key, has_moved.then_some(to_old)), (new_key, to_new)] {
        let Some(instruction) = instruction else { continue };
        let primary_key = encode(&record.key)?.unwrap_or_default();
        let subscription = Subscription { instruction, hash, primary_key, primary_partition };
        context.forward(derive(record, key, subscription))?;
    }
    Ok(())
}

/// Adds a subscription to the store, or removes it.
pub(super) fn register<F: Serde>(
    store: &str,
    record: Record<Option<F>, Subscription>,
    context: &mut Context<Option<F>, Subscription>,
) -> Result<()> {
    if let Some(foreign_key) = encode(&record.key)? {
        let store: Subscriptions = context.store(store)?;
        let key = store_key(&foreign_key, &record.value.primary_key);
        match record.value.instruction {
            Instruction::Unsubscribe | Instruction::UnsubscribeAndRespond => store.delete(&key)?,
            _ => store.put(&key, &record.value)?,
        }
    }
    context.forward(record)
}

/// Responds to a subscription with the current right value.
pub(super) fn respond<K: Serde, F: Serde, T: Serde>(
    right: &Getter<F, T>,
    record: &Record<Option<F>, Subscription>,
    context: &mut Context<K, Response<T>>,
) -> Result<()> {
    let found = match (&record.key, record.value.instruction) {
        (_, Instruction::Unsubscribe) => return Ok(()),
        (Some(key), _) => right.get(&context.untyped(), key)?,
        (None, _) => None,
    };
    let timestamp = record.timestamp.max(found.as_ref().map_or(0, |found| found.timestamp));
    let value = match record.value.instruction {
        Instruction::Subscribe if found.is_none() => return Ok(()),
        Instruction::UnsubscribeAndRespond => None,
        _ => found.map(|found| found.value),
    };
    let (key, response) = response(&record.value, value)?;
    context.forward(derive(record, key, response).with_timestamp(timestamp))
}

/// Sends a new right value to all its subscribers.
pub(super) fn notify<K: Serde, F: Serde, T: Serde>(
    store: &str,
    record: &Record<F, Change<T>>,
    context: &mut Context<K, Response<T>>,
) -> Result<()> {
    if record.value.is_superseded(context) {
        return Ok(());
    }
    let Some(foreign_key) = encode(&record.key)? else { return Ok(()) };
    let store: Subscriptions = context.store(store)?;
    store.prefix_scan(&store_key(&foreign_key, &[])).try_for_each(|found| {
        let (key, response) = response(&found?.1, record.value.new.clone())?;
        context.forward(derive(record, key, response))
    })
}

/// Joins a response with the left value, unless that has changed since it subscribed.
pub(super) fn resolve<K: Serde, V: Serde, T: Serde, R: Serde>(
    left: &LeftTable<K, V>,
    joiner: impl Fn(&V, Option<&T>) -> Option<R>,
    record: Record<K, Response<T>>,
    context: &mut Context<K, Option<R>>,
) -> Result<()> {
    let current = left.getter.get(&context.untyped(), &record.key)?.map(|found| found.value);
    if !left.has_subscribed(&context.untyped(), &record.key, current.as_ref(), record.value.hash)? {
        context.drop_record(DropReason::Superseded, String::new);
        return Ok(());
    }
    let result = current.and_then(|current| joiner(&current, record.value.value.as_ref()));
    context.forward(record.with_value(result))
}

fn response<K: Serde, T>(to: &Subscription, value: Option<T>) -> Result<(K, Response<T>)> {
    let response = Response { hash: to.hash, value, primary_partition: to.primary_partition };
    Ok((decode(Some(&to.primary_key), "primary key")?, response))
}
