//! Finds and loads the configuration that a command refers to.

use std::path::{Path, PathBuf};
use std::{env, fs};

use anyhow::{Context, Result};
use process::environment;
use terminal::arguments::{OptionSpec, Values};
use zookeeper::{Config, Sources, default_files};

pub(super) const OVERRIDE: OptionSpec =
    OptionSpec::optional("override", "KEY=VALUE", "Override a key of zoo.cfg. Can be repeated.");

/// The scripts beside `zoo.cfg` that `zkServer.sh` runs.
pub(super) const ENVIRONMENT_SCRIPTS: [&str; 2] = ["zookeeper-env.sh", "java.env"];

pub(super) struct Configuration {
    pub(super) file: Option<PathBuf>,
    pub(super) overrides: Vec<(String, String)>,
    pub(super) variables: Vec<(String, String)>,
}

impl Configuration {
    pub(super) fn of_arguments(file: Option<&String>, values: &Values) -> Result<Self> {
        let mut overrides = Vec::new();
        for text in values.all(OVERRIDE.long) {
            let (key, value) = text.split_once('=').context("--override takes KEY=VALUE")?;
            overrides.push((key.to_owned(), value.to_owned()));
        }
        let file = file.map(PathBuf::from).or_else(default_file);
        Ok(Self { file, overrides, variables: environment::variables() })
    }

    /// The configuration, and warnings about it.
    pub(super) fn load(&self) -> Result<(Config, Vec<String>)> {
        Ok(Config::load(&self.sources())?)
    }

    pub(super) fn variable(&self, name: &str) -> Option<&str> {
        self.sources().variable(name)
    }

    pub(super) fn has_image_variables(&self) -> bool {
        zookeeper::has_image_variables(&self.sources())
    }

    fn sources(&self) -> Sources<'_> {
        let Self { file, overrides, variables } = self;
        Sources { file: file.as_deref(), overrides, variables, read: &|path: &Path| fs::read(path) }
    }
}

pub(super) fn default_file() -> Option<PathBuf> {
    default_files(|name| env::var_os(name).map(PathBuf::from)).find(|file| file.exists())
}
