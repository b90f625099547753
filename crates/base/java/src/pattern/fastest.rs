//! Java's regular expressions for the tools, on the fastest engine that keeps their meaning.
//!
//! Invariant: only a pattern that needs backtracking is subject to its limit.

use std::ops::Range;

use regex::Regex;

use super::backtracking::Pattern;
use super::{PatternError, linear};

/// A compiled regular expression.
#[derive(Debug)]
pub struct FastestPattern(Engine);

#[derive(Debug)]
enum Engine {
    Linear { anywhere: Regex, whole: Regex },
    Backtracking(Box<Pattern>),
}

impl FastestPattern {
    /// As `Pattern.compile`.
    pub fn new(source: &str) -> Result<Self, PatternError> {
        if let Ok(anywhere) = linear::compile_exactly(source)
            && let Ok(whole) = linear::anchor(&anywhere)
        {
            return Ok(Self(Engine::Linear { anywhere, whole }));
        }
        Ok(Self(Engine::Backtracking(Box::new(Pattern::new(source)?))))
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
    fn both_engines_accept_only_the_syntax_of_java() {
        let matches =
            |source, text| FastestPattern::new(source).unwrap().try_matches(text).unwrap();
        assert!(matches("(?<name>a)+", "aa") && !matches("(?<name>a)+", "ab"));
        assert!(matches(r"(.)\1", "aa") && !matches("a*+a", "aa"));
        assert!(FastestPattern::new("a)(b").is_err() && FastestPattern::new("(?P<a>b)").is_err());
    }

    #[test]
    fn an_empty_match_at_the_start_gives_no_empty_part() {
        let split = |source, text| FastestPattern::new(source).unwrap().split(text).unwrap();
        assert_eq!(split(r"(?=\{)", b"{a}{b}"), [b"{a}", b"{b}"]);
        assert_eq!(split(",", b",a"), [&b""[..], b"a"]);
    }

    #[test]
    fn splitting_keeps_bytes_that_are_not_utf_8() {
        for source in [r"\Q|\E", r"(?<!x)\|"] {
            let parts = FastestPattern::new(source).unwrap().split(b"\xff\xfe|a\xff||").unwrap();
            assert_eq!(parts, [&b"\xff\xfe"[..], b"a\xff", b"", b""], "{source}");
        }
    }
}
