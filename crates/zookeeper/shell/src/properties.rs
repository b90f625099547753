//! Properties files, and the configuration of an ensemble, which has the same format.

use std::collections::BTreeMap;

use anyhow::{Result, anyhow};
use java::properties::parse_config;

/// The last value of each key.
pub(crate) fn parse_properties(bytes: &[u8]) -> Result<BTreeMap<String, String>> {
    parse_config(bytes).map_err(|error| anyhow!("read configuration: {error}"))
}
