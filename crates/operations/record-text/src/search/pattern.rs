//! Regular expressions of bounded size.
//!
//! The DFA of `regex` cannot test a word boundary in non-ASCII text, and its fallback is over ten
//! times slower. The same pattern without word boundaries therefore rejects most records first.

use regex::bytes::{Regex, RegexBuilder};

/// Bounds the work per byte of a record.
const COMPILED_BYTES_MAX: usize = 2 << 20;

#[derive(Debug)]
pub(super) struct Pattern {
    exact: Regex,
    /// Matches whenever `exact` does.
    prefilter: Option<Regex>,
}

impl Pattern {
    pub(super) fn compile(source: &str) -> Result<Self, regex::Error> {
        let build = |source: &str| RegexBuilder::new(source).size_limit(COMPILED_BYTES_MAX).build();
        // The split keeps an escaped backslash apart from a `b` that follows it.
        let parts = source.split(r"\\").map(|part| part.replace(r"\b", "(?:)"));
        let relaxed = Some(Vec::from_iter(parts).join(r"\\")).filter(|it| it != source);
        Ok(Self { exact: build(source)?, prefilter: relaxed.and_then(|it| build(&it).ok()) })
    }

    pub(super) fn is_match(&self, text: &[u8]) -> bool {
        self.prefilter.as_ref().is_none_or(|it| it.is_match(text)) && self.exact.is_match(text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_prefilter_changes_no_result() {
        assert!(Pattern::compile(r"\bgrün\b").unwrap().prefilter.is_some());
        for source in [r"\bgrün\b", r"\bn", r"a\\bc", r"\\\bb", r"\b{start}g", r"n\b{2}", r"n\b?e"]
        {
            let pattern = Pattern::compile(source).unwrap();
            for text in ["grün", "grüner", r"a\bc", ""].map(str::as_bytes) {
                assert_eq!(pattern.is_match(text), pattern.exact.is_match(text), "{source}");
            }
        }
    }
}
