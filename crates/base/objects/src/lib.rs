//! Object stores. [`Store`] is the interface that a node uses, [`open`] implements it on
//! `object_store`, and [`memory`] has one with faults. The S3 sink shares [`aws`] and [`http`].
//!
//! Invariants:
//! - An object is durable when its upload has finished, and never visible in part.
//! - No error contains a credential.

#![forbid(unsafe_code)]
#![allow(missing_docs, reason = "a comment that repeats a name and its type says nothing")]

pub mod aws;
mod backends;
mod client;
pub mod http;
pub mod memory;
mod platform;

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::ops::Range;

use net::BoxFuture;
use tokio::runtime::Handle;

pub use client::open;

pub type StoreFuture<'a, T> = BoxFuture<'a, Result<T, StoreError>>;

/// Some objects by their keys.
pub type Listing = BTreeMap<String, Listed>;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Listed {
    pub size: u64,
    /// The time since its upload.
    pub age_ms: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum StoreError {
    /// The store works, and lacks the object with this key.
    #[error("the object {0} is missing")]
    Missing(String),
    /// The request may still take effect.
    #[error("{0}")]
    Failed(String),
}

/// A bucket, a container or a directory. Dropping a future cancels its request.
pub trait Store: Debug + Send + Sync {
    /// An object, or the part of a range that it has.
    fn get(&self, key: String, range: Option<Range<u64>>) -> StoreFuture<'_, Vec<u8>>;

    /// Begins an upload, which is aborted if it is dropped.
    fn create(&self, key: String) -> Box<dyn Upload>;

    /// Deletes those of these objects that exist.
    fn delete(&self, keys: Vec<String>) -> StoreFuture<'_, ()>;

    /// The objects below a folder.
    fn list(&self, folder: String) -> StoreFuture<'_, Listing>;

    /// The runtime for work on the bytes of transfers, such as their verification.
    fn runtime(&self) -> Handle {
        Handle::current()
    }
}

pub trait Upload: Send {
    /// Adds bytes. It waits while earlier ones occupy too much memory.
    fn write(&mut self, bytes: Vec<u8>) -> StoreFuture<'_, ()>;

    fn finish(self: Box<Self>) -> StoreFuture<'static, ()>;
}
