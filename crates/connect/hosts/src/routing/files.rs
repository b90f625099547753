//! Applies the worker's rules for files to Kafka's file connectors before they reach a host.
//!
//! The built-in connectors check each file against the allowed paths and the worker's secrets again
//! when they open it. Those in a JVM do not.

use std::path::{Path, PathBuf};
use std::{env, fs};

use connect_api::{ConfigMap, Error, Result};
use connect_tasks::WorkerConfig;
use connect_tasks::catalog::{Catalog, Interface};
use connect_tasks::variables::Resolved;

const PACKAGE: &str = "org.apache.kafka.connect.file.";
const CLASS: &str = "connector.class";
const FILE: &str = "file";
const ALLOWED_PATHS: &str = "klamm.file.allowed.paths";
/// The limit of Linux.
const LINK_COUNT_MAX: usize = 40;

#[derive(Clone)]
pub(super) struct FileRules {
    pub(super) worker: WorkerConfig,
    pub(super) catalog: Catalog,
    /// Whether other machines can create connectors without a login.
    pub(super) is_open_to_network: bool,
}

impl FileRules {
    /// Fails for a file connector whose file is not allowed. `task` is empty for the connector
    /// itself.
    pub(super) async fn check(&self, connector: &ConfigMap, task: &ConfigMap) -> Result<()> {
        let class = connector.get(CLASS).unwrap_or_default();
        if !class.contains("${") && !self.is_file_connector(class) {
            return Ok(());
        }
        let file = task.get(FILE).or(connector.get(FILE)).unwrap_or_default();
        let (rules, config) = (self.clone(), ConfigMap::from_iter([(CLASS, class), (FILE, file)]));
        let checked = tokio::task::spawn_blocking(move || rules.check_resolved(&config));
        checked.await.map_err(|error| Error::failed(error.to_string()))?
    }

    fn check_resolved(&self, config: &ConfigMap) -> Result<()> {
        let config = Resolved::new(config, self.worker.providers())?.config;
        if !self.is_file_connector(config.get(CLASS).unwrap_or_default()) {
            return Ok(());
        }
        // Trimmed as by Java's `String.trim`.
        let path = config.get(FILE).unwrap_or_default().trim_matches(|it: char| it <= ' ');
        let checked = match path {
            "" => self.worker.file_access().check_enabled().map_err(|error| error.to_string()),
            path => self.check_path(path.as_ref()),
        };
        checked.map_err(|error| Error::config(format!("Invalid configuration {FILE}: {error}")))
    }

    fn check_path(&self, path: &Path) -> Result<(), String> {
        let allowed = self.worker.list(ALLOWED_PATHS);
        if self.is_open_to_network && allowed.is_empty() {
            return Err(format!(
                "the REST API is open to the network without a login, so the worker needs \
                 {ALLOWED_PATHS} with the directories that the file connectors may use"
            ));
        }
        self.worker.file_access().check(path).map_err(|error| error.to_string())?;
        // The worker may run in a hidden directory, where relative paths must still work.
        let roots = allowed.iter().map(PathBuf::from).chain(env::current_dir());
        if is_hidden(path, &Vec::from_iter(roots)) {
            return Err(format!(
                "the file or its directory is hidden, and programs keep their credentials in such \
                 files; to allow it, name it in the worker's {ALLOWED_PATHS}"
            ));
        }
        Ok(())
    }

    fn is_file_connector(&self, name: &str) -> bool {
        let plugin = self.catalog.find(name, Some(Interface::Connector));
        plugin.is_some_and(|plugin| plugin.class.starts_with(PACKAGE))
    }
}

/// Whether a path, or the file to which its links lead, has a name that starts with a dot below
/// all `roots` that contain it.
fn is_hidden(path: &Path, roots: &[PathBuf]) -> bool {
    let real_roots = Vec::from_iter(roots.iter().map(|root| without_links(root)));
    [path.to_owned(), without_links(path)].iter().any(|path| {
        let rests = roots.iter().chain(&real_roots).filter_map(|it| path.strip_prefix(it).ok());
        rests.chain([path.as_path()]).all(|rest| {
            // Kubernetes keeps the files of every mounted ConfigMap in a directory `..data`.
            rest.iter()
                .any(|name| matches!(name.as_encoded_bytes(), [b'.', next, ..] if *next != b'.'))
        })
    })
}

/// Follows the links in the path of a file that need not exist.
fn without_links(path: &Path) -> PathBuf {
    let target = |link: &PathBuf| Some(link.parent()?.join(fs::read_link(link).ok()?));
    let links = std::iter::successors(std::path::absolute(path).ok(), target);
    let path = links.take(LINK_COUNT_MAX + 1).last().unwrap_or_default();
    let real = path.ancestors().find_map(|existing| {
        Some(existing.canonicalize().ok()?.join(path.strip_prefix(existing).ok()?))
    });
    real.unwrap_or(path)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn a_file_is_hidden_unless_a_root_names_the_hidden_part() {
        let folder = tempfile::Builder::new().prefix(".root").tempdir().unwrap();
        let path = |name: &str| folder.path().join(name);
        for name in [".keys", ".in", "map/..data"] {
            fs::create_dir_all(path(name)).unwrap();
        }
        for (link, target) in
            [("keys", ".keys"), ("new", ".keys/new"), (".netrc", "a"), ("map/a", "..data/a")]
        {
            symlink(target, path(link)).unwrap();
        }
        let roots = [path(""), path(".in"), path(".log")];
        for name in ["a", "./a.b", "map/../a", "map/a", ".in/a", ".log"] {
            assert!(!is_hidden(&path(name), &roots), "{name}");
        }
        for name in [".env", ".keys/a", "keys/a", "new", ".netrc", ".in/.a", ".in/../.keys/a"] {
            assert!(is_hidden(&path(name), &roots), "{name}");
        }
        assert!(is_hidden(&path("a"), &[]));
    }
}
