//! Reads properties files, with any byte-order mark and line ending.

use std::fmt::Display;
use std::fs;
use std::path::Path;

use connect_api::{ConfigMap, Error, Result};

/// Reads a file such as `client.properties`. Errors name the file and show none of its content.
pub fn read_properties(path: &Path) -> Result<ConfigMap> {
    read_file(path, parse_properties)
}

/// Reads the configuration of a worker, and records its file, which connectors must not open.
pub fn read_worker_properties(path: &Path) -> Result<ConfigMap> {
    let mut properties = read_properties(path)?;
    properties.set("klamm.worker.file", path.to_string_lossy());
    Ok(properties)
}

pub(crate) fn parse_properties(bytes: &[u8]) -> Result<ConfigMap> {
    let properties = java::properties::parse_config(bytes);
    Ok(properties.map_err(|error| Error::config(error.to_string()))?.into_iter().collect())
}

/// Parses a text file, and adds its path to any error.
pub(crate) fn read_file<T>(path: &Path, parse: impl FnOnce(&[u8]) -> Result<T>) -> Result<T> {
    let invalid = |cause: &dyn Display| Error::config(format!("read {}: {cause}", path.display()));
    let bytes = fs::read(path).map_err(|error| invalid(&error))?;
    parse(&bytes).map_err(|error| invalid(&error))
}
