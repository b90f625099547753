//! Access to parsed values, where an empty string or -1 means that a key is unset.

use connect_api::Secret;
use connect_api::config::{KeyError, ParsedConfig};

pub(super) fn text<'a>(parsed: &'a ParsedConfig, key: &str) -> Option<&'a str> {
    parsed.optional_string(key).filter(|text| !text.is_empty())
}

pub(super) fn secret(parsed: &ParsedConfig, key: &str) -> Option<Secret> {
    parsed.password(key).filter(|secret| !secret.reveal().is_empty()).cloned()
}

pub(super) fn positive(parsed: &ParsedConfig, key: &str) -> Option<i64> {
    Some(parsed.integer(key)).filter(|number| *number > 0)
}

/// The name of a class without its package.
pub(super) fn class<'a>(parsed: &'a ParsedConfig, key: &str) -> Option<&'a str> {
    text(parsed, key)?.rsplit('.').next()
}

pub(super) fn invalid(parsed: &ParsedConfig, key: &str, reason: &str) -> KeyError {
    KeyError::invalid(key, parsed.optional_string(key).unwrap_or("null"), reason)
}

pub(super) fn missing(key: &str, needed_by: &str) -> KeyError {
    KeyError::new(key, format!("Missing configuration {key}, which {needed_by} needs"))
}
