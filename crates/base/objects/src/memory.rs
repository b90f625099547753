//! A [`Store`] in memory, with delays and failures, for tests and the simulation.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use protocol::Collect;
use protocol::sync::lock;

use crate::{Listed, Listing, Replaced, Store, StoreError, StoreFuture, Upload, Version, child_of};

/// Clones share their state.
#[derive(Debug, Clone, Default)]
pub struct MemoryStore(Arc<Mutex<State>>);

#[derive(Debug, Default)]
pub struct State {
    pub objects: BTreeMap<String, Vec<u8>>,
    /// The objects of [`Store::replace`]. Their requests succeed while `next` has a fate, and are
    /// not counted, so that a test can script the requests for the other objects.
    pub versioned: BTreeMap<String, Vec<u8>>,
    /// Whether [`Store::replace`] acts as a store without conditional writes does.
    pub rejects_conditions: bool,
    /// Whether [`Store::replace`] acts as a write-once store does.
    pub forbids_overwriting: bool,
    /// Whether [`Store::list`] is denied.
    pub denies_listing: bool,
    /// Whether the store acts as a directory whose volume is not mounted. Its requests fail once
    /// objects are expected.
    pub is_unmounted: bool,
    /// Whether the latest call of [`Store::expect_folders`] has named a folder.
    pub expects_objects: bool,
    /// The bytes that [`Store::get`] has returned.
    pub read_bytes: u64,
    /// The number of uploads that may still succeed, if it is limited.
    pub uploads_left: Option<usize>,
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
        let scripted = |state: &mut State| {
            state.request_count += 1;
            state.next.pop_front().unwrap_or(state.usual)
        };
        self.request_with(scripted, effect)
    }

    fn request_with<T: Send>(
        &self,
        fate_of: fn(&mut State) -> Fate,
        effect: impl FnOnce(&mut State) -> Result<T, StoreError> + Send + 'static,
    ) -> StoreFuture<'static, T> {
        let store = self.clone();
        Box::pin(async move {
            let (delay, fate) = {
                let mut state = store.state();
                let is_refused = state.is_unmounted && state.expects_objects;
                (state.delay, if is_refused { Fate::Fails } else { fate_of(&mut state) })
            };
            tokio::time::sleep(delay).await;
            match fate {
                Fate::Succeeds => effect(&mut store.state()),
                Fate::Fails => Err(unavailable()),
                Fate::FailsAfterEffect => effect(&mut store.state()).and(Err(unavailable())),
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
            let bytes = object[inside(start)..inside(end)].to_vec();
            state.read_bytes += bytes.len() as u64;
            Ok(bytes)
        })
    }

    fn create(&self, key: String) -> Box<dyn Upload> {
        Box::new(MemoryUpload { store: self.clone(), key, bytes: Vec::new() })
    }

    fn get_versioned(&self, key: String) -> StoreFuture<'_, Option<(Vec<u8>, Version)>> {
        let get = move |state: &mut State| {
            Ok(state.versioned.get(&key).map(|bytes| (bytes.clone(), version_of(bytes))))
        };
        self.request_with(unscripted, get)
    }

    fn replace(
        &self,
        key: String,
        bytes: Vec<u8>,
        read: Option<Version>,
    ) -> StoreFuture<'_, Replaced> {
        let replace = move |state: &mut State| {
            let replaced = match state.versioned.get(&key).map(|bytes| version_of(bytes)) {
                Some(_) if state.forbids_overwriting && read.is_some() => {
                    return Ok(Replaced::Forbidden);
                }
                _ if state.rejects_conditions => Replaced::Unconditionally,
                present if present == read => Replaced::Yes,
                _ => return Ok(Replaced::No),
            };
            state.versioned.insert(key, bytes);
            Ok(replaced)
        };
        self.request_with(unscripted, replace)
    }

    fn children(&self, folder: String) -> StoreFuture<'_, BTreeSet<String>> {
        self.request(move |state| {
            let keys = state.objects.keys().chain(state.versioned.keys());
            Ok(keys.filter_map(|key| child_of(&folder, key)).collect_set())
        })
    }

    fn delete(&self, keys: Vec<String>) -> StoreFuture<'_, ()> {
        self.request(move |state| {
            for key in &keys {
                state.objects.remove(key);
                state.versioned.remove(key);
            }
            Ok(())
        })
    }

    fn list(&self, folder: String) -> StoreFuture<'_, Listing> {
        self.request(move |state| {
            if state.denies_listing {
                return Err(StoreError::Unlistable("403 Forbidden".to_owned()));
            }
            let (prefix, objects) = (folder + "/", state.objects.iter().chain(&state.versioned));
            let objects = objects.filter(|(key, _)| key.starts_with(&prefix));
            let listed = |object: &[u8]| Listed { size: object.len() as u64, age_ms: state.age_ms };
            Ok(objects.map(|(key, object)| (key.clone(), listed(object))).collect_map())
        })
    }

    fn expect_folders(&self, folders: Vec<String>) {
        self.state().expects_objects = !folders.is_empty();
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
            if let Some(left) = &mut state.uploads_left {
                *left = left.checked_sub(1).ok_or_else(unavailable)?;
            }
            state.objects.insert(key, bytes);
            Ok(())
        })
    }
}

fn unscripted(state: &mut State) -> Fate {
    if state.next.is_empty() { state.usual } else { Fate::Succeeds }
}

fn unavailable() -> StoreError {
    StoreError::Failed("503 Service Unavailable".to_owned())
}

fn version_of(bytes: &[u8]) -> Version {
    Version(object_store::UpdateVersion { e_tag: Some(hex::encode(bytes)), version: None })
}
