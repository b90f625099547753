//! A [`Store`] on `object_store`.
//!
//! Its requests run on threads of their own with a lower priority, because signatures, TLS and
//! copies of large bodies would delay a node's other requests.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, OnceLock};

use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};
use net::SpawnOnRuntime;
use net::clock::wall_ms;
use object_store::path::Path;
use object_store::{
    GetOptions, ObjectStore, ObjectStoreExt, PutMode, PutPayload, UpdateVersion, WriteMultipart,
};
use protocol::Collect;
use security::ConfigMap;
use tokio::runtime::{Builder, Handle, Runtime};
use tokio::sync::{OnceCell, mpsc};
use tokio::task::JoinHandle;
use tokio_util::task::AbortOnDropHandle;

use crate::aws::summarize;
use crate::backends::{Backend, root_of};
use crate::directory::{check_root, create_private_directory, create_root};
use crate::platform::priority_lowering;
use crate::refusals::{
    forbids_overwriting, is_bad_request, is_denied, is_missing, lacks_bulk_deletes,
    lacks_conditions,
};
use crate::{Listed, Listing, Replaced, Store, StoreError, StoreFuture, Upload, Version, child_of};

const THREAD_COUNT_MAX: usize = 4;
/// On a saturated processor, transfers still get a quarter of the time.
const NICENESS: i32 = 5;
/// The parts of one object that are sent at a time.
const PART_COUNT_MAX: usize = 2;

#[derive(Debug)]
struct Client(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    scheme: &'static str,
    options: ConfigMap,
    environment: ConfigMap,
    /// Built for the first request, and again until that succeeds.
    backend: OnceCell<Backend>,
    expected_folders: Mutex<Vec<String>>,
}

/// The bytes go to a task, which aborts the upload unless they end with `None`.
struct Streaming {
    sender: mpsc::Sender<Option<Vec<u8>>>,
    task: Option<JoinHandle<Result<(), StoreError>>>,
}

/// The store with this scheme: `s3`, `az`, `gs` or `file`. `options` has the `storage.*` keys of
/// Aiven's plugin. It sends no request; invalid options fail every later one.
pub fn open(scheme: &'static str, options: ConfigMap, environment: ConfigMap) -> Arc<dyn Store> {
    let (backend, expected_folders) = (OnceCell::new(), Mutex::default());
    Arc::new(Client(Arc::new(Shared { scheme, options, environment, backend, expected_folders })))
}

fn runtime() -> Handle {
    static RUNTIME: OnceLock<Option<Runtime>> = OnceLock::new();
    let start = || {
        let count = std::thread::available_parallelism().map_or(1, usize::from);
        let mut builder = Builder::new_multi_thread();
        builder.worker_threads(count.min(THREAD_COUNT_MAX)).thread_name("klamm-objects");
        builder.on_thread_start(priority_lowering(NICENESS)).enable_all().build().ok()
    };
    RUNTIME.get_or_init(start).as_ref().map_or_else(Handle::current, |it| it.handle().clone())
}

fn run<T: Send + 'static>(
    request: impl Future<Output = Result<T, StoreError>> + Send + 'static,
) -> StoreFuture<'static, T> {
    let task = AbortOnDropHandle::new(runtime().spawn_boxed(request));
    Box::pin(async { task.await.map_err(failed)? })
}

impl Store for Client {
    fn get(&self, key: String, range: Option<Range<u64>>) -> StoreFuture<'_, Vec<u8>> {
        let shared = Arc::clone(&self.0);
        run(async move { shared.get(&key, range).await })
    }

    fn create(&self, key: String) -> Box<dyn Upload> {
        let (shared, (sender, receiver)) = (Arc::clone(&self.0), mpsc::channel(1));
        let task = runtime().spawn_boxed(async move { shared.upload(&key, receiver).await });
        Box::new(Streaming { sender, task: Some(task) })
    }

    fn get_versioned(&self, key: String) -> StoreFuture<'_, Option<(Vec<u8>, Version)>> {
        let shared = Arc::clone(&self.0);
        run(async move { shared.get_versioned(&key).await })
    }

    fn replace(
        &self,
        key: String,
        bytes: Vec<u8>,
        read: Option<Version>,
    ) -> StoreFuture<'_, Replaced> {
        let shared = Arc::clone(&self.0);
        run(async move { shared.replace(&key, bytes.into(), read).await })
    }

    fn children(&self, folder: String) -> StoreFuture<'_, BTreeSet<String>> {
        let shared = Arc::clone(&self.0);
        run(async move { shared.children(&folder).await })
    }

    fn delete(&self, keys: Vec<String>) -> StoreFuture<'_, ()> {
        let shared = Arc::clone(&self.0);
        run(async move { shared.delete(&keys).await })
    }

    fn list(&self, folder: String) -> StoreFuture<'_, Listing> {
        let shared = Arc::clone(&self.0);
        run(async move {
            let listing = shared.backend().await?.store.list(Some(&path(&folder)?));
            let now_ms = wall_ms();
            let listing = listing.map_ok(|it| {
                let age_ms = (now_ms - it.last_modified.timestamp_millis()).try_into().unwrap_or(0);
                (it.location.into(), Listed { size: it.size, age_ms })
            });
            let listing = listing.try_collect().await.map_err(listing_failed)?;
            shared.backend().await.map(|_| listing)
        })
    }

    fn expect_folders(&self, folders: Vec<String>) {
        *protocol::sync::lock(&self.0.expected_folders) = folders;
    }

    fn runtime(&self) -> Handle {
        runtime()
    }
}

impl Shared {
    /// Fails if a directory or its volume has disappeared, so that its objects do not count as
    /// missing. A request that may have found nothing therefore calls it again.
    async fn backend(&self) -> Result<&Backend, StoreError> {
        if let Some(root) = root_of(self.scheme, &self.options) {
            let creates = self.options.get("create") == Some("true") && !self.backend.initialized();
            let prepare = if creates { create_root } else { check_root };
            let expected = protocol::sync::lock(&self.expected_folders).clone();
            let prepared = tokio::task::spawn_blocking(move || prepare(&root, &expected));
            prepared.await.map_err(failed)?.map_err(StoreError::Failed)?;
        }
        let build = async || Backend::new(self.scheme, &self.options, &self.environment);
        self.backend.get_or_try_init(build).await.map_err(failed)
    }

    /// Also creates the key's folder in a directory, which `object_store` would open to all users.
    async fn backend_to_write(&self, key: &str) -> Result<&Backend, StoreError> {
        let backend = self.backend().await?;
        if let Some((root, (folder, _))) = backend.root.as_ref().zip(key.rsplit_once('/')) {
            let folder = root.join(folder);
            let create = move || {
                let created = create_private_directory(&folder);
                created.map_err(|error| format!("create {}: {error}", folder.display()))
            };
            tokio::task::spawn_blocking(create).await.map_err(failed)?.map_err(failed)?;
        }
        Ok(backend)
    }

    async fn get(&self, key: &str, range: Option<Range<u64>>) -> Result<Vec<u8>, StoreError> {
        let (Backend { store, root, .. }, path) = (self.backend().await?, path(key)?);
        let options = GetOptions { range: range.clone().map(Into::into), ..GetOptions::default() };
        let error = match store.get_opts(&path, options).await {
            Ok(response) => return Ok(response.bytes().await.map_err(failed)?.into()),
            Err(error) if is_missing(&error, root.is_some()) => {
                self.backend().await?;
                return Err(StoreError::Missing(key.to_owned()));
            }
            Err(error) => error,
        };
        // Each store has its own error for a range that starts after the end of the object.
        match range {
            Some(range)
                if error.to_string().to_lowercase().contains("range")
                    && store.head(&path).await.is_ok_and(|it| it.size <= range.start) =>
            {
                Ok(Vec::new())
            }
            _ => Err(failed(error)),
        }
    }

    async fn get_versioned(&self, key: &str) -> Result<Option<(Vec<u8>, Version)>, StoreError> {
        let Backend { store, root, .. } = self.backend().await?;
        let response = match store.get(&path(key)?).await {
            Ok(response) => response,
            Err(error) if is_missing(&error, root.is_some()) => {
                return self.backend().await.map(|_| None);
            }
            // S3 denies the read of a missing object unless the reader may list the whole bucket.
            Err(error) if is_denied(&error) => {
                let folder = key.rsplit_once('/').map_or("", |(folder, _)| folder);
                return match self.children(folder).await {
                    Ok(keys) if !keys.contains(key) => Ok(None),
                    Err(StoreError::Unlistable(_)) => Ok(None),
                    _ => Err(failed(error)),
                };
            }
            Err(error) => return Err(failed(error)),
        };
        let (e_tag, version) = (response.meta.e_tag.clone(), response.meta.version.clone());
        let bytes = response.bytes().await.map_err(failed)?;
        Ok(Some((bytes.into(), Version(UpdateVersion { e_tag, version }))))
    }

    async fn children(&self, folder: &str) -> Result<BTreeSet<String>, StoreError> {
        let (store, parent) = (&self.backend().await?.store, path(folder)?);
        let found = store.list_with_delimiter(Some(&parent)).await.map_err(listing_failed)?;
        let keys = found.objects.iter().map(|it| &it.location).chain(&found.common_prefixes);
        Ok(keys.filter_map(|key| child_of(folder, key.as_ref())).collect_set())
    }

    async fn replace(
        &self,
        key: &str,
        bytes: Bytes,
        read: Option<Version>,
    ) -> Result<Replaced, StoreError> {
        use object_store::Error::{AlreadyExists, Precondition};

        let (path, Backend { store, root, .. }) = (path(key)?, self.backend_to_write(key).await?);
        let put =
            async |mode: PutMode| store.put_opts(&path, bytes.clone().into(), mode.into()).await;
        let has_changed =
            async || self.get_versioned(key).await.map(|it| it.map(|(_, version)| version) != read);
        let is_forbidden = |error: &_| read.is_some() && forbids_overwriting(error);
        let mut _lock = None;
        let replaced = match root.as_ref().map(|root| root.join(format!("{key}#0"))) {
            // A file system has no conditional write, so its writers take turns.
            Some(lock_path) => {
                _lock =
                    tokio::task::spawn_blocking(move || lock(&lock_path)).await.map_err(failed)?;
                if has_changed().await? {
                    return Ok(Replaced::No);
                }
                if _lock.is_some() { Replaced::Yes } else { Replaced::Unconditionally }
            }
            // A refusal although the object is unchanged means that the store cannot evaluate the
            // condition. Ceph can, but only for an ETag without its quotes.
            None => {
                for condition in [read.clone(), read.clone().map(unquoted)] {
                    match put(condition.map_or(PutMode::Create, |it| PutMode::Update(it.0))).await {
                        Ok(_) => return Ok(Replaced::Yes),
                        Err(error) if is_forbidden(&error) => {
                            let has_changed = has_changed().await?;
                            return Ok(if has_changed {
                                Replaced::No
                            } else {
                                Replaced::Forbidden
                            });
                        }
                        Err(AlreadyExists { .. }) => return Ok(Replaced::No),
                        Err(Precondition { .. }) => {}
                        Err(error) if lacks_conditions(&error) => {}
                        Err(error) => return Err(failed(error)),
                    }
                    if has_changed().await? {
                        return Ok(Replaced::No);
                    }
                }
                Replaced::Unconditionally
            }
        };
        match put(PutMode::Overwrite).await {
            Err(error) if is_forbidden(&error) => Ok(Replaced::Forbidden),
            written => written.map(|_| replaced).map_err(failed),
        }
    }

    async fn upload(
        &self,
        key: &str,
        mut receiver: mpsc::Receiver<Option<Vec<u8>>>,
    ) -> Result<(), StoreError> {
        let (path, Backend { uploads: store, part_bytes, attributes, .. }) =
            (path(key)?, self.backend().await?);
        let mut next =
            async || receiver.recv().await.ok_or_else(|| failed("the upload was aborted"));
        let (mut first, mut size) = (Vec::new(), 0);
        while size <= *part_bytes {
            let Some(bytes) = next().await? else {
                self.backend_to_write(key).await?;
                let put =
                    store.put_opts(&path, PutPayload::from_iter(first), attributes.clone().into());
                return put.await.map(drop).map_err(failed);
            };
            size += bytes.len();
            first.push(Bytes::from(bytes));
        }
        self.backend_to_write(key).await?;
        let upload = store.put_multipart_opts(&path, attributes.clone().into()).await;
        let mut upload = WriteMultipart::new_with_chunk_size(upload.map_err(failed)?, *part_bytes);
        first.into_iter().for_each(|bytes| upload.put(bytes));
        loop {
            let room = upload.wait_for_capacity(PART_COUNT_MAX).await.map_err(failed);
            match if room.is_ok() { next().await } else { room.map(|()| None) } {
                Ok(Some(bytes)) => upload.put(bytes.into()),
                Ok(None) => return upload.finish().await.map(drop).map_err(failed),
                Err(error) => {
                    // A lifecycle rule of the bucket has to remove what this leaves.
                    let _ = upload.abort().await;
                    return Err(error);
                }
            }
        }
    }

    async fn delete(&self, keys: &[String]) -> Result<(), StoreError> {
        let backend = self.backend().await?;
        let paths = keys.iter().map(|key| path(key)).collect::<Result<Vec<_>, _>>()?;
        let delete_with = |store| delete_all(store, paths.clone(), backend.root.is_some());
        match &backend.single_deletes {
            Some((singly, is_needed)) if is_needed.load(Ordering::Relaxed) => {
                delete_with(&**singly).await.map_err(failed)?;
            }
            fallback => match (delete_with(&*backend.store).await, fallback) {
                (Err(error), Some((singly, is_needed)))
                    if lacks_bulk_deletes(&error) || is_bad_request(&error) =>
                {
                    delete_with(&**singly).await.map_err(failed)?;
                    // Other errors may be temporary, so the next deletion tries a batch again.
                    is_needed.store(lacks_bulk_deletes(&error), Ordering::Relaxed);
                }
                (deleted, _) => deleted.map_err(failed)?,
            },
        }
        if let Some(root) = &backend.root {
            // `object_store` shows neither a lock file nor the staging file of a killed upload.
            let hidden = keys.iter().flat_map(|key| [format!("{key}#0"), format!("{key}#1")]);
            let staged = Vec::from_iter(hidden.map(|name| root.join(name)));
            let remove = move || staged.iter().for_each(|file| drop(std::fs::remove_file(file)));
            tokio::task::spawn_blocking(remove).await.map_err(failed)?;
        }
        self.backend().await.map(drop)
    }
}

impl Streaming {
    async fn outcome(&mut self) -> Result<(), StoreError> {
        let task = self.task.take().ok_or_else(|| failed("the upload has failed before"))?;
        task.await.map_err(failed)?
    }
}

impl Upload for Streaming {
    fn write(&mut self, bytes: Vec<u8>) -> StoreFuture<'_, ()> {
        Box::pin(async move {
            match self.sender.send(Some(bytes)).await {
                Ok(()) => Ok(()),
                Err(_) => self.outcome().await,
            }
        })
    }

    fn finish(mut self: Box<Self>) -> StoreFuture<'static, ()> {
        Box::pin(async move {
            // If the task has ended, its outcome has the reason.
            let _ = self.sender.send(None).await;
            self.outcome().await
        })
    }
}

fn path(key: &str) -> Result<Path, StoreError> {
    Path::parse(key).map_err(failed)
}

fn unquoted(Version(version): Version) -> Version {
    let e_tag = version.e_tag.map(|it| it.trim_matches('"').to_owned());
    Version(UpdateVersion { e_tag, ..version })
}

async fn delete_all(
    store: &dyn ObjectStore,
    paths: Vec<Path>,
    is_directory: bool,
) -> object_store::Result<()> {
    let mut results = store.delete_stream(stream::iter(paths).map(Ok).boxed());
    while let Some(result) = results.next().await {
        result
            .map(drop)
            .or_else(|it| if is_missing(&it, is_directory) { Ok(()) } else { Err(it) })?;
    }
    Ok(())
}

/// None if the file system has no locks. `object_store` lists no file whose name ends with `#0`.
fn lock(path: &std::path::Path) -> Option<std::fs::File> {
    let file = std::fs::File::options().create(true).append(true).open(path).ok()?;
    file.lock().ok().map(|()| file)
}

fn listing_failed(error: object_store::Error) -> StoreError {
    match is_denied(&error) {
        true => StoreError::Unlistable(failed(error).to_string()),
        false => failed(error),
    }
}

/// Drops the queries of URLs, in which Azure's requests have their token.
fn failed(error: impl std::fmt::Display) -> StoreError {
    let summary = summarize(&error.to_string());
    let generic = summary.strip_prefix("Generic ").and_then(|rest| rest.split_once(" error: "));
    let cause = generic.map_or(&*summary, |(_store, cause)| cause);
    let words = cause.split(' ').map(|word| match word.split_once('?') {
        Some((url, _)) if url.contains("://") => url,
        _ => word,
    });
    StoreError::Failed(Vec::from_iter(words).join(" "))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;
    use crate::tests::upload;

    #[tokio::test]
    async fn a_directory_has_an_object_only_after_its_whole_upload() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path().join("store");
        let options = [("root", root.to_str().unwrap()), ("create", "true")];
        let store = open("file", ConfigMap::from_iter(options), ConfigMap::default());
        let (mut whole, mut aborted) =
            (store.create("a/whole".into()), store.create("a/part".into()));
        for byte in 0..12 {
            whole.write(vec![byte; 1 << 20]).await.unwrap();
            aborted.write(vec![byte; 1 << 20]).await.unwrap();
        }
        whole.finish().await.unwrap();
        let file = std::fs::File::open(root.join("a/whole")).unwrap();
        file.set_modified(std::time::UNIX_EPOCH).unwrap();
        let before_ms = wall_ms().unsigned_abs();
        let listing = store.list("a".into()).await.unwrap();
        assert_eq!(Vec::from_iter(listing.keys()), ["a/whole"]);
        assert!(listing["a/whole"].size == 12 << 20 && listing["a/whole"].age_ms >= before_ms);
        let get = |start: u64| store.get("a/whole".into(), Some(start..start + 2));
        assert_eq!(get((9 << 20) - 1).await, Ok(vec![8, 9]));
        assert_eq!((get((12 << 20) - 1).await, get(12 << 20).await), (Ok(vec![11]), Ok(vec![])));

        store.delete(vec!["a/whole".into(), "a/part".into()]).await.unwrap();
        assert_eq!(get(0).await, Err(StoreError::Missing("a/whole".into())));
        assert_eq!(root.join("a").read_dir().unwrap().count(), 0);
        std::fs::remove_dir_all(&root).unwrap();
        assert!(matches!(get(0).await, Err(StoreError::Failed(_))));
    }

    #[tokio::test]
    async fn a_directory_replaces_only_the_version_that_was_read() {
        let directory = tempfile::tempdir().unwrap();
        let options = [("root", directory.path().to_str().unwrap())];
        let store = open("file", ConfigMap::from_iter(options), ConfigMap::default());
        let replace = |text: &str, read| store.replace("a/key".into(), text.into(), read);
        assert_eq!(store.get_versioned("a/key".into()).await, Ok(None));
        assert_eq!(replace("first", None).await, Ok(Replaced::Yes));
        assert_eq!(replace("other", None).await, Ok(Replaced::No));
        let (bytes, read) = store.get_versioned("a/key".into()).await.unwrap().unwrap();
        assert_eq!(bytes, b"first");
        assert_eq!(replace("second", Some(read.clone())).await, Ok(Replaced::Yes));
        assert_eq!(replace("other", Some(read)).await, Ok(Replaced::No));
        assert_eq!(store.children(String::new()).await, Ok(["a".into()].into()));
        assert_eq!(store.children("a".into()).await, Ok(["a/key".into()].into()));
    }

    #[tokio::test]
    async fn a_directory_without_the_earlier_uploads_is_refused() {
        let directory = tempfile::tempdir().unwrap();
        let (root, volume) = (directory.path().join("store"), directory.path().join("volume"));
        let options = [("root", root.to_str().unwrap()), ("create", "true")];
        let open = || open("file", ConfigMap::from_iter(options), ConfigMap::default());
        let running = open();
        upload(&*running, "bytes").await.unwrap();
        running.replace("klamm-owner-a".into(), Vec::new(), None).await.unwrap();
        std::fs::rename(&root, &volume).unwrap();
        let restarted = open();
        for store in [&running, &restarted] {
            store.expect_folders(vec!["deleted/0".into(), "key".into()]);
            assert!(upload(&**store, "bytes").await.is_err() && !root.exists());
        }

        std::fs::create_dir_all(root.join("backup")).unwrap();
        std::fs::write(root.join("klamm-owner-a"), "").unwrap();
        for store in [&running, &restarted] {
            let error = upload(&**store, "bytes").await.unwrap_err();
            assert!(error.to_string().contains("mount"), "{error}");
            assert_eq!(store.get("key".into(), None).await, Err(error.clone()));
            assert_eq!(store.delete(vec!["key".into()]).await, Err(error.clone()));
            assert_eq!(store.replace("a/b".into(), Vec::new(), None).await, Err(error));
        }
        assert_eq!(root.read_dir().unwrap().count(), 2);

        std::fs::write(root.join("klamm-new-store"), "").unwrap();
        upload(&*restarted, "new").await.unwrap();
        std::fs::remove_dir_all(&root).unwrap();
        std::fs::rename(&volume, &root).unwrap();
        assert_eq!(running.get("key".into(), None).await, Ok(b"bytes".into()));
    }

    #[tokio::test]
    async fn new_directories_are_closed_to_other_users_and_existing_ones_keep_their_mode() {
        let directory = tempfile::tempdir().unwrap();
        std::fs::set_permissions(&directory, PermissionsExt::from_mode(0o755)).unwrap();
        let root = directory.path().join("new/store");
        let options = [("root", root.to_str().unwrap()), ("create", "true")];
        let store = open("file", ConfigMap::from_iter(options), ConfigMap::default());
        for (key, size) in [("small/0/key", 1), ("large/0/key", 9 << 20)] {
            let mut object = store.create(key.into());
            object.write(vec![0; size]).await.unwrap();
            object.finish().await.unwrap();
        }
        store.replace("replaced/0/key".into(), Vec::new(), None).await.unwrap();
        let others = |folder| root.join(folder).metadata().unwrap().permissions().mode() & 0o7;
        for folder in [".", "small", "small/0", "large/0", "replaced/0"] {
            assert_eq!(others(folder), 0, "{folder}");
        }
        assert_eq!(others("../.."), 0o5);
    }

    #[test]
    fn an_error_has_no_query() {
        let error =
            failed("Generic S3 error: GET https://a.test/c/k?sv=1&sig=secret in 2s - Forbidden");
        assert_eq!(error.to_string(), "GET https://a.test/c/k in 2s - Forbidden");
    }
}
