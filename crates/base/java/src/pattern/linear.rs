//! Java's regular expressions for text that clients choose, such as principals and client ids.
//!
//! Invariant: matching takes linear time, so there is no look-around, back reference or atomic
//! group, and a possessive quantifier is only greedy.

pub use regex::Regex;
use regex::RegexBuilder;

use super::PatternError;
use super::replacement::expand;
use super::syntax::{Target, translate};

/// The default limit of `regex` on the size of a compiled pattern.
const BYTES_MAX: usize = 10 << 20;

/// Compiles a pattern in Java's syntax.
pub fn compile(source: &str) -> Result<Regex, String> {
    translated(source, Target::Linear, |it| build(it, BYTES_MAX))
}

/// Compiles a pattern only if it keeps Java's meaning.
#[cfg_attr(not(feature = "pattern"), expect(dead_code, reason = "only `fastest` calls it"))]
pub(super) fn compile_exactly(source: &str) -> Result<Regex, String> {
    translated(source, Target::LinearExact, |it| build(it, BYTES_MAX))
}

/// A pattern that matches only a whole text, as `Matcher.matches`.
pub fn anchor(pattern: &Regex) -> Result<Regex, String> {
    build_anchored(pattern.as_str(), BYTES_MAX)
}

/// As [`compile`], for a pattern that must match a whole name.
pub fn whole(source: &str) -> Result<Regex, String> {
    whole_within(source, BYTES_MAX)
}

/// As [`whole`], with a limit on the size of the compiled pattern.
pub fn whole_within(source: &str, bytes_max: usize) -> Result<Regex, String> {
    translated(source, Target::Linear, |it| build_anchored(it, bytes_max))
}

/// Replaces the first `count` matches. Unlike `regex`, Java also finds an empty match directly
/// after another match.
///
/// # Errors
/// When there is a match, and the replacement is malformed or refers to a missing group.
pub fn replace(
    pattern: &Regex,
    text: &str,
    replacement: &str,
    count: usize,
) -> Result<String, PatternError> {
    let names: Vec<_> = pattern.capture_names().collect();
    let (mut replaced, mut copied, mut start) = (String::new(), 0, Some(0));
    for _ in 0..count {
        let Some(captures) = start.and_then(|start| pattern.captures_at(text, start)) else {
            break;
        };
        let found = captures.get_match();
        replaced += &text[copied..found.start()];
        replaced +=
            &expand(replacement, &names, |index| captures.get(index).map(|it| it.as_str()))?;
        copied = found.end();
        start = match found.is_empty() {
            true => text[copied..].chars().next().map(|next| copied + next.len_utf8()),
            false => Some(copied),
        };
    }
    Ok(replaced + &text[copied..])
}

fn translated(
    source: &str,
    target: Target,
    build: impl FnOnce(&str) -> Result<Regex, String>,
) -> Result<Regex, String> {
    let translation = translate(source, target).map_err(str::to_owned);
    translation.and_then(|it| build(&it)).map_err(|reason| format!("`{source}`: {reason}"))
}

fn build_anchored(expression: &str, bytes_max: usize) -> Result<Regex, String> {
    build(&format!(r"\A(?:{expression})\z"), bytes_max)
}

fn build(expression: &str, bytes_max: usize) -> Result<Regex, String> {
    // The earlier lines of an error quote the translation, which would mislead.
    RegexBuilder::new(expression).size_limit(bytes_max).build().map_err(|error| {
        let message = error.to_string();
        message.lines().next_back().unwrap_or_default().trim_start_matches("error: ").to_owned()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_has_the_meaning_that_it_has_in_java() {
        for (source, accepted, rejected) in [
            (r"\Qa.b\E", "a.b", "axb"),
            (r"[\w-.]+", "a-b.c", "é"),
            ("[[:alpha:]]", ":", "b"),
            ("(?x)[a - c]", "b", "-"),
            (r"a\d?+", "a1", "a12"),
            (r"\Q.\E{2}+", "..", "...."),
        ] {
            let pattern = whole(source).unwrap();
            assert!(pattern.is_match(accepted) && !pattern.is_match(rejected), "{source}");
        }
    }

    #[test]
    fn a_pattern_that_only_regex_accepts_is_rejected() {
        for source in ["(?P<a_b>a)|b", r"(?U)\u{61}**", "(?P<a>[a-z--b]+)"] {
            assert!(compile(source).is_err() && whole(source).is_err(), "{source}");
        }
    }

    #[test]
    fn backtracking_unbalanced_and_large_patterns_are_rejected() {
        for source in ["(?!a).*", r"(a)\1", "(?>a)", "a)|(b", "a{100000}"] {
            assert!(whole_within(source, 1 << 16).is_err(), "{source}");
        }
    }
}
