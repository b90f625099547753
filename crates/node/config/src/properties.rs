//! Java's properties format, as in `server.properties`.

use std::collections::BTreeMap;

use java::properties;

use crate::error::ConfigError;

/// Reads Java's properties format; of a key that occurs twice, the later value counts.
///
/// # Errors
/// When the bytes are not of that format.
pub fn parse_properties(bytes: &[u8]) -> Result<BTreeMap<String, String>, ConfigError> {
    properties::parse_config(bytes).map_err(|error| ConfigError::Malformed(error.to_string()))
}
