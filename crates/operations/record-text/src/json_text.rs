//! JSON as producers write it: after a schema id or a byte-order mark, with escapes for text that
//! is not ASCII, or with the `NaN` and `Infinity` of Python.
//!
//! Invariant: every function takes time linear in the size of its input, and none recurses.

use std::borrow::Cow;
use std::sync::LazyLock;

use regex::{Captures, Regex};
use serde::Deserialize;
use serde::de::IgnoredAny;

/// A JSON string, borrowed unless it has escapes.
#[derive(Deserialize)]
pub(crate) struct Unescaped<'a>(#[serde(borrow)] pub(crate) Cow<'a, str>);

/// The schema id, if the bytes are JSON in the wire format of a schema registry, and the rest.
pub fn split_prefix(bytes: &[u8]) -> (Option<u32>, &[u8]) {
    match bytes.split_first_chunk::<5>() {
        Some(([0x00, id @ ..], json @ [b'{' | b'[', .., b'}' | b']'])) => {
            (Some(u32::from_be_bytes(*id)), json)
        }
        _ => (None, bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes)),
    }
}

/// Whether the bytes hold an object or an array.
pub fn is_json(bytes: &[u8]) -> bool {
    read(bytes, |json| serde_json::from_str::<IgnoredAny>(json).ok()).is_some()
}

/// Whether the bytes are JSON of any kind, with a `\u` escape near their start.
pub fn has_unicode_escapes(bytes: &[u8], start_bytes: usize) -> bool {
    bytes.windows(2).take(start_bytes).any(|pair| pair == b"\\u")
        && (is_json(bytes) || serde_json::from_slice::<IgnoredAny>(bytes).is_ok())
}

/// Applies `parse` to the object or array in the bytes, and again without its non-finite numbers
/// if that fails.
pub(crate) fn read<T>(bytes: &[u8], parse: impl Fn(&str) -> Option<T>) -> Option<T> {
    let json @ [b'{' | b'[', ..] = split_prefix(bytes).1.trim_ascii_start() else { return None };
    let json = str::from_utf8(json).ok()?;
    parse(json).or_else(|| parse(&with_quoted_non_finite_numbers(json)?))
}

/// The JSON with the escapes of its strings decoded; none for other bytes, or without escapes.
pub(crate) fn unescaped(bytes: &[u8]) -> Option<Vec<u8>> {
    let mut rest = split_prefix(bytes).1.trim_ascii_start();
    if !matches!(rest, [b'{' | b'[' | b'"', ..]) || !rest.contains(&b'\\') {
        return None;
    }
    let mut text = Vec::with_capacity(rest.len());
    while let Some(start) = rest.iter().position(|byte| *byte == b'"') {
        let mut strings = serde_json::Deserializer::from_slice(&rest[start..]).into_iter();
        let Some(Ok(Unescaped(string))) = strings.next() else { break };
        text.extend_from_slice(&rest[..=start]);
        text.extend_from_slice(string.as_bytes());
        text.push(b'"');
        rest = &rest[start + strings.byte_offset()..];
    }
    text.extend_from_slice(rest);
    Some(text)
}

fn with_quoted_non_finite_numbers(json: &str) -> Option<Cow<'_, str>> {
    // The closing quote is optional, so that no failed match is retried at the next quote.
    static TOKEN: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r#""(?:[^"\\]|\\.)*"?|NaN|-?Infinity"#).expect("the pattern is valid")
    });
    let quoted = |token: &Captures<'_>| match &token[0] {
        string if string.starts_with('"') => string.to_owned(),
        number => format!("\"{number}\""),
    };
    (json.contains("NaN") || json.contains("Infinity")).then(|| TOKEN.replace_all(json, quoted))
}
