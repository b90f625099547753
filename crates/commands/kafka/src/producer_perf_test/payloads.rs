//! The values of the records.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, Result, bail};
use protocol::random::SplitMix64;
use terminal::text_file;

#[derive(Debug)]
pub(super) enum Payloads {
    /// `size_bytes` random letters in each record.
    Letters { size_bytes: usize, random: SplitMix64 },
    /// Lines of a file, in random order.
    Lines { lines: Vec<Arc<[u8]>>, random: SplitMix64 },
    /// The number of the record.
    Numbers,
}

impl Payloads {
    /// Splits a file at `delimiter`, a regular expression, and drops empty parts at the end.
    /// Returns the payloads and their number.
    ///
    /// # Errors
    /// Fails if the file is empty or unreadable, or the delimiter is invalid.
    pub(super) fn of_file(path: &Path, delimiter: &str, seed: u64) -> Result<(Self, usize)> {
        if fs::metadata(path).map_or(0, |file| file.len()) == 0 {
            bail!("File does not exist or empty file provided.");
        }
        let text = text_file::read(path)?;
        let delimiter = java::FastestPattern::new(delimiter).context("read --payload-delimiter")?;
        let mut lines = delimiter.split(text.as_bytes()).context("split the payloads")?;
        while lines.last().is_some_and(|last| last.is_empty()) {
            lines.pop();
        }
        if lines.is_empty() {
            bail!("there is no payload in {}", path.display());
        }
        let lines: Vec<Arc<[u8]>> = lines.into_iter().map(Arc::from).collect();
        let count = lines.len();
        let random = SplitMix64::new(seed);
        Ok((Self::Lines { lines, random }, count))
    }

    pub(super) fn next(&mut self, index: u64) -> Vec<u8> {
        match self {
            Self::Letters { size_bytes, random } => letters(random, *size_bytes),
            Self::Lines { lines, random } => {
                let place = random.number() % lines.len() as u64;
                lines[place as usize].to_vec()
            }
            Self::Numbers => index.to_string().into_bytes(),
        }
    }
}

fn letters(random: &mut SplitMix64, count: usize) -> Vec<u8> {
    let mut letters = Vec::with_capacity(count + 8);
    while letters.len() < count {
        let bytes = random.number().to_le_bytes();
        letters.extend(bytes.map(|byte| b'A' + (u16::from(byte) * 26 / 256) as u8));
    }
    letters.truncate(count);
    letters
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn letters_are_as_many_as_asked_for_and_all_there_are() {
        let random = SplitMix64::new(0);
        let size_bytes = 1001;
        let mut payloads = Payloads::Letters { size_bytes, random };
        let first = payloads.next(0);
        assert_eq!(first.len(), 1001);
        assert_ne!(payloads.next(1), first);
        for letter in b'A'..=b'Z' {
            assert!(first.contains(&letter), "{letter}");
        }
        assert!(first.iter().all(u8::is_ascii_uppercase));
    }

    #[test]
    fn numbers_count_the_records() {
        assert_eq!(Payloads::Numbers.next(42), b"42");
    }
}
