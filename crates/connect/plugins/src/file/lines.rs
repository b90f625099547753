//! Splits a stream into lines that end with LF, CR or CRLF, and that share the memory of a chunk.
//!
//! Invariant: a line is returned only when its whole terminator is known, so a last CR waits for
//! the next byte.

use bytes::{Buf, Bytes};
use connect_api::data::{Text, Value};

#[derive(Default)]
pub(super) struct Lines {
    complete: Bytes,
    partial: Vec<u8>,
}

impl Lines {
    /// Adds the next bytes. All earlier lines must have been taken.
    pub(super) fn push(&mut self, chunk: &[u8]) {
        let searched = self.partial.len().saturating_sub(1);
        self.partial.extend_from_slice(chunk);
        let new = &self.partial[searched..];
        if let Some(last) = memchr::memrchr2(b'\n', b'\r', new.strip_suffix(b"\r").unwrap_or(new)) {
            let rest = self.partial.split_off(searched + last + 1);
            self.complete = std::mem::replace(&mut self.partial, rest).into();
        }
    }

    pub(super) const fn has_line(&self) -> bool {
        !self.complete.is_empty()
    }

    pub(super) const fn partial_bytes(&self) -> usize {
        self.partial.len()
    }
}

impl Iterator for Lines {
    /// A line, and its size in the stream with its terminator. A line that is not UTF-8 is bytes.
    type Item = (Value, usize);

    fn next(&mut self) -> Option<Self::Item> {
        let end = memchr::memchr2(b'\n', b'\r', &self.complete)?;
        let size = end + 1 + usize::from(self.complete[end..].starts_with(b"\r\n"));
        let line = self.complete.slice(..end);
        let line = Text::try_from(line.clone()).map_or(Value::Bytes(line), Value::String);
        self.complete.advance(size);
        Some((line, size))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_do_not_depend_on_the_size_of_the_chunks() {
        let stream = b"a\r\n\n\xc3\xa9\r\r\xffb\nlast\r";
        let texts = [("a", 3), ("", 1), ("é", 3), ("", 1)].map(|(text, size)| (text.into(), size));
        let expected = [&texts[..], &[(Value::Bytes(Bytes::from_static(b"\xffb")), 3)]].concat();
        for size in 1..=stream.len() {
            let (mut lines, mut found) = (Lines::default(), Vec::new());
            for chunk in stream.chunks(size) {
                lines.push(chunk);
                found.extend(&mut lines);
            }
            assert_eq!(found, expected);
            assert_eq!(lines.partial_bytes(), 5);
        }
    }
}
