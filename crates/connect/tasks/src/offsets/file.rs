//! A standalone worker's offsets file, which Java's worker can read and write too.
//!
//! Invariants:
//! - The file is replaced atomically, in the order of the writes.
//! - A damaged file is never overwritten. Kafka treats a truncated file as empty.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use connect_api::drops::Drops;
use connect_api::{Bytes, Error, Result, async_trait};
use tokio::sync::Mutex;

use super::json::decode_key;
use super::{INVALID_RECORD, java_map};
use crate::host::{OffsetEntry, OffsetStore};

pub(super) struct FileStore {
    path: PathBuf,
    /// The content of the file.
    entries: Arc<Mutex<BTreeMap<Bytes, Bytes>>>,
}

impl FileStore {
    pub(super) fn open(path: &Path, drops: &Drops) -> Result<Self> {
        let failed =
            |error| Error::config(format!("open offsets file {}: {error}", path.display()));
        // Creating it now reports an unusable path before any record is sent.
        File::options().append(true).create(true).open(path).map_err(failed)?;
        let bytes = fs::read(path).map_err(failed)?;
        let entries =
            if bytes.is_empty() { Some(BTreeMap::new()) } else { java_map::decode(&bytes) };
        let reason = "it is damaged or has another format; restore or remove it";
        let entries = entries.ok_or_else(|| failed(io::Error::other(reason)))?;
        let count = entries.keys().filter(|key| decode_key(key).is_none()).count();
        if count > 0 {
            tracing::warn!("ignoring {count} offset(s) in {}: unknown key format", path.display());
            drops.add(INVALID_RECORD, count as u64);
        }
        Ok(Self { path: path.canonicalize().map_err(failed)?, entries: Arc::new(entries.into()) })
    }
}

#[async_trait]
impl OffsetStore for FileStore {
    async fn read(&self, connector: &str) -> Result<Vec<(Bytes, Bytes)>> {
        let entries = self.entries.lock().await;
        let own =
            entries.iter().filter(|(key, _)| decode_key(key).is_some_and(|it| it.0 == connector));
        Ok(own.map(|(key, value)| (key.clone(), value.clone())).collect())
    }

    async fn write(&self, changes: Vec<OffsetEntry>) -> Result<()> {
        let (mut stored, path) = (Arc::clone(&self.entries).lock_owned().await, self.path.clone());
        let written = tokio::task::spawn_blocking(move || {
            let mut entries = stored.clone();
            for (key, value) in changes {
                match value {
                    Some(value) => entries.insert(key, value),
                    None => entries.remove(&key),
                };
            }
            replace(&path, &java_map::encode(&entries)).map(|()| *stored = entries)
        });
        written.await.unwrap_or_else(|error| Err(error.into())).map_err(|error| {
            Error::failed(format!("write offsets file {}: {error}", self.path.display()))
        })
    }
}

fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let old = fs::metadata(path).ok();
    // A device such as /dev/null must stay one.
    if old.as_ref().is_some_and(|old| !old.is_file()) {
        return fs::write(path, bytes);
    }
    let directory = path.parent().unwrap_or(path);
    let mut file = tempfile::NamedTempFile::new_in(directory)?;
    if let Some(old) = old {
        file.as_file().set_permissions(old.permissions())?;
    }
    file.write_all(bytes)?;
    file.as_file().sync_all()?;
    file.persist(path)?;
    File::open(directory)?.sync_all()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn offsets_survive_a_restart_and_a_damaged_file_is_kept() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("offsets");
        let drops = Drops::default();
        let open = || FileStore::open(&path, &drops);
        let (key, value) = (Bytes::from(r#"["a",{}]"#), Bytes::from("{}"));
        let entries = vec![(key.clone(), Some(value.clone())), ("other".into(), Some("".into()))];
        open().unwrap().write(entries).await.unwrap();
        assert_eq!(open().unwrap().read("a").await.unwrap(), [(key, value)]);
        assert_eq!(drops.counts(), [(INVALID_RECORD, 1)].into());
        fs::write(&path, "text").unwrap();
        assert!(open().is_err());
        assert_eq!(fs::read(&path).unwrap(), b"text");
    }
}
