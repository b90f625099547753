//! Java's properties format, as in `server.properties`.

use std::collections::BTreeMap;

use storage::checkpoint::properties;

use crate::error::ConfigError;
use security::text_file::to_utf8;

/// Reads Java's properties format; of a key that occurs twice, the later value counts.
///
/// # Errors
/// When the bytes are not of that format.
pub fn parse_properties(bytes: &[u8]) -> Result<BTreeMap<String, String>, ConfigError> {
    let bytes = to_utf8(bytes).map_err(|error| ConfigError::Malformed(error.to_string()))?;
    let escaped;
    let latin = match std::str::from_utf8(&bytes) {
        Ok(text) if !text.is_ascii() => {
            escaped = escape(text);
            escaped.as_bytes()
        }
        _ => &bytes,
    };
    let pairs = properties::parse(latin);
    let pairs = pairs.map_err(|error| ConfigError::Malformed(error.to_string()))?;
    Ok(pairs.into_iter().collect())
}

/// Writes non-ASCII characters as `\uXXXX`, which Java's format takes everywhere. A byte-order mark
/// at the start of a line is left for the parser to skip.
fn escape(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    let mut is_escaped = false;
    for character in text.chars() {
        let is_line_start = escaped.is_empty() || escaped.ends_with(['\n', '\r']);
        if character == '\u{feff}' && is_line_start {
            escaped.push(character);
        } else if !character.is_ascii() {
            if is_escaped {
                escaped.pop();
            }
            for unit in character.encode_utf16(&mut [0; 2]) {
                escaped.push_str(&format!("\\u{unit:04X}"));
            }
        } else {
            escaped.push(character);
        }
        is_escaped = character == '\\' && !is_escaped;
    }
    escaped
}
