//! Loads the configuration file of a node, and lists the directories that the file names.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use config::{Base, BrokerConfig, DATA_DIRECTORY, Sources};
use process::environment;
use protocol::Collect;

/// The configuration in this file, overridden by the environment.
pub fn configuration(file: &Path) -> Result<BrokerConfig> {
    let shown = || format!("read configuration {}", file.display());
    let content = fs::read(file).with_context(shown)?;
    let sources = Sources {
        base: Base::File(&content),
        environment: &environment::variables(),
        overrides: &[],
    };
    let config = BrokerConfig::load_offline(&sources).with_context(shown)?;
    let placed = config.with_default_directory(Path::new(DATA_DIRECTORY), Path::new(""));
    Ok(placed.with_context(shown)?.0)
}

/// The log directories and the directory of the metadata log, ordered by name.
pub fn directories(config: &BrokerConfig) -> Vec<PathBuf> {
    let node = &config.node;
    let all = node.log_dirs.iter().chain([&node.metadata_log_dir]);
    let sorted = all.map(|path| path.as_os_str()).collect_set();
    sorted.into_iter().map(PathBuf::from).collect()
}
