//! Java's properties format, as in `server.properties`.

use std::collections::BTreeMap;

use java::properties;

use crate::error::ConfigError;
use java::text_file::to_utf8;

/// Reads Java's properties format; of a key that occurs twice, the later value counts.
///
/// # Errors
/// When the bytes are not of that format.
pub fn parse_properties(bytes: &[u8]) -> Result<BTreeMap<String, String>, ConfigError> {
    let bytes = to_utf8(bytes).map_err(|error| ConfigError::Malformed(error.to_string()))?;
    properties::parse_config(&bytes).map_err(|error| ConfigError::Malformed(error.to_string()))
}
