//! Finds the position of a value in a JSON text. Parsed values have no positions, so the text is
//! scanned again when there is an error to report.

use serde_json::{Deserializer, Value};

/// One step from a value to a value inside it.
#[derive(Debug, Clone, Copy)]
pub(super) enum Step {
    Key(&'static str),
    Index(usize),
}

/// A path as text, such as `partitions[2].replicas`.
pub(super) fn field_name(path: &[Step]) -> String {
    let steps = path.iter().map(|step| match step {
        Step::Key(key) => format!(".{key}"),
        Step::Index(index) => format!("[{index}]"),
    });
    steps.collect::<String>().trim_start_matches('.').to_owned()
}

/// The line on which the value at this path starts, counted from 1. The text is valid JSON.
pub(super) fn line_of(text: &str, path: &[Step]) -> usize {
    let rest = path.iter().fold(text.trim_start(), |rest, step| enter(rest, *step).unwrap_or(rest));
    text[..text.len() - rest.len()].matches('\n').count() + 1
}

/// Takes a text that starts at an object or an array, and returns the rest of that text from the
/// value that `step` selects.
fn enter(container: &str, step: Step) -> Option<&str> {
    let mut rest = container.get(1..)?.trim_start();
    match step {
        Step::Index(index) => (0..index).try_fold(rest, |rest, _| Some(skip(rest)?.1)),
        Step::Key(wanted) => {
            // If a key is repeated, the parser keeps the last value.
            let mut found = None;
            while let Some((key, value)) = skip(rest) {
                found = if key == wanted { Some(value) } else { found };
                rest = skip(value)?.1;
            }
            found
        }
    }
}

/// Reads one value, and returns it with the text after the colon or comma that follows it.
fn skip(text: &str) -> Option<(Value, &str)> {
    let mut values = Deserializer::from_str(text).into_iter::<Value>();
    let value = values.next()?.ok()?;
    let rest = text[values.byte_offset()..].trim_start();
    Some((value, rest.strip_prefix([':', ',']).unwrap_or(rest).trim_start()))
}
