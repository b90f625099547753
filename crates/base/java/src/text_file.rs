//! Text files as editors, shells and spreadsheets save them: with a byte-order mark, or in UTF-16,
//! as PowerShell's `>` writes it.

use std::borrow::Cow;

use thiserror::Error;

const UTF_8_MARK: &[u8] = b"\xef\xbb\xbf";

/// A file that is not in the encoding that it begins in.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
#[error("line {line} is not valid UTF-16, in which the file begins; save it as UTF-8")]
pub struct MalformedUtf16 {
    /// The line, counted from 1.
    pub line: usize,
}

/// Turns UTF-16 into UTF-8, and leaves a byte-order mark out. Bytes of any other encoding stay as
/// they are.
///
/// # Errors
/// When a file begins as UTF-16 and does not go on so.
pub fn to_utf8(bytes: &[u8]) -> Result<Cow<'_, [u8]>, MalformedUtf16> {
    let (rest, unit): (_, fn([u8; 2]) -> u16) = match bytes {
        [0xff, 0xfe, rest @ ..] => (rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => (rest, u16::from_be_bytes),
        // Without a mark: no text has a zero byte, and configurations begin in ASCII.
        [first, 0, ..] if *first != 0 => (bytes, u16::from_le_bytes),
        [0, second, ..] if *second != 0 => (bytes, u16::from_be_bytes),
        _ => {
            return Ok(Cow::Borrowed(bytes.strip_prefix(UTF_8_MARK).unwrap_or(bytes)));
        }
    };
    let (pairs, odd) = rest.as_chunks();
    let characters = char::decode_utf16(pairs.iter().copied().map(unit));
    let mut text = String::with_capacity(pairs.len());
    let line = |text: &str| 1 + text.matches('\n').count();
    for character in characters {
        let Ok(character) = character else {
            return Err(MalformedUtf16 { line: line(&text) });
        };
        text.push(character);
    }
    match odd {
        [] => Ok(Cow::Owned(text.into_bytes())),
        _ => Err(MalformedUtf16 { line: line(&text) }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn utf_16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes).collect()
    }

    #[test]
    fn every_way_to_save_a_text_gives_the_same() {
        let text = "a=ü\r\nb=😀\n";
        let check = |saved: &[u8]| assert_eq!(&*to_utf8(saved).unwrap(), text.as_bytes());
        check(text.as_bytes());
        check(&[UTF_8_MARK, text.as_bytes()].concat());
        for bytes in [u16::to_le_bytes, u16::to_be_bytes] {
            check(&utf_16(text, bytes));
            check(&utf_16(&format!("\u{feff}{text}"), bytes));
        }
    }

    #[test]
    fn other_bytes_stay_as_they_are() {
        for bytes in [&b""[..], b"a", b"\xfc=1", b"\0\0"] {
            assert_eq!(&*to_utf8(bytes).unwrap(), bytes);
        }
    }

    #[test]
    fn a_line_that_leaves_the_encoding_is_named() {
        let mut saved = utf_16("a=1\nb=", u16::to_le_bytes);
        saved.push(b'2');
        assert_eq!(to_utf8(&saved), Err(MalformedUtf16 { line: 2 }));
        saved.push(0xd8);
        assert_eq!(to_utf8(&saved), Err(MalformedUtf16 { line: 2 }));
    }
}
