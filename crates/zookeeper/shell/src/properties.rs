//! Properties files, and the configuration of an ensemble, which has the same format.

use std::collections::BTreeMap;

use anyhow::{Result, anyhow};
use java::properties::parse_config;
use java::text_file::to_utf8;

/// The last value of each key.
pub(crate) fn parse_properties(bytes: &[u8]) -> Result<BTreeMap<String, String>> {
    let bytes = to_utf8(bytes).map_err(|error| anyhow!("read configuration: {error}"))?;
    parse_config(&bytes).map_err(|error| anyhow!("read configuration: {error}"))
}
