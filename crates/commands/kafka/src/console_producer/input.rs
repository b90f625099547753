//! Reads the lines of standard input. A separate thread reads ahead in large pieces, so that a line
//! costs neither a system call nor a thread switch.
//!
//! Invariants:
//! - As in Java's `readLine`, a line ends with LF, CR, CR LF or the end of the input.
//! - A UTF-8 byte-order mark at the start of the input is dropped. Kafka's tool keeps the mark, so
//!   its first key differs from otherwise equal keys and can land in another partition.
//! - At most [`PIECES_MAX`] pieces of [`PIECE_BYTES`] are queued. A line may have any length.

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
    /// No complete line is available yet.
    Nothing,
    End,
}

impl Lines {
    /// Starts the thread that reads `input`.
    pub fn of(input: impl Read + Send + 'static) -> Self {
        let (sender, pieces) = channel(PIECES_MAX);
        thread::spawn(move || read_pieces(input, &sender));
        Self { pieces, splitter: Splitter::default() }
    }

    /// Returns the next line if it has already been read. Never waits.
    ///
    /// # Errors
    /// Fails if the input cannot be read.
    pub fn try_next(&mut self) -> io::Result<Next> {
        loop {
            if let Some(line) = self.splitter.next() {
                return Ok(Next::Line(line));
            }
            match self.pieces.try_recv() {
                Ok(piece) => self.splitter.add(&piece?),
                Err(TryRecvError::Empty) => return Ok(Next::Nothing),
                Err(TryRecvError::Disconnected) => {
                    return Ok(self.splitter.last().map_or(Next::End, Next::Line));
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

    fn next(&mut self) -> Option<Vec<u8>> {
        if self.is_after_cr && self.start < self.bytes.len() {
            self.is_after_cr = false;
            if self.bytes[self.start] == b'\n' {
                self.start += 1;
                self.searched = self.start;
            }
        }
        let unsearched = &self.bytes[self.searched..];
        let is_end = |byte: &u8| matches!(byte, b'\n' | b'\r');
        let Some(at) = unsearched.iter().position(is_end) else {
            self.searched = self.bytes.len();
            return None;
        };
        let end = self.searched + at;
        let line = self.bytes[self.start..end].to_vec();
        self.is_after_cr = self.bytes[end] == b'\r';
        self.start = end + 1;
        self.searched = self.start;
        Some(line)
    }

    /// Takes the text after the last line break. A second call returns `None`.
    fn last(&mut self) -> Option<Vec<u8>> {
        let line = self.bytes.split_off(self.start);
        (self.bytes, self.start, self.searched) = (Vec::new(), 0, 0);
        (!line.is_empty()).then_some(line)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The lines of an input that arrives in these pieces.
    fn lines(pieces: &[&str]) -> Vec<String> {
        let mut splitter = Splitter::default();
        let mut lines = Vec::new();
        for piece in pieces {
            splitter.add(piece.as_bytes());
            while let Some(line) = splitter.next() {
                lines.push(line);
            }
        }
        lines.extend(splitter.last());
        assert_eq!(splitter.last(), None);
        let text = |line| String::from_utf8(line).unwrap();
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
    fn a_byte_order_mark_is_dropped_at_the_start_only() {
        assert_eq!(lines(&["\u{feff}k:v\n", "\u{feff}k:v"]), ["k:v", "\u{feff}k:v"]);
        assert_eq!(lines(&["\n", "\u{feff}k"]), ["", "\u{feff}k"]);
        assert!(lines(&["\u{feff}"]).is_empty());
        let mut splitter = Splitter::default();
        let bytewise = "\u{feff}k\n".bytes().filter_map(|byte| {
            splitter.add(&[byte]);
            splitter.next()
        });
        assert_eq!(bytewise.collect::<Vec<_>>(), [b"k"]);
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
                Next::End => break,
            }
        }
        assert_eq!(count, 100_000);
    }
}
