//! Java's regular expressions, for names such as those of topics and tables.
//!
//! Differences from Java: only `\n` ends a line for `^` and `$`, `$` does not match before a final
//! `\n`, `\b` and case-insensitive matching cover all of Unicode, and backtracking is limited.

use fancy_regex::Regex;

use super::PatternError;
use super::replacement::expand;
use super::syntax::{Target, translate};

/// A compiled regular expression.
#[derive(Debug, Clone)]
pub struct Pattern {
    source: String,
    pub(super) anywhere: Regex,
    whole: Regex,
}

impl Pattern {
    /// As `Pattern.compile`.
    pub fn new(source: &str) -> Result<Self, PatternError> {
        Self::compile(source, "")
    }

    /// As `Pattern.compile` with `CASE_INSENSITIVE`.
    pub fn case_insensitive(source: &str) -> Result<Self, PatternError> {
        Self::compile(source, "i")
    }

    fn compile(source: &str, flags: &str) -> Result<Self, PatternError> {
        let translated = translate(source, Target::Backtracking)
            .map_err(|it| PatternError::Syntax(it.into()))?;
        let build = |start, end| {
            let regex = Regex::new(&format!("{start}(?{flags}:{translated}){end}"));
            regex.map_err(|error| match error {
                // The position refers to the translation, so it would mislead.
                fancy_regex::Error::ParseError(_, cause) => PatternError::Syntax(cause.to_string()),
                error => PatternError::Syntax(error.to_string()),
            })
        };
        Ok(Self {
            source: source.to_owned(),
            anywhere: build("", "")?,
            whole: build(r"\A", r"\z")?,
        })
    }

    /// The expression as it was given.
    pub fn as_str(&self) -> &str {
        &self.source
    }

    /// As [`Self::try_matches`], but false if the limit of backtracking is reached.
    pub fn matches(&self, text: &str) -> bool {
        self.try_matches(text) == Ok(true)
    }

    /// Whether all of `text` matches, as `Matcher.matches`.
    pub fn try_matches(&self, text: &str) -> Result<bool, PatternError> {
        self.whole.is_match(text).or(Err(PatternError::Backtracking))
    }

    /// As `Matcher.replaceFirst`: `$1` and `${name}` insert groups, and a backslash escapes.
    pub fn replace_first(&self, text: &str, replacement: &str) -> Result<String, PatternError> {
        let groups = self.anywhere.captures(text).or(Err(PatternError::Backtracking))?;
        let Some(groups) = groups else { return Ok(text.to_owned()) };
        let found = groups.get(0).expect("a match has group 0");
        let names: Vec<_> = self.anywhere.capture_names().collect();
        let group = |index| groups.get(index).map(|group| group.as_str());
        let expanded = expand(replacement, &names, group)?;
        Ok([&text[..found.start()], &expanded, &text[found.end()..]].concat())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_whole_text_must_match() {
        let check = |source, accepted, rejected| {
            let pattern = Pattern::new(source).unwrap();
            assert!(pattern.matches(accepted) && !pattern.matches(rejected), "{source}");
        };
        check("a|ab", "ab", "abc");
        check(r"[\w-.]+", "a-b.c", "é");
        check(r"\Qa.b\E\p{Alpha}", "a.bc", "axbc");
        check(r"(?!_)[a-z_&&[^x]]++", "a_", "_a");
        check("(?x) a b # comment", "ab", "a b");
        check("(?x)a{1, 2}", "aa", "aaa");
        check(r"[a\-z~~\&\&]+", "a-~&", "b");
        check("[[:alpha:]]", ":", "b");
        check(r".*(?<!-(dlq|retry-\d+))", "a-retry", "a-retry-12");
        check("a(?!x)?.", "ax", "a");
        check(r"(?U)\w\p{Alpha}", "éü", "é-");
        assert!(Pattern::case_insensitive("orders").unwrap().matches("ORDERS"));
    }

    #[test]
    fn invalid_syntax_is_rejected() {
        for source in ["*", "a{", "a)(b", "[a", r"\y", "(?P<a>b)", "a**", "${topic}"] {
            assert!(Pattern::new(source).is_err(), "{source}");
        }
    }

    #[test]
    fn replacements_refer_to_groups() {
        let pattern = Pattern::new("(?<first>a)(x)?").unwrap();
        assert_eq!(pattern.replace_first("baa", r"$1_$10${first}$2\$").unwrap(), "ba_a0a$a");
        assert_eq!(pattern.replace_first("a", "$3"), Err(PatternError::NoGroup(3)));
    }
}
