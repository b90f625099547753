//! The last pass of each check, kept in `klamm/checks` below the user's cache folder.
//!
//! Invariants:
//! - Each check has a file of its own, which is replaced by a rename. Concurrent writers therefore
//!   lose no other check's pass, and need no lock.
//! - The cache only influences which checks run. A missing, unwritable or damaged file, or a file
//!   of another version, means that the check has never passed, and is not an error.

use std::collections::BTreeMap;
use std::env;
use std::ffi::OsString;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use serde_json::{Value, json};

use super::table::Check;

const VERSION: u64 = 1;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Pass {
    /// Seconds since the Unix epoch.
    pub(super) time: u64,
    /// The commit that was tested; `None` if the working tree had uncommitted changes.
    pub(super) commit: Option<String>,
}

#[derive(Debug, Default)]
pub(super) struct Passes {
    folder: Option<PathBuf>,
    by_command: BTreeMap<String, Pass>,
}

impl Passes {
    /// Reads the passes of these checks from the user's cache.
    pub(super) fn load(checks: &[Check<'_>]) -> Self {
        Self::load_from(folder(env::var_os("XDG_CACHE_HOME"), env::var_os("HOME")), checks)
    }

    fn load_from(folder: Option<PathBuf>, checks: &[Check<'_>]) -> Self {
        let read = |check: &Check<'_>| {
            let bytes = fs::read(folder.as_ref()?.join(check.file_name())).ok()?;
            Some((check.command.to_owned(), decode(&bytes)?))
        };
        Self { by_command: checks.iter().filter_map(read).collect(), folder }
    }

    pub(super) fn record(&mut self, check: &Check<'_>, pass: Pass) {
        if let Some(folder) = &self.folder
            && let Err(error) = write(folder, check, &pass)
        {
            eprintln!("warning: record the pass in {}: {error}", folder.display());
        }
        self.by_command.insert(check.command.to_owned(), pass);
    }

    /// The time at which the check or its superset last passed.
    pub(super) fn last_time(&self, check: &Check<'_>) -> Option<u64> {
        self.of(check).map(|pass| pass.time).max()
    }

    pub(super) fn has_passed_at(&self, check: &Check<'_>, commit: &str) -> bool {
        self.of(check).any(|pass| pass.commit.as_deref() == Some(commit))
    }

    fn of(&self, check: &Check<'_>) -> impl Iterator<Item = &Pass> {
        let commands = [Some(check.command), check.superset.as_deref()];
        commands.map(|command| self.by_command.get(command?)).into_iter().flatten()
    }
}

/// Seconds since the Unix epoch.
pub(super) fn now() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs())
}

/// Follows the XDG specification, which ignores a relative path in `XDG_CACHE_HOME`.
fn folder(cache_home: Option<OsString>, home: Option<OsString>) -> Option<PathBuf> {
    let candidates = [cache_home.map(PathBuf::from), home.map(|it| Path::new(&it).join(".cache"))];
    let cache = candidates.into_iter().flatten().find(|path| path.is_absolute())?;
    Some(cache.join("klamm/checks"))
}

fn decode(bytes: &[u8]) -> Option<Pass> {
    let value: Value = serde_json::from_slice(bytes).ok()?;
    let commit = value["commit"].as_str().map(str::to_owned);
    (value["version"] == VERSION).then_some(Pass { time: value["time"].as_u64()?, commit })
}

fn write(folder: &Path, check: &Check<'_>, pass: &Pass) -> io::Result<()> {
    let value = json!({ "version": VERSION, "time": pass.time, "commit": pass.commit });
    let staged = folder.join(format!(".{}-{:x}", std::process::id(), fastrand::u64(..)));
    fs::create_dir_all(folder)?;
    fs::write(&staged, format!("{value}\n"))?;
    fs::rename(&staged, folder.join(check.file_name()))
}

#[cfg(test)]
mod tests {
    use super::super::table;
    use super::*;

    const TABLE: &str = "[soak]\ncompat a | 1 | subset\ncompat a-long | 1\nchaos --cut | 1";

    fn pass(time: u64) -> Pass {
        Pass { time, commit: Some(format!("c{time}")) }
    }

    fn load(folder: &Path) -> Passes {
        Passes::load_from(Some(folder.to_owned()), &table::parse(TABLE).unwrap())
    }

    fn times(passes: &Passes) -> Vec<Option<u64>> {
        table::parse(TABLE).unwrap().iter().map(|check| passes.last_time(check)).collect()
    }

    #[test]
    fn two_writers_keep_the_passes_of_each_other() {
        let (cache, checks) = (tempfile::tempdir().unwrap(), table::parse(TABLE).unwrap());
        let folder = cache.path().join("missing");
        let (mut one, mut other) = (load(&folder), load(&folder));
        one.record(&checks[0], pass(1));
        other.record(&checks[2], pass(2));
        let passes = load(&folder);
        assert_eq!(times(&passes), [Some(1), None, Some(2)]);
        assert!(passes.has_passed_at(&checks[0], "c1") && !passes.has_passed_at(&checks[0], "c2"));
    }

    #[test]
    fn the_pass_of_a_superset_counts_for_its_subset() {
        let (mut passes, checks) = (Passes::default(), table::parse(TABLE).unwrap());
        passes.record(&checks[0], pass(1));
        passes.record(&checks[1], pass(2));
        assert_eq!(times(&passes), [Some(2), Some(2), None]);
    }

    #[test]
    fn a_damaged_file_or_another_version_is_no_pass() {
        let cache = tempfile::tempdir().unwrap();
        for text in ["", "{\"vers", "[]", r#"{"version":1}"#, r#"{"version":2,"time":1}"#] {
            fs::write(cache.path().join("compat_a"), text).unwrap();
            assert_eq!(times(&load(cache.path())), [None; 3], "{text}");
        }
    }

    #[test]
    fn a_pass_that_cannot_be_written_counts_until_the_run_ends() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let mut passes = load(file.path());
        passes.record(&table::parse(TABLE).unwrap()[0], pass(1));
        assert_eq!(times(&passes), [Some(1), None, None]);
    }

    #[test]
    fn the_cache_is_never_relative_to_the_working_directory() {
        let found = |cache: &str, home: &str| folder(Some(cache.into()), Some(home.into()));
        assert_eq!(found("/cache", "/user"), Some("/cache/klamm/checks".into()));
        assert_eq!(found("cache", "/user"), Some("/user/.cache/klamm/checks".into()));
        assert_eq!(found("", ""), None);
    }
}
