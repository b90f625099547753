//! The file that holds all profiles of a user.
//!
//! ```json
//! {"version": 1, "current": "prod", "profiles": {"prod": {"clusterId": "…", "settings": {…}}}}
//! ```
//!
//! Invariants:
//! - Only the owner can read a file that this module has written.
//! - A change replaces the whole file at once, under a lock, and keeps the fields it does not know.
//! - A file that cannot be read is never replaced, and no error quotes a value from it.

use std::fs::{self, DirBuilder, File};
use std::io::{ErrorKind, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use serde_json::{Value, json};
use terminal::text_file;

use super::Profile;

const VERSION: u64 = 1;
const PATH_VARIABLE: &str = "KLAMM_PROFILES";

/// The content of the file.
pub struct Store(Value);

/// Saves a profile that a command has generated from the files in the directory `origin`, and
/// returns the name. Replaces only the earlier profile from the same directory. Saving does not
/// make a profile current, but a replaced profile stays current.
///
/// # Errors
/// Fails if the file of profiles cannot be read or written.
pub fn register(mut profile: Profile) -> Result<String> {
    Store::change(|store| {
        let earlier = store.all().find(|stored| stored.origin == profile.origin);
        let numbered = (2..).map(|number| format!("{}-{number}", profile.name));
        let mut names = [profile.name.clone()].into_iter().chain(numbered);
        let free = || names.find(|name| store.find(name).is_none());
        profile.name = earlier.map(|it| it.name).or_else(free).expect("the names are endless");
        store.insert(&profile);
        Ok(profile.name)
    })
}

impl Store {
    /// Reads the file. A user without one has no profiles.
    ///
    /// # Errors
    /// Fails if the file cannot be read or is damaged.
    pub fn read() -> Result<Self> {
        path().map_or_else(|_| Ok(Self::empty()), |path| Self::read_from(&path))
    }

    /// Changes the file, unless `change` fails.
    ///
    /// # Errors
    /// Fails if the file cannot be read or written.
    pub fn change<T>(change: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        // The file may be a link into a directory of the user's choice.
        let path = path()?;
        let path = fs::canonicalize(&path).or_else(|_| std::path::absolute(&path))?;
        let writing = || format!("write {}", path.display());
        let directory = path.parent().with_context(writing)?;
        DirBuilder::new().recursive(true).mode(0o700).create(directory).with_context(writing)?;
        let lock = File::open(directory).with_context(writing)?;
        lock.lock().with_context(writing)?;
        let mut store = Self::read_from(&path)?;
        let outcome = change(&mut store)?;
        store.write_to(&path).and_then(|()| lock.sync_all()).with_context(writing)?;
        Ok(outcome)
    }

    pub(super) fn empty() -> Self {
        Self(json!({"version": VERSION, "profiles": {}}))
    }

    pub(super) fn parse(text: &str) -> Result<Self> {
        let store = Self(serde_json::from_str(text).context("it is not JSON")?);
        match store.0["version"].as_u64() {
            Some(VERSION) => {}
            Some(version) => bail!("it has version {version}, which needs a newer Klamm"),
            None => bail!("it has no version"),
        }
        for (name, profile) in store.0["profiles"].as_object().context("it has no profiles")? {
            let settings = profile["settings"].as_object();
            let are_texts = settings.is_some_and(|it| it.values().all(Value::is_string));
            ensure!(are_texts, "the settings of {name} must be an object of strings");
        }
        Ok(store)
    }

    fn read_from(path: &Path) -> Result<Self> {
        let reading = || format!("read {}", path.display());
        let metadata = match fs::metadata(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Self::empty()),
            metadata => metadata.with_context(reading)?,
        };
        let store = Self::parse(&text_file::read(path)?).with_context(reading)?;
        if metadata.permissions().mode() & 0o044 != 0 {
            let path = path.display();
            terminal::warn(format_args!("other users can read {path}; run chmod 600 {path}"));
        }
        Ok(store)
    }

    pub fn insert(&mut self, profile: &Profile) {
        let stored = &mut self.0["profiles"][&profile.name];
        stored["clusterId"] = json!(profile.cluster_id);
        stored["origin"] = json!(profile.origin);
        stored["settings"] = json!(*profile.settings);
    }

    pub fn remove(&mut self, name: &str) -> Result<()> {
        self.get(name)?;
        self.0["profiles"].as_object_mut().map(|profiles| profiles.remove(name));
        if self.current() == Some(name) {
            self.set_current(None)?;
        }
        Ok(())
    }

    pub fn set_current(&mut self, name: Option<&str>) -> Result<()> {
        name.map(|name| self.get(name)).transpose()?;
        self.0["current"] = json!(name);
        Ok(())
    }

    pub(super) fn record_cluster_id(&mut self, name: &str, id: &str) -> Result<()> {
        let mut profile = self.get(name)?;
        profile.cluster_id.get_or_insert_with(|| id.to_owned());
        self.insert(&profile);
        Ok(())
    }

    pub fn current(&self) -> Option<&str> {
        self.0["current"].as_str()
    }

    /// Returns the profile for a short command that names no cluster: the value of `KLAMM_PROFILE`,
    /// or else the current profile.
    pub fn default_name(&self) -> Option<String> {
        let variable = std::env::var("KLAMM_PROFILE").ok().filter(|name| !name.is_empty());
        variable.or_else(|| self.current().map(str::to_owned))
    }

    /// All profiles, ordered by name.
    pub fn all(&self) -> impl Iterator<Item = Profile> {
        let names = self.0["profiles"].as_object().into_iter().flat_map(|it| it.keys());
        let mut names = Vec::from_iter(names);
        names.sort_unstable();
        names.into_iter().filter_map(|name| self.find(name))
    }

    /// The profile with this name.
    ///
    /// # Errors
    /// Fails if there is no such profile. The message suggests a similar name.
    pub fn get(&self, name: &str) -> Result<Profile> {
        self.find(name).with_context(|| {
            let hint = config::nearest(name, self.all().map(|profile| profile.name));
            let hint = hint.map(|similar| format!("; did you mean {similar}?"));
            let hint = hint.unwrap_or_else(|| "; `klamm profile list` shows all profiles".into());
            format!("the profile {name} does not exist{hint}")
        })
    }

    pub fn find(&self, name: &str) -> Option<Profile> {
        let stored = self.0["profiles"].get(name)?;
        let text = |field: &str| stored[field].as_str().map(str::to_owned);
        let settings = stored["settings"].as_object()?.iter();
        Some(Profile {
            name: name.to_owned(),
            cluster_id: text("clusterId"),
            origin: text("origin"),
            settings: settings.filter_map(|(key, value)| Some((key, value.as_str()?))).collect(),
        })
    }

    fn write_to(&self, path: &Path) -> std::io::Result<()> {
        // An interrupted command may have left its draft.
        let draft = path.with_added_extension("new");
        let _ = fs::remove_file(&draft);
        let mut file = File::options().write(true).create_new(true).mode(0o600).open(&draft)?;
        file.write_all(format!("{:#}\n", self.0).as_bytes())?;
        file.sync_all()?;
        fs::rename(&draft, path)
    }
}

fn path() -> Result<PathBuf> {
    let variable = |name| std::env::var_os(name).filter(|it| !it.is_empty()).map(PathBuf::from);
    let directory =
        || variable("XDG_CONFIG_HOME").or(variable("HOME").map(|it| it.join(".config")));
    let path = variable(PATH_VARIABLE).or_else(|| Some(directory()?.join("klamm/profiles.json")));
    path.with_context(|| format!("find the file of profiles: set HOME or {PATH_VARIABLE}"))
}
