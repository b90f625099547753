//! The object store as a node sees it while it lives.
//!
//! Invariant: a dead node sends no request and gets no response. A request that it has sent before
//! may still take effect.

use objects::memory::MemoryStore;
use objects::{Listing, Store, StoreFuture, Upload};
use std::future::pending;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

#[derive(Debug)]
pub(super) struct LiveStore {
    pub(super) store: MemoryStore,
    pub(super) is_dead: Arc<AtomicBool>,
}

struct LiveUpload {
    upload: Box<dyn Upload>,
    is_dead: Arc<AtomicBool>,
}

impl Store for LiveStore {
    fn get(&self, key: String, range: Option<Range<u64>>) -> StoreFuture<'_, Vec<u8>> {
        unless_dead(Arc::clone(&self.is_dead), self.store.get(key, range))
    }

    fn create(&self, key: String) -> Box<dyn Upload> {
        Box::new(LiveUpload { upload: self.store.create(key), is_dead: Arc::clone(&self.is_dead) })
    }

    fn delete(&self, keys: Vec<String>) -> StoreFuture<'_, ()> {
        unless_dead(Arc::clone(&self.is_dead), self.store.delete(keys))
    }

    fn list(&self, folder: String) -> StoreFuture<'_, Listing> {
        unless_dead(Arc::clone(&self.is_dead), self.store.list(folder))
    }
}

impl Upload for LiveUpload {
    fn write(&mut self, bytes: Vec<u8>) -> StoreFuture<'_, ()> {
        unless_dead(Arc::clone(&self.is_dead), self.upload.write(bytes))
    }

    fn finish(self: Box<Self>) -> StoreFuture<'static, ()> {
        let Self { upload, is_dead } = *self;
        unless_dead(is_dead, upload.finish())
    }
}

/// A request reaches a [`MemoryStore`] only when it is polled.
fn unless_dead<'a, T: Send + 'a>(
    is_dead: Arc<AtomicBool>,
    request: StoreFuture<'a, T>,
) -> StoreFuture<'a, T> {
    Box::pin(async move {
        if is_dead.load(Ordering::Relaxed) {
            return pending().await;
        }
        let response = request.await;
        match is_dead.load(Ordering::Relaxed) {
            true => pending().await,
            false => response,
        }
    })
}
