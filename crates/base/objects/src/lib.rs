//! Access to object stores, for tiered storage: Amazon S3, Azure, Google Cloud Storage, or a local
//! directory. The crate handles only keys and bytes, and the `remote-log` crate maps log segments
//! to objects.
//!
//! Start with the [`Store`] trait. [`open`] returns an implementation on the `object_store`
//! library, and [`memory`] has an in-memory implementation with fault injection for tests.
//! Connect's S3 sink reuses the [`aws`] and [`http`] modules.
//!
//! Invariants:
//! - An object is durable once its upload has finished. A partly uploaded object is never visible.
//! - An object is reported as missing only if the store confirms that it does not exist.
//! - No error contains a credential.

#![forbid(unsafe_code)]
#![allow(missing_docs, reason = "a comment that repeats a name and its type says nothing")]

pub mod aws;
mod backends;
mod client;
mod dialect;
mod directory;
mod google;
pub mod http;
pub mod memory;
mod platform;
mod refusals;
mod renewal;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::ops::Range;

use net::BoxFuture;
use tokio::runtime::Handle;

pub use client::open;
pub use directory::create_private_directory;

pub type StoreFuture<'a, T> = BoxFuture<'a, Result<T, StoreError>>;

/// The result of listing a folder: the size and age of each object, by key.
pub type Listing = BTreeMap<String, Listed>;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Listed {
    pub size: u64,
    /// The time since the object was last written, in milliseconds.
    pub age_ms: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum StoreError {
    /// The store is working, and reports that no object has this key.
    #[error("the object {0} is missing")]
    Missing(String),
    /// The store accepts the credentials, but does not allow them to list objects.
    #[error("{0}")]
    Unlistable(String),
    /// The request failed or timed out, but may still take effect in the store.
    #[error("{0}")]
    Failed(String),
}

/// The version of an object at the time of a read, for use in a conditional write. The type is
/// opaque, because each kind of store identifies versions differently.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Version(object_store::UpdateVersion);

/// The result of [`Store::replace`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Replaced {
    Yes,
    /// The write was rejected because the object has changed since it was read. The change may have
    /// come from an earlier attempt of this same request.
    No,
    /// The store does not support conditional writes, so the object was overwritten
    /// unconditionally.
    Unconditionally,
    /// The object is unchanged, and the store does not allow overwriting it.
    Forbidden,
}

/// An object store, such as an S3 bucket, an Azure container or a local directory. Dropping a
/// returned future cancels its request.
pub trait Store: Debug + Send + Sync {
    /// Reads a whole object, or only `range` if it is set. A range that extends past the end of the
    /// object is truncated.
    fn get(&self, key: String, range: Option<Range<u64>>) -> StoreFuture<'_, Vec<u8>>;

    /// Starts uploading an object. Dropping the upload before it is finished aborts the upload.
    fn create(&self, key: String) -> Box<dyn Upload>;

    /// Reads a small object together with its version. Returns `None` if the object does not exist,
    /// or if the store refuses to tell. A conditional write then reveals an existing object.
    fn get_versioned(&self, key: String) -> StoreFuture<'_, Option<(Vec<u8>, Version)>>;

    /// Writes a small object conditionally: only if the object still has the version `read` or, if
    /// `read` is `None`, only if the object does not exist.
    fn replace(
        &self,
        key: String,
        bytes: Vec<u8>,
        read: Option<Version>,
    ) -> StoreFuture<'_, Replaced>;

    /// Deletes the objects with these keys. Keys that do not exist are ignored.
    fn delete(&self, keys: Vec<String>) -> StoreFuture<'_, ()>;

    /// Lists all objects in a folder and its subfolders.
    fn list(&self, folder: String) -> StoreFuture<'_, Listing>;

    /// Returns the keys of the objects and subfolders that are directly in `folder`. The empty
    /// string means the root.
    fn children(&self, folder: String) -> StoreFuture<'_, BTreeSet<String>>;

    /// Names some folders to which objects have been uploaded. A directory that has none of them
    /// fails all requests, because its volume is probably not mounted.
    fn expect_folders(&self, _folders: Vec<String>) {}

    /// Returns the runtime on which callers should process transferred data, for example to verify
    /// checksums.
    fn runtime(&self) -> Handle {
        Handle::current()
    }
}

pub trait Upload: Send {
    /// Appends bytes to the object. Waits if too much earlier data is still buffered in memory.
    fn write(&mut self, bytes: Vec<u8>) -> StoreFuture<'_, ()>;

    fn finish(self: Box<Self>) -> StoreFuture<'static, ()>;
}

/// Returns the direct child of `folder` that is `key` or contains `key`. For example, the folder
/// `a` and the key `a/b/c` give `a/b`. Returns `None` if the key is outside the folder.
fn child_of(folder: &str, key: &str) -> Option<String> {
    let start = if folder.is_empty() { 0 } else { folder.len() + 1 };
    let is_below = folder.is_empty() || key.strip_prefix(folder)?.starts_with('/');
    let name = key.get(start..)?.split('/').next().filter(|_| is_below)?;
    Some(key[..start + name.len()].to_owned())
}
