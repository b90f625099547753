//! Decodes a text file. The file is UTF-8, unless it starts with the byte-order mark of UTF-16, as
//! the output of PowerShell's `>` does.

use encoding_rs::UTF_8;
use thiserror::Error;

/// The error for a file in another encoding, with the first such line, counted from 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum NotText {
    /// The line cannot be decoded.
    #[error("line {0} is not UTF-8; save the file as UTF-8")]
    Malformed(usize),
    /// The line has a zero byte, which usually means UTF-16 without a byte-order mark.
    #[error("line {0} has a zero byte; save the file as UTF-8 text")]
    ZeroByte(usize),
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
    let Some(at) = text.find(refused) else {
        // A program that does not know the mark may add a second one.
        return Ok(text.trim_start_matches('\u{feff}').to_owned());
    };
    let error = if text[at..].starts_with('\0') { NotText::ZeroByte } else { NotText::Malformed };
    Err(error(1 + text[..at].matches('\n').count()))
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
        assert_eq!(decode(b"a=1\nb=2\ngr\xf6\xdfe=3\n"), Err(NotText::Malformed(3)));
        assert_eq!(decode_lossy(&utf_16("a=1", u16::to_le_bytes)), Err(NotText::ZeroByte(1)));
        let mut cut = utf_16("\u{feff}a=1\nb=", u16::to_le_bytes);
        cut.push(b'2');
        assert_eq!(decode(&cut), Err(NotText::Malformed(2)));
        assert_eq!(decode_lossy(b"\xfc=1").as_deref(), Ok("\u{fffd}=1"));
    }
}
