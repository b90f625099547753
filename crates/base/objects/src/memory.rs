//! A [`Store`] in memory, with delays and failures, for tests and the simulation.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use protocol::Collect;
use protocol::sync::lock;

use crate::{Listed, Listing, Store, StoreError, StoreFuture, Upload};

/// Clones share their state.
#[derive(Debug, Clone, Default)]
pub struct MemoryStore(Arc<Mutex<State>>);

#[derive(Debug, Default)]
pub struct State {
    pub objects: BTreeMap<String, Vec<u8>>,
    /// The age that a listing reports for every object.
    pub age_ms: u64,
    pub request_count: u64,
    /// The time that each request takes.
    pub delay: Duration,
    /// The fates of the next requests.
    pub next: VecDeque<Fate>,
    /// The fate of all later ones.
    pub usual: Fate,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Fate {
    #[default]
    Succeeds,
    Fails,
    /// It takes effect, but its response is lost.
    FailsAfterEffect,
    Hangs,
}

struct MemoryUpload {
    store: MemoryStore,
    key: String,
    bytes: Vec<u8>,
}

impl MemoryStore {
    pub fn state(&self) -> MutexGuard<'_, State> {
        lock(&self.0)
    }

    fn request<T: Send>(
        &self,
        effect: impl FnOnce(&mut State) -> Result<T, StoreError> + Send + 'static,
    ) -> StoreFuture<'static, T> {
        let store = self.clone();
        Box::pin(async move {
            let (delay, fate) = {
                let mut state = store.state();
                state.request_count += 1;
                (state.delay, state.next.pop_front().unwrap_or(state.usual))
            };
            tokio::time::sleep(delay).await;
            let failure = StoreError::Failed("503 Service Unavailable".to_owned());
            match fate {
                Fate::Succeeds => effect(&mut store.state()),
                Fate::Fails => Err(failure),
                Fate::FailsAfterEffect => effect(&mut store.state()).and(Err(failure)),
                Fate::Hangs => std::future::pending().await,
            }
        })
    }
}

impl Store for MemoryStore {
    fn get(&self, key: String, range: Option<Range<u64>>) -> StoreFuture<'_, Vec<u8>> {
        self.request(move |state| {
            let object = state.objects.get(&key).ok_or(StoreError::Missing(key))?;
            let Range { start, end } = range.unwrap_or(0..u64::MAX);
            let inside = |position: u64| position.min(object.len() as u64) as usize;
            Ok(object[inside(start)..inside(end)].to_vec())
        })
    }

    fn create(&self, key: String) -> Box<dyn Upload> {
        Box::new(MemoryUpload { store: self.clone(), key, bytes: Vec::new() })
    }

    fn delete(&self, keys: Vec<String>) -> StoreFuture<'_, ()> {
        self.request(move |state| {
            keys.iter().for_each(|key| drop(state.objects.remove(key)));
            Ok(())
        })
    }

    fn list(&self, folder: String) -> StoreFuture<'_, Listing> {
        self.request(move |state| {
            let prefix = folder + "/";
            let objects = state.objects.iter().filter(|(key, _)| key.starts_with(&prefix));
            let listed = |object: &[u8]| Listed { size: object.len() as u64, age_ms: state.age_ms };
            Ok(objects.map(|(key, object)| (key.clone(), listed(object))).collect_map())
        })
    }
}

impl Upload for MemoryUpload {
    fn write(&mut self, bytes: Vec<u8>) -> StoreFuture<'_, ()> {
        self.bytes.extend(bytes);
        Box::pin(async { Ok(()) })
    }

    fn finish(self: Box<Self>) -> StoreFuture<'static, ()> {
        let Self { store, key, bytes } = *self;
        store.request(move |state| {
            state.objects.insert(key, bytes);
            Ok(())
        })
    }
}
