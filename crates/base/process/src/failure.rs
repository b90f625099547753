//! The text with which a command reports its failure.

use std::io;

/// Joins the messages of an error and its causes, but skips a cause that the text already contains.
/// A message may quote a value with zero bytes, which are escaped: a terminal does not show them,
/// and the starter of a background node takes a zero byte as the sign that the node is ready.
pub fn message(error: &anyhow::Error) -> String {
    let mut text = String::new();
    for cause in error.chain().map(ToString::to_string) {
        if text.is_empty() {
            text = cause;
        } else if !text.contains(&cause) {
            text = format!("{text}: {cause}");
        }
    }
    text.replace('\0', "\\0")
}

pub fn is_io_error(error: &anyhow::Error, kind: io::ErrorKind) -> bool {
    error.downcast_ref::<io::Error>().is_some_and(|error| error.kind() == kind)
}
