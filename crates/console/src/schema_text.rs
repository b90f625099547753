//! The text of a schema version, and the lines in which two texts differ.

use std::time::Duration;

use schema::Format;
use schema::formats::indented;
use serde_json::Value;
use similar::TextDiff;

/// After this time, the rest of a diff is not minimal.
const DIFF_TIMEOUT: Duration = Duration::from_millis(200);

/// Returns each line after its sign: `+` if `base` lacks it, `-` if only `base` has it, or a blank.
pub(crate) fn signed_lines(base: &str, text: &str) -> Vec<(String, String)> {
    let diff = TextDiff::configure().timeout(DIFF_TIMEOUT).diff_lines(base, text);
    let changes = diff.iter_all_changes();
    changes.map(|it| (it.tag().to_string(), it.value().trim_end().to_owned())).collect()
}

/// Returns the format of a version in the registry's response.
pub(crate) fn format_of(version: &Value) -> Format {
    version["schemaType"].as_str().and_then(Format::from_name).unwrap_or_default()
}

/// Returns the indented text of a version in the registry's response.
pub(crate) fn text_of(version: &Value) -> String {
    indented(format_of(version), version["schema"].as_str().unwrap_or_default())
}
