//! Decodes a text file. The file is UTF-8, unless it starts with the byte-order mark of UTF-16, as
//! the output of PowerShell's `>` does.

use encoding_rs::UTF_8;
use thiserror::Error;

/// The error for a file in another encoding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
#[error("line {line} is not UTF-8; save the file as UTF-8")]
pub struct NotText {
    /// The first line that cannot be decoded, counted from 1.
    pub line: usize,
}

/// Returns the text of a file, without its byte-order mark.
///
/// # Errors
/// When the file is malformed, or has a zero byte, as UTF-16 without a mark does.
pub fn decode(bytes: &[u8]) -> Result<String, NotText> {
    let (text, _, is_malformed) = UTF_8.decode(bytes);
    without(&text, if is_malformed { &['\0', char::REPLACEMENT_CHARACTER] } else { &['\0'] })
}

/// Like [`decode`], but replaces malformed bytes with U+FFFD, as Java's reader of JAAS files does.
///
/// # Errors
/// When the file has a zero byte.
pub fn decode_lossy(bytes: &[u8]) -> Result<String, NotText> {
    without(&UTF_8.decode(bytes).0, &['\0'])
}

fn without(text: &str, refused: &[char]) -> Result<String, NotText> {
    match text.find(refused) {
        Some(at) => Err(NotText { line: 1 + text[..at].matches('\n').count() }),
        // A program that does not know the mark may add a second one.
        None => Ok(text.trim_start_matches('\u{feff}').to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn utf_16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes).collect()
    }

    #[test]
    fn a_byte_order_mark_selects_the_encoding_and_is_no_text() {
        let text = "a=ü\r\nb=😀\n";
        let marked = format!("\u{feff}{text}");
        let [little, big] = [u16::to_le_bytes, u16::to_be_bytes].map(|it| utf_16(&marked, it));
        let twice = format!("\u{feff}{marked}");
        for saved in [text.as_bytes(), marked.as_bytes(), twice.as_bytes(), &little, &big] {
            assert_eq!(decode(saved).as_deref(), Ok(text));
        }
    }

    #[test]
    fn another_encoding_is_refused_with_its_line() {
        assert_eq!(decode(b"a=1\nb=2\ngr\xf6\xdfe=3\n"), Err(NotText { line: 3 }));
        assert_eq!(decode_lossy(&utf_16("a=1", u16::to_le_bytes)), Err(NotText { line: 1 }));
        let mut cut = utf_16("\u{feff}a=1\nb=", u16::to_le_bytes);
        cut.push(b'2');
        assert_eq!(decode(&cut), Err(NotText { line: 2 }));
        assert_eq!(decode_lossy(b"\xfc=1").as_deref(), Ok("\u{fffd}=1"));
    }
}
