//! Text files that tools take: their text, in whatever encoding `java::text_file` recognizes.
//!
//! Not the job of this module: the ends of lines, which belong to the format of a file.

use std::borrow::Cow;
use std::fmt;
use std::path::Path;
use std::str::Utf8Error;

use anyhow::{Context, Result};
use java::text_file::MalformedUtf16;

/// The reason why a file is not text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TextError {
    /// The number of the first line in another encoding than UTF-8, which cannot be recognized.
    Line(usize),
    Utf16(MalformedUtf16),
}

impl fmt::Display for TextError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Line(line) => {
                write!(formatter, "line {line} is not UTF-8; save the file as UTF-8")
            }
            Self::Utf16(error) => error.fmt(formatter),
        }
    }
}

impl std::error::Error for TextError {}

/// Reads a file as text.
///
/// # Errors
/// When it cannot be read or is not text; the message names the file.
pub fn read(path: impl AsRef<Path>) -> Result<String> {
    let path = path.as_ref();
    let reading = || format!("read {}", path.display());
    let bytes = std::fs::read(path).with_context(reading)?;
    let text = decode(&bytes).with_context(reading)?;
    Ok(text.into_owned())
}

/// The text of a file, without its byte-order mark.
///
/// # Errors
/// When the bytes are neither UTF-8 nor UTF-16.
fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, TextError> {
    let line = |text: &[u8], error: Utf8Error| {
        let before = &text[..error.valid_up_to()];
        TextError::Line(1 + before.iter().filter(|byte| **byte == b'\n').count())
    };
    match java::text_file::to_utf8(bytes).map_err(TextError::Utf16)? {
        Cow::Borrowed(text) => match std::str::from_utf8(text) {
            Ok(text) => Ok(Cow::Borrowed(text)),
            Err(error) => Err(line(text, error)),
        },
        Cow::Owned(text) => match String::from_utf8(text) {
            Ok(text) => Ok(Cow::Owned(text)),
            Err(error) => Err(line(error.as_bytes(), error.utf8_error())),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_byte_order_mark_is_no_text() {
        assert_eq!(decode(b"\xef\xbb\xbfa=1").as_deref(), Ok("a=1"));
        assert_eq!(decode(b"\xff\xfea\0").as_deref(), Ok("a"));
    }

    #[test]
    fn other_encodings_are_refused_by_line() {
        let latin = b"a=1\nb=2\ngr\xf6\xdfe=3\n";
        assert_eq!(decode(latin), Err(TextError::Line(3)));
    }
}
