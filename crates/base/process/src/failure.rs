//! The text with which a command reports its failure.

use std::io;

/// The message of an error and of its causes; many messages have that of their cause already.
/// Zero bytes, which a repeated value may have, are escaped: a terminal does not show them, and the
/// program that starts a node in the background takes one for the sign that the node is ready.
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

/// Whether the error is an I/O error of this kind.
pub fn is_io_error(error: &anyhow::Error, kind: io::ErrorKind) -> bool {
    error.downcast_ref::<io::Error>().is_some_and(|error| error.kind() == kind)
}
