//! The kinds of configuration keys that several transforms have.

use std::collections::HashSet;

use connect_api::Result;
use connect_api::config::{ConfigDef, ConfigKey, ConfigType, ConfigValue, ParsedConfig};
use connect_api::data::Text;
use java::Pattern;

/// A transform or predicate that is created from its keys.
pub(super) trait Configurable: Sized {
    fn config_def() -> ConfigDef {
        ConfigDef::default()
    }

    fn new(config: &ParsedConfig) -> Result<Self>;
}

pub(super) fn string(name: &'static str, documentation: &'static str) -> ConfigKey {
    ConfigKey::new(name, ConfigType::String, documentation)
}

/// A string that `parse` must accept.
pub(super) fn checked_string<T>(
    name: &'static str,
    documentation: &'static str,
    parse: impl Fn(&str) -> Result<T, String> + Send + Sync + 'static,
) -> ConfigKey {
    string(name, documentation).validator(move |value| match value {
        ConfigValue::String(text) => parse(text).map(drop),
        _ => Ok(()),
    })
}

/// A list that `parse` must accept.
pub(super) fn list<T: 'static>(
    name: &'static str,
    documentation: &'static str,
    parse: fn(&[String]) -> Result<T, String>,
) -> ConfigKey {
    ConfigKey::new(name, ConfigType::List, documentation).validator(move |value| match value {
        ConfigValue::List(items) => parse(items).map(drop),
        _ => Ok(()),
    })
}

/// One of `choices`. Unlike in [`ConfigKey::one_of`], case matters.
pub(super) fn choice(
    name: &'static str,
    documentation: &'static str,
    choices: &'static [&'static str],
) -> ConfigKey {
    checked_string(name, documentation, move |text| {
        require(choices.contains(&text), &format!("String must be one of: {}", choices.join(", ")))
    })
}

/// A list of at least one name.
pub(super) fn required_names(name: &'static str, documentation: &'static str) -> ConfigKey {
    list(name, documentation, |items| non_empty_list(items).and(non_empty_items(items))).required()
}

pub(super) fn non_empty_string(text: &str) -> Result<(), String> {
    require(!text.is_empty(), "String must be non-empty")
}

pub(super) fn non_empty_list(items: &[String]) -> Result<(), String> {
    require(!items.is_empty(), "Empty list")
}

pub(super) fn non_empty_items(items: &[String]) -> Result<(), String> {
    require(!items.iter().any(String::is_empty), "values must not be empty")
}

pub(super) fn pattern(text: &str) -> Result<Pattern, String> {
    Pattern::new(text).map_err(|error| format!("Invalid regex: {error}"))
}

/// The items of a list, without repetitions.
pub(super) fn distinct(items: &[String]) -> Vec<Text> {
    let mut seen = HashSet::new();
    items.iter().filter(|item| seen.insert(*item)).map(|item| item.as_str().into()).collect()
}

/// As Java's `split(":")`, which drops empty parts at the end.
pub(super) fn split_at_colons(text: &str) -> Vec<&str> {
    text.trim_end_matches(':').split(':').collect()
}

fn require(is_valid: bool, reason: &str) -> Result<(), String> {
    if is_valid { Ok(()) } else { Err(reason.to_owned()) }
}
