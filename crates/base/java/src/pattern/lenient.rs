//! The patterns of the tools: Java's syntax, or else that of `regex`, which existing scripts use.
//!
//! Invariant: only a pattern that needs backtracking is subject to its limit.

use std::ops::Range;

use regex::Regex;

use super::backtracking::Pattern;
use super::{PatternError, linear};

/// A compiled regular expression in either syntax.
#[derive(Debug)]
pub struct LenientPattern(Engine);

#[derive(Debug)]
enum Engine {
    Linear { anywhere: Regex, whole: Regex },
    Backtracking(Box<Pattern>),
}

impl LenientPattern {
    /// As `Pattern.compile`. The error is that of Java's syntax.
    pub fn new(source: &str) -> Result<Self, PatternError> {
        let in_linear_time = |anywhere: Option<Regex>| {
            let anywhere = anywhere?;
            Some(Engine::Linear { whole: linear::anchor(&anywhere).ok()?, anywhere })
        };
        if let Some(engine) = in_linear_time(linear::compile_exactly(source).ok()) {
            return Ok(Self(engine));
        }
        match Pattern::new(source) {
            Ok(pattern) => Ok(Self(Engine::Backtracking(Box::new(pattern)))),
            Err(error) => in_linear_time(Regex::new(source).ok()).map(Self).ok_or(error),
        }
    }

    /// As [`Pattern::try_matches`].
    pub fn try_matches(&self, text: &str) -> Result<bool, PatternError> {
        match &self.0 {
            Engine::Linear { whole, .. } => Ok(whole.is_match(text)),
            Engine::Backtracking(pattern) => pattern.try_matches(text),
        }
    }

    /// The parts between the matches, including empty ones. A byte that is not UTF-8 is matched as
    /// U+FFFD, and returned unchanged.
    pub fn split<'a>(&self, bytes: &'a [u8]) -> Result<Vec<&'a [u8]>, PatternError> {
        let (mut text, mut replaced) = (String::with_capacity(bytes.len()), Vec::new());
        for chunk in bytes.utf8_chunks() {
            text += chunk.valid();
            for _ in chunk.invalid() {
                replaced.push(text.len());
                text.push(char::REPLACEMENT_CHARACTER);
            }
        }
        // Each replacement is two bytes longer than the byte that it stands for.
        let original = |offset: usize| offset - 2 * replaced.partition_point(|it| *it < offset);
        let (mut parts, mut start) = (Vec::new(), 0);
        // As in Java, an empty match at the start separates nothing.
        for found in self.find_all(&text)?.into_iter().filter(|found| found.end > 0) {
            parts.push(&bytes[start..original(found.start)]);
            start = original(found.end);
        }
        parts.push(&bytes[start..]);
        Ok(parts)
    }

    fn find_all(&self, text: &str) -> Result<Vec<Range<usize>>, PatternError> {
        match &self.0 {
            Engine::Linear { anywhere, .. } => {
                Ok(anywhere.find_iter(text).map(|found| found.range()).collect())
            }
            Engine::Backtracking(pattern) => (pattern.anywhere.find_iter(text))
                .map(|found| found.map(|it| it.range()).or(Err(PatternError::Backtracking)))
                .collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_syntaxes_are_accepted_and_that_of_java_decides() {
        let matches =
            |source, text| LenientPattern::new(source).unwrap().try_matches(text).unwrap();
        assert!(matches("(?P<name>a)+", "aa") && !matches("(?P<name>a)+", "ab"));
        assert!(matches(r"(.)\1", "aa") && !matches("a*+a", "aa"));
        assert!(LenientPattern::new("a)(b").is_err());
    }

    #[test]
    fn an_empty_match_at_the_start_gives_no_empty_part() {
        let split = |source, text| LenientPattern::new(source).unwrap().split(text).unwrap();
        assert_eq!(split(r"(?=\{)", b"{a}{b}"), [b"{a}", b"{b}"]);
        assert_eq!(split(",", b",a"), [&b""[..], b"a"]);
    }

    #[test]
    fn splitting_keeps_bytes_that_are_not_utf_8() {
        for source in [r"\Q|\E", r"(?<!x)\|"] {
            let parts = LenientPattern::new(source).unwrap().split(b"\xff\xfe|a\xff||").unwrap();
            assert_eq!(parts, [&b"\xff\xfe"[..], b"a\xff", b"", b""], "{source}");
        }
    }
}
