//! Java's regular expressions, for names such as those of topics and tables.
//!
//! Differences from Java: only `\n` ends a line for `^` and `$`, `$` does not match before a final
//! `\n`, `\b` and case-insensitive matching cover all of Unicode, and backtracking is limited.

use fancy_regex::Regex;

use crate::pattern_syntax::{group_number, translate};

/// A compiled regular expression.
#[derive(Debug, Clone)]
pub struct Pattern {
    source: String,
    anywhere: Regex,
    whole: Regex,
}

/// A failure to compile or apply a [`Pattern`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PatternError {
    /// Java's `PatternSyntaxException`.
    #[error("{0}")]
    Syntax(String),
    /// A malformed replacement: Java's `IllegalArgumentException`.
    #[error("{0}")]
    Replacement(String),
    /// A replacement refers to a missing group: Java's `IndexOutOfBoundsException`.
    #[error("No group {0}")]
    NoGroup(usize),
    #[error("the regular expression needs too much backtracking")]
    Backtracking,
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
        let translated = translate(source, false).map_err(|it| PatternError::Syntax(it.into()))?;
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
        let mut result = text[..found.start()].to_owned();
        let mut characters = replacement.chars();
        while let Some(character) = characters.next() {
            match character {
                '\\' => {
                    let missing = || malformed("character to be escaped is missing");
                    result.push(characters.next().ok_or_else(missing)?);
                }
                '$' => {
                    let (index, rest) = self.group_reference(characters.as_str())?;
                    result.extend(groups.get(index).map(|group| group.as_str()));
                    characters = rest.chars();
                }
                _ => result.push(character),
            }
        }
        Ok(result + &text[found.end()..])
    }

    /// The index of the group that follows a `$`, and the remaining text.
    fn group_reference<'a>(&self, text: &'a str) -> Result<(usize, &'a str), PatternError> {
        if let Some(text) = text.strip_prefix('{') {
            let unclosed = || malformed("named capturing group is missing trailing '}'");
            let (name, rest) = text.split_once('}').ok_or_else(unclosed)?;
            let index = self.anywhere.capture_names().position(|it| it == Some(name));
            return Ok((
                index.ok_or_else(|| malformed(format!("No group with name {{{name}}}")))?,
                rest,
            ));
        }
        let group_count = self.anywhere.captures_len();
        match group_number(text, group_count) {
            None => Err(malformed("Illegal group reference")),
            Some((index, _)) if index >= group_count => Err(PatternError::NoGroup(index)),
            Some(reference) => Ok(reference),
        }
    }
}

fn malformed(message: impl Into<String>) -> PatternError {
    PatternError::Replacement(message.into())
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
        check(r"[a\-z~~\&\&]+", "a-~&", "b");
        check("[[:alpha:]]", ":", "b");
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
