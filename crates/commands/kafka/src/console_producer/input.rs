//! Reads the lines of standard input. A separate thread reads ahead in large pieces, so that a line
//! costs neither a system call nor a thread switch.
//!
//! Invariants:
//! - A line ends with LF, CR LF or the end of the input. For Kafka's tool, it also ends with CR, as
//!   in Java's `readLine`.
//! - A UTF-8 byte-order mark at the start of the input is dropped. Kafka's tool keeps the mark, so
//!   its first key differs from otherwise equal keys and can land in another partition.
//! - At most [`PIECES_MAX`] pieces of [`PIECE_BYTES`] are queued. A line that exceeds its limit
//!   is not buffered.

use std::io::{self, Read};
use std::thread;

use tokio::sync::mpsc::error::TryRecvError;
use tokio::sync::mpsc::{Receiver, Sender, channel};

const PIECE_BYTES: usize = 64 << 10;
const PIECES_MAX: usize = 8;
const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

/// The lines of an input, which a background thread reads.
#[derive(Debug)]
pub struct Lines {
    pieces: Receiver<io::Result<Vec<u8>>>,
    splitter: Splitter,
}

/// The result of checking for the next line without waiting.
#[derive(Debug, PartialEq, Eq)]
pub enum Next {
    Line(Vec<u8>),
    /// A line that exceeds the limit of [`Lines::exact`].
    TooLong,
    /// No complete line is available yet.
    Nothing,
    End,
}

impl Lines {
    /// Starts the thread that reads `input`. The lines are split as by Kafka's tool.
    pub fn of(input: impl Read + Send + 'static) -> Self {
        let (sender, pieces) = channel(PIECES_MAX);
        thread::spawn(move || read_pieces(input, &sender));
        Self { pieces, splitter: Splitter::default() }
    }

    /// Like [`Self::of`], but a CR alone is part of its line, and a line has at most `bytes_max`.
    pub fn exact(input: impl Read + Send + 'static, bytes_max: usize) -> Self {
        let splitter = Splitter { bytes_max: Some(bytes_max), ..Splitter::default() };
        Self { splitter, ..Self::of(input) }
    }

    /// Returns the next line if it has already been read. Never waits.
    ///
    /// # Errors
    /// Fails if the input cannot be read.
    pub fn try_next(&mut self) -> io::Result<Next> {
        loop {
            if let Some(line) = self.splitter.next() {
                return Ok(line);
            }
            match self.pieces.try_recv() {
                Ok(piece) => self.splitter.add(&piece?),
                Err(TryRecvError::Empty) => return Ok(Next::Nothing),
                Err(TryRecvError::Disconnected) => {
                    return Ok(self.splitter.last().unwrap_or(Next::End));
                }
            }
        }
    }

    /// Waits until more input arrives or the input ends. Dropping the future loses no input.
    ///
    /// # Errors
    /// Fails if the input cannot be read.
    pub async fn wait(&mut self) -> io::Result<()> {
        if let Some(piece) = self.pieces.recv().await {
            self.splitter.add(&piece?);
        }
        Ok(())
    }
}

fn read_pieces(mut input: impl Read, pieces: &Sender<io::Result<Vec<u8>>>) {
    loop {
        let mut piece = vec![0; PIECE_BYTES];
        let read = match input.read(&mut piece) {
            Ok(0) => return,
            Ok(count) => {
                piece.truncate(count);
                Ok(piece)
            }
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            Err(error) => Err(error),
        };
        let is_failed = read.is_err();
        if pieces.blocking_send(read).is_err() || is_failed {
            return;
        }
    }
}

/// Splits bytes into lines.
#[derive(Debug, Default)]
struct Splitter {
    bytes: Vec<u8>,
    /// The start of the next line.
    start: usize,
    /// The end of the bytes that have already been searched for a line break.
    searched: usize,
    /// Whether the previous line ended with CR, in which case a following LF belongs to that line.
    is_after_cr: bool,
    /// Whether the byte-order mark has been skipped, or the input is known to have no mark.
    is_past_mark: bool,
    /// The limit of [`Lines::exact`].
    bytes_max: Option<usize>,
    /// Whether the start of the current line has been dropped, because it exceeds the limit.
    is_too_long: bool,
}

impl Splitter {
    fn add(&mut self, piece: &[u8]) {
        self.bytes.drain(..self.start);
        self.searched -= self.start;
        self.start = 0;
        self.bytes.extend_from_slice(piece);
        if !self.is_past_mark && self.bytes.starts_with(BYTE_ORDER_MARK) {
            (self.start, self.searched) = (BYTE_ORDER_MARK.len(), BYTE_ORDER_MARK.len());
        }
        self.is_past_mark |= self.start > 0 || !BYTE_ORDER_MARK.starts_with(&self.bytes);
    }

    fn next(&mut self) -> Option<Next> {
        if self.is_after_cr && self.start < self.bytes.len() {
            self.is_after_cr = false;
            if self.bytes[self.start] == b'\n' {
                self.start += 1;
                self.searched = self.start;
            }
        }
        let unsearched = &self.bytes[self.searched..];
        let is_end = |byte: &u8| *byte == b'\n' || *byte == b'\r' && self.bytes_max.is_none();
        let Some(at) = unsearched.iter().position(is_end) else {
            self.searched = self.bytes.len();
            // The last byte may be the CR of a line break.
            if self.bytes_max.is_some_and(|max| self.searched - self.start > max + 1) {
                (self.start, self.is_too_long) = (self.searched, true);
            }
            return None;
        };
        let end = self.searched + at;
        let line = &self.bytes[self.start..end];
        let line = line.strip_suffix(b"\r").unwrap_or(line).to_vec();
        self.is_after_cr = self.bytes[end] == b'\r';
        self.start = end + 1;
        self.searched = self.start;
        Some(self.checked(line))
    }

    /// Takes the text after the last line break. A second call returns `None`.
    fn last(&mut self) -> Option<Next> {
        let line = self.bytes.split_off(self.start);
        (self.bytes, self.start, self.searched) = (Vec::new(), 0, 0);
        (!line.is_empty() || self.is_too_long).then(|| self.checked(line))
    }

    fn checked(&mut self, line: Vec<u8>) -> Next {
        let exceeds = self.bytes_max.is_some_and(|max| line.len() > max);
        if std::mem::take(&mut self.is_too_long) || exceeds {
            Next::TooLong
        } else {
            Next::Line(line)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The lines of an input that arrives in these pieces.
    fn lines(pieces: &[&str]) -> Vec<String> {
        split(Splitter::default(), pieces)
    }

    fn split(mut splitter: Splitter, pieces: &[&str]) -> Vec<String> {
        let mut lines = Vec::new();
        for piece in pieces {
            splitter.add(piece.as_bytes());
            while let Some(line) = splitter.next() {
                lines.push(line);
            }
            let buffered = splitter.bytes.len() - splitter.start;
            assert!(splitter.bytes_max.is_none_or(|max| buffered <= max + 1));
        }
        lines.extend(splitter.last());
        assert_eq!(splitter.last(), None);
        let text = |line| match line {
            Next::Line(line) => String::from_utf8(line).unwrap(),
            other => format!("{other:?}"),
        };
        lines.into_iter().map(text).collect()
    }

    #[test]
    fn lines_end_as_javas_do_wherever_a_piece_ends() {
        let text = "one\ntwo\r\nthree\r\rfive\n\nlast";
        let expected = ["one", "two", "three", "", "five", "", "last"];
        for first in 0..=text.len() {
            for second in first..=text.len() {
                let pieces = [&text[..first], &text[first..second], &text[second..]];
                assert_eq!(lines(&pieces), expected, "{pieces:?}");
            }
        }
        assert_eq!(lines(&["a\r\n"]), ["a"]);
        assert!(lines(&[""]).is_empty());
    }

    #[test]
    fn an_exact_line_keeps_a_cr_and_is_not_buffered_beyond_its_limit() {
        let text = "a\rb\n1234\r\n12345\n1234567890\nc\r\r\n1234567";
        let expected = ["a\rb", "1234", "TooLong", "TooLong", "c\r", "TooLong"];
        for first in 0..=text.len() {
            for second in first..=text.len() {
                let pieces = [&text[..first], &text[first..second], &text[second..]];
                let splitter = Splitter { bytes_max: Some(4), ..Splitter::default() };
                assert_eq!(split(splitter, &pieces), expected, "{pieces:?}");
            }
        }
    }

    #[test]
    fn a_byte_order_mark_is_dropped_at_the_start_only() {
        assert_eq!(lines(&["\u{feff}k:v\n", "\u{feff}k:v"]), ["k:v", "\u{feff}k:v"]);
        assert_eq!(lines(&["\n", "\u{feff}k"]), ["", "\u{feff}k"]);
        assert!(lines(&["\u{feff}"]).is_empty());
        let mut splitter = Splitter::default();
        let bytewise = "\u{feff}k\n".bytes().filter_map(|byte| {
            splitter.add(&[byte]);
            splitter.next()
        });
        assert_eq!(bytewise.collect::<Vec<_>>(), [Next::Line(b"k".to_vec())]);
    }

    #[tokio::test]
    async fn an_input_is_read_to_its_end() {
        let text = "0123456789\n".repeat(100_000);
        let mut lines = Lines::of(io::Cursor::new(text));
        let mut count = 0;
        loop {
            match lines.try_next().unwrap() {
                Next::Line(line) => {
                    assert_eq!(line, b"0123456789");
                    count += 1;
                }
                Next::Nothing => lines.wait().await.unwrap(),
                Next::End | Next::TooLong => break,
            }
        }
        assert_eq!(count, 100_000);
    }
}
