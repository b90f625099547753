//! Java's patterns and replacements, as the rules for principals use them.
//!
//! Invariant: matching takes linear time, so look-around, back references, atomic groups and
//! possessive quantifiers are errors.

use regex::{Captures, Regex};

/// Compiles a pattern in Java's syntax, or returns the reason why it cannot.
pub(crate) fn compile(pattern: &str) -> Result<Regex, String> {
    let translated = java::linear_pattern(pattern).map_err(str::to_owned);
    translated.and_then(|it| build(&it)).map_err(|reason| format!("`{pattern}`: {reason}"))
}

/// A pattern that matches only a whole text, as `Matcher.matches`.
pub(crate) fn anchor(pattern: &Regex) -> Result<Regex, String> {
    build(&format!(r"\A(?:{pattern})\z"))
}

fn build(translated: &str) -> Result<Regex, String> {
    // The earlier lines of an error quote the translation, which would mislead.
    Regex::new(translated).map_err(|error| {
        let message = error.to_string();
        message.lines().next_back().unwrap_or_default().trim_start_matches("error: ").to_owned()
    })
}

/// Whether Java can expand a replacement: each `$` refers to a group of the pattern, and each
/// backslash is followed by a character.
pub(crate) fn is_valid_replacement(replacement: &str, pattern: &Regex) -> bool {
    let is_group = |text: &str| match text.strip_prefix('{').and_then(|it| it.split_once('}')) {
        Some((name, _)) => pattern.capture_names().any(|group| group == Some(name)),
        None => (text.chars().next().and_then(|first| first.to_digit(10)))
            .is_some_and(|index| (index as usize) < pattern.captures_len()),
    };
    let mut rest = replacement.chars();
    loop {
        match rest.next() {
            None => return true,
            Some('\\') if rest.next().is_none() => return false,
            Some('$') if !is_group(rest.as_str()) => return false,
            Some(_) => {}
        }
    }
}

/// Replaces the first `count` matches. Unlike `regex`, Java also finds an empty match directly
/// after another match.
pub(crate) fn replace(pattern: &Regex, text: &str, replacement: &str, count: usize) -> String {
    let (mut replaced, mut copied, mut start) = (String::new(), 0, Some(0));
    for _ in 0..count {
        let Some(captures) = start.and_then(|start| pattern.captures_at(text, start)) else {
            break;
        };
        let found = captures.get_match();
        replaced.extend([&text[copied..found.start()], &expand(replacement, &captures)]);
        copied = found.end();
        start = match found.is_empty() {
            true => text[copied..].chars().next().map(|next| copied + next.len_utf8()),
            false => Some(copied),
        };
    }
    replaced + &text[copied..]
}

/// Expands a replacement as Java does: `$1`, `${name}`, and a backslash before a literal character.
fn expand(replacement: &str, captures: &Captures<'_>) -> String {
    let mut expanded = String::new();
    let mut rest = replacement.chars();
    while let Some(character) = rest.next() {
        match character {
            '\\' => expanded.extend(rest.next()),
            '$' if let Some((group, after)) = reference(rest.as_str(), captures) => {
                expanded.push_str(group);
                rest = after.chars();
            }
            other => expanded.push(other),
        }
    }
    expanded
}

/// The group that the text after a `$` refers to, by its longest valid number, and the rest.
fn reference<'t, 'c>(text: &'t str, captures: &Captures<'c>) -> Option<(&'c str, &'t str)> {
    if let Some((name, rest)) = text.strip_prefix('{').and_then(|it| it.split_once('}')) {
        return Some((captures.name(name).map_or("", |group| group.as_str()), rest));
    }
    let digit_count = text.bytes().take_while(u8::is_ascii_digit).count();
    (1..=digit_count).rev().find_map(|count| {
        let index = text[..count].parse().ok().filter(|index| *index < captures.len())?;
        Some((captures.get(index).map_or("", |group| group.as_str()), &text[count..]))
    })
}
