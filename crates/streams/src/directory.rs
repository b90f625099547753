//! The state directory of an instance: its lock, its process id and its persistent stores.
//!
//! ```text
//! <state.dir>/<application.id>/klamm/
//!     lock        locked while an instance runs
//!     metadata    the format version and the process id
//!     stores/     the database
//! ```
//!
//! Invariants:
//! - Nothing outside `klamm/` is touched, so the files of a Java instance can be beside it.
//! - `metadata` is written once, atomically, before `stores/` is created.
//! - A directory that is damaged or of an unknown version is reported, and never deleted.

use std::collections::BTreeMap;
use std::fs::{self, DirBuilder, File, Permissions, TryLockError};
use std::hash::{BuildHasher, RandomState};
use std::io::{self, Read, Write};
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use crate::engine::{Database, Engine};
use crate::error::{BoxError, Error, ErrorKind, Result};
use crate::record::TaskId;

const FOLDER: &str = "klamm";
const LOCK: &str = "lock";
const METADATA: &str = "metadata";
const STORES: &str = "stores";
const VERSION: u32 = 2;
const METADATA_BYTES_MAX: u64 = 4096;
/// The permissions of new directories, as in Java.
const MODE: u32 = 0o750;
const OTHER_USERS: u32 = 0o007;

/// The local state of an instance, on disk or simulated.
pub(crate) trait Directory: Send + Sync {
    /// The UUID by which the assignor recognizes this instance after a restart.
    fn process_id(&self) -> u128;

    /// The time for which no store had been written when the directory was opened, if known.
    fn age(&self) -> Option<Duration> {
        None
    }

    /// The engine of a persistent store, with the data of earlier runs.
    fn engine(&self, task: TaskId, store: &str) -> Result<Box<dyn Engine>>;

    /// The names of the stores that have committed data, by task.
    fn stored_tasks(&self) -> Result<BTreeMap<TaskId, Vec<String>>>;

    /// Removes all stores of a task atomically. Their open engines fail from then on.
    fn remove_task(&self, task: TaskId) -> Result<()>;

    /// Makes all commits so far survive a crash.
    fn sync(&self) -> Result<()>;

    /// Syncs, and releases the directory to the next instance. Views of stores and background
    /// tasks may outlive a shutdown, so this must not wait for the last reference.
    fn close(&self) -> Result<()> {
        self.sync()
    }
}

pub(crate) struct StateDirectory {
    process_id: u128,
    age: Option<Duration>,
    database: Arc<Database>,
    lock: File,
}

impl StateDirectory {
    /// Creates the directory if necessary, and locks it. `memory_bytes` is the budget for the block
    /// cache and the write buffers of all stores.
    pub(crate) fn open(
        state_dir: &Path,
        application_id: &str,
        memory_bytes: usize,
    ) -> Result<Self> {
        if Path::new(application_id).file_name() != Some(application_id.as_ref()) {
            let message = format!("application.id {application_id:?} is not a valid folder name");
            return Err(Error::new(ErrorKind::Config, message));
        }
        let path = state_dir.join(application_id).join(FOLDER);
        let failure = |cause: BoxError| {
            let message = format!("open state directory {}: {cause}", path.display());
            Error::new(ErrorKind::Store, message)
        };
        let lock = lock(&path).map_err(failure)?;
        let process_id = load_process_id(&path).map_err(failure)?;
        if let Err(error) = deny_other_users(&path) {
            tracing::warn!("Failed to restrict the permissions of {}: {error}", path.display());
        }
        if state_dir.starts_with(std::env::temp_dir()) {
            tracing::warn!(
                "The state directory {} is in the temporary directory, which the operating \
                 system may clear: set state.dir",
                state_dir.display()
            );
        }
        let age = age(&path.join(STORES));
        let database = Database::open(&path.join(STORES), memory_bytes)?;
        Ok(Self { process_id, age, database, lock })
    }
}

impl Directory for StateDirectory {
    fn process_id(&self) -> u128 {
        self.process_id
    }

    fn age(&self) -> Option<Duration> {
        self.age
    }

    fn engine(&self, task: TaskId, store: &str) -> Result<Box<dyn Engine>> {
        self.database.engine(task, store)
    }

    fn stored_tasks(&self) -> Result<BTreeMap<TaskId, Vec<String>>> {
        Ok(self.database.stored_tasks())
    }

    fn remove_task(&self, task: TaskId) -> Result<()> {
        self.database.remove_task(task)
    }

    fn sync(&self) -> Result<()> {
        self.database.sync()
    }

    fn close(&self) -> Result<()> {
        let closed = self.database.close();
        let failure =
            |error| Error::new(ErrorKind::Store, format!("unlock state directory: {error}"));
        closed.and(self.lock.unlock().map_err(failure))
    }
}

impl Drop for StateDirectory {
    fn drop(&mut self) {
        // Engines may keep the database alive, but it must not write without the lock.
        let _ = self.database.close();
    }
}

/// The operating system releases the lock when the process ends, so it is never stale.
fn lock(path: &Path) -> Result<File, BoxError> {
    let file = DirBuilder::new()
        .recursive(true)
        .mode(MODE)
        .create(path)
        .and_then(|()| File::options().create(true).append(true).open(path.join(LOCK)))
        .map_err(|error| format!("{error}; set state.dir to a writable directory"))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err("another instance of the application has locked it; \
            stop the other instance, or give each instance its own state.dir"
            .into()),
        Err(TryLockError::Error(error)) => Err(error.into()),
    }
}

/// An existing directory keeps the permissions of its group, which a shared volume may need.
fn deny_other_users(path: &Path) -> io::Result<()> {
    let mode = fs::metadata(path)?.permissions().mode();
    if mode & OTHER_USERS == 0 {
        return Ok(());
    }
    fs::set_permissions(path, Permissions::from_mode(mode & !OTHER_USERS))
}

/// The time since the last change of a file in a folder; none without a readable file.
fn age(folder: &Path) -> Option<Duration> {
    let entries = fs::read_dir(folder).ok()?.filter_map(|entry| entry.ok()?.metadata().ok());
    let times = entries.filter(fs::Metadata::is_file).filter_map(|file| file.modified().ok());
    times.max()?.elapsed().ok()
}

/// Reads the metadata file, or writes it in a new directory.
fn load_process_id(path: &Path) -> Result<u128, BoxError> {
    let file = match File::open(path.join(METADATA)) {
        Ok(file) => file,
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error.into()),
        Err(_) if path.join(STORES).try_exists()? => return Err(damaged("missing")),
        Err(_) => return Ok(create_metadata(path)?),
    };
    let mut bytes = Vec::new();
    file.take(METADATA_BYTES_MAX).read_to_end(&mut bytes)?;
    parse_metadata(&String::from_utf8_lossy(&bytes))
}

fn create_metadata(path: &Path) -> io::Result<u128> {
    let process_id = random_uuid();
    let unfinished = path.join(METADATA).with_extension("tmp");
    let mut file = File::create(&unfinished)?;
    file.write_all(format!("version={VERSION}\nprocess.id={process_id:032x}\n").as_bytes())?;
    file.sync_all()?;
    fs::rename(unfinished, path.join(METADATA))?;
    File::open(path)?.sync_all()?;
    Ok(process_id)
}

fn parse_metadata(text: &str) -> Result<u128, BoxError> {
    let field = |prefix| text.lines().find_map(|line| line.strip_prefix(prefix));
    let version = field("version=").and_then(|version| version.parse::<u32>().ok());
    let version = version.ok_or_else(|| damaged("damaged"))?;
    if version != VERSION {
        let message = format!(
            "it has format version {version}, and this release only reads version {VERSION}; run \
             the release that wrote it, or delete the directory to restore the stores from their \
             changelogs"
        );
        return Err(message.into());
    }
    let digits = field("process.id=").filter(|digits| digits.len() == 32);
    let process_id = digits.and_then(|digits| u128::from_str_radix(digits, 16).ok());
    process_id.ok_or_else(|| damaged("damaged"))
}

fn damaged(condition: &str) -> BoxError {
    let advice = "delete the directory to restore the stores from their changelogs";
    format!("the file {METADATA} is {condition}; {advice}").into()
}

/// A UUID of version 4. The operating system seeds the keys of `RandomState`.
fn random_uuid() -> u128 {
    let state = RandomState::new();
    let bits = u128::from(state.hash_one(0)) << 64 | u128::from(state.hash_one(1));
    bits & !(0xf << 76 | 0x3 << 62) | 0x4 << 76 | 0x2 << 62
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;

    use super::*;
    use crate::engine::Entry;

    const TASK: TaskId = TaskId::new(0, 3);
    const TABLE: &str = "stores/tables/1";

    fn open(scratch: &TempDir) -> Result<StateDirectory> {
        StateDirectory::open(scratch.path(), "app", 1 << 20)
    }

    fn entry() -> Option<Entry> {
        Some(Entry::new(b"value".to_vec(), 5))
    }

    fn commit(directory: &StateDirectory, task: TaskId, store: &str) {
        let writes = [(b"key".to_vec(), entry())].into_iter().collect();
        directory.engine(task, store).unwrap().commit(writes, b"position").unwrap();
    }

    /// Damages a directory, and checks that each attempt to open it fails and deletes no table.
    fn check_refused(damage: impl FnOnce(&Path) -> io::Result<()>, expected: &str) {
        let scratch = TempDir::new().unwrap();
        commit(&open(&scratch).unwrap(), TASK, "counts");
        let path = scratch.path().join("app/klamm");
        damage(&path).unwrap();
        let table = fs::read(path.join(TABLE)).unwrap();
        for _ in 0..2 {
            let error = open(&scratch).err().unwrap().to_string();
            assert!(error.contains(expected) && error.contains("delete"), "{error}");
            assert!(error.contains(path.to_str().unwrap()), "{error}");
        }
        assert_eq!(fs::read(path.join(TABLE)).unwrap(), table);
    }

    #[test]
    fn the_process_id_and_the_stores_survive_a_restart() {
        let scratch = TempDir::new().unwrap();
        let directory = open(&scratch).unwrap();
        let process_id = directory.process_id();
        for (task, store) in [(TASK, "b"), (TASK, "a"), (TaskId::new(1, 0), "a")] {
            commit(&directory, task, store);
        }
        directory.engine(TASK, "never-committed").unwrap();
        directory.remove_task(TaskId::new(1, 0)).unwrap();
        directory.sync().unwrap();
        let expected = BTreeMap::from([(TASK, vec!["a".to_owned(), "b".to_owned()])]);
        assert_eq!(directory.stored_tasks().unwrap(), expected);
        drop(directory);

        let directory = open(&scratch).unwrap();
        assert_eq!(directory.process_id(), process_id);
        assert_eq!(directory.stored_tasks().unwrap(), expected);
        assert_eq!(directory.engine(TASK, "a").unwrap().get(b"key").unwrap(), entry());
        assert_ne!(open(&TempDir::new().unwrap()).unwrap().process_id(), process_id);
    }

    #[test]
    fn a_second_instance_is_refused_until_the_first_has_closed() {
        let scratch = TempDir::new().unwrap();
        let first = open(&scratch).unwrap();
        let error = open(&scratch).err().unwrap().to_string();
        assert!(error.ends_with("give each instance its own state.dir"), "{error}");
        drop(first);
        open(&scratch).unwrap();
    }

    #[test]
    fn an_engine_that_outlives_its_directory_writes_no_file() {
        let scratch = TempDir::new().unwrap();
        let mut engine = open(&scratch).unwrap().engine(TASK, "counts").unwrap();
        engine.commit([(b"key".to_vec(), entry())].into_iter().collect(), b"position").unwrap();
        drop(engine);
        assert!(open(&scratch).unwrap().stored_tasks().unwrap().is_empty());
    }

    #[test]
    fn the_files_of_a_java_instance_are_not_touched() {
        let scratch = TempDir::new().unwrap();
        let checkpoint = scratch.path().join("app/0_3/.checkpoint");
        fs::create_dir_all(checkpoint.parent().unwrap()).unwrap();
        fs::write(&checkpoint, "java").unwrap();
        let directory = open(&scratch).unwrap();
        commit(&directory, TASK, "counts");
        directory.remove_task(TASK).unwrap();
        assert_eq!(fs::read_to_string(checkpoint).unwrap(), "java");
        assert_eq!(fs::read_dir(scratch.path().join("app")).unwrap().count(), 2);
    }

    #[test]
    fn an_unknown_version_is_refused() {
        check_refused(|path| fs::write(path.join(METADATA), "version=3\n"), "format version 3");
    }

    #[test]
    fn a_damaged_directory_is_refused() {
        check_refused(|path| fs::remove_file(path.join(METADATA)), "metadata is missing");
        for text in [&b"\xff\x00"[..], b"version=2\nprocess.id=12"] {
            check_refused(|path| fs::write(path.join(METADATA), text), "metadata is damaged");
        }
        check_refused(|path| fs::remove_file(path.join("stores/current")), "are damaged");
        check_refused(|path| fs::write(path.join("stores/current"), "?"), "are damaged");
        check_refused(|path| fs::write(path.join(TABLE), "?"), "are damaged");
        check_refused(change_stored_value, "are damaged");
    }

    fn change_stored_value(path: &Path) -> io::Result<()> {
        let mut table = fs::read(path.join(TABLE))?;
        let index = table.windows(5).position(|bytes| bytes == b"value").unwrap();
        table[index] = b'V';
        fs::write(path.join(TABLE), table)
    }

    #[test]
    fn an_interrupted_creation_is_repeated() {
        let scratch = TempDir::new().unwrap();
        let unfinished = scratch.path().join("app/klamm/stores.tmp");
        fs::create_dir_all(&unfinished).unwrap();
        fs::write(unfinished.join("current"), "").unwrap();
        assert!(open(&scratch).unwrap().stored_tasks().unwrap().is_empty());
        assert!(!unfinished.exists());
    }

    #[test]
    fn an_application_id_must_be_a_folder_name() {
        let scratch = TempDir::new().unwrap();
        for id in ["", ".", "..", "a/b"] {
            let error = StateDirectory::open(scratch.path(), id, 0).err().unwrap();
            assert_eq!(error.kind(), ErrorKind::Config);
        }
    }
}
