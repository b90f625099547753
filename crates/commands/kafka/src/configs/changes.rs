//! Parses the changes to a configuration: the values to set and the keys to delete.

use std::collections::BTreeMap;

use anyhow::Result;
use client::exception::Exception;
use target::cluster;
use terminal::arguments::jopt::Parsed;

use crate::support::single_value::SingleValue;

#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Changes {
    pub(super) set: BTreeMap<String, String>,
    pub(super) delete: Vec<String>,
}

impl Changes {
    /// Reads the changes from the arguments, and from the file in `--add-config-file`.
    ///
    /// # Errors
    /// Fails if the file cannot be read, a pair is malformed, or a key has an invalid character.
    pub(super) fn of(parsed: &Parsed) -> Result<Self> {
        let mut set = match parsed.single("add-config-file")? {
            Some(file) => cluster::file(file)?,
            None => BTreeMap::new(),
        };
        if let Some(text) = parsed.single("add-config")? {
            set.extend(pairs(text)?);
        }
        if let Some(name) = set.keys().find(|name| !is_name(name)) {
            let message = format!("Invalid character found for config key: {name}");
            return Err(Exception::illegal_argument(message).into());
        }
        let deleted = parsed.values.all("delete-config");
        let deleted = deleted.flat_map(|names| names.split(','));
        Ok(Self { set, delete: deleted.map(|name| name.trim().to_owned()).collect() })
    }

    /// Returns the keys to set, followed by the keys to delete.
    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        let set = self.set.keys();
        set.chain(&self.delete).map(String::as_str)
    }
}

/// Parses text such as `a=1,b=[2,3]`. Brackets enclose a value that has commas or equals signs.
fn pairs(text: &str) -> Result<BTreeMap<String, String>, Exception> {
    let mut pieces = split(text, ',');
    // Like Java's `split`, drop trailing empty pieces, but keep at least one piece.
    while pieces.len() > 1 && pieces.last().is_some_and(|piece| piece.is_empty()) {
        pieces.pop();
    }
    let mut pairs = BTreeMap::new();
    for piece in pieces {
        let [name, value] = split(piece, '=')[..] else {
            return Err(Exception::illegal_argument(
                "requirement failed: Invalid entity config: all configs to be added must be in \
                 the format \"key=val\" or  \"key=[val1,val2]\" to group values which contain \
                 commas.",
            ));
        };
        let value = value.replace(['[', ']'], "");
        pairs.insert(name.trim().to_owned(), value.trim().to_owned());
    }
    Ok(pairs)
}

/// Splits at separators outside brackets.
fn split(text: &str, separator: char) -> Vec<&str> {
    let mut pieces = Vec::new();
    let mut begin = 0;
    for (position, _) in text.match_indices(separator) {
        let after = position + separator.len_utf8();
        let is_open =
            text[after..].split_once(']').is_some_and(|(inside, _)| !inside.contains('['));
        if !is_open {
            pieces.push(&text[begin..position]);
            begin = after;
        }
    }
    pieces.push(&text[begin..]);
    pieces
}

/// Applies Kafka's rule for keys, but also allows `::` for loggers such as `broker::controller`.
fn is_name(name: &str) -> bool {
    let allowed = |each: char| each.is_ascii_alphanumeric() || "$._-".contains(each);
    name.split("::").flat_map(str::chars).all(allowed)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(text: &str, expected: &[(&str, &str)]) {
        let expected = expected.iter().map(|(a, b)| (a.to_string(), b.to_string()));
        assert_eq!(pairs(text), Ok(expected.collect()), "{text}");
    }

    #[test]
    fn the_name_of_a_logger_may_have_a_module_path() {
        assert!(is_name("broker::controller"));
        assert!(!is_name("broker:controller") && !is_name("broker:::controller"));
    }

    #[test]
    fn pairs_stand_between_commas_and_brackets_hold_values_together() {
        check("a=1", &[("a", "1")]);
        check(" a = 1 , b=2,", &[("a", "1"), ("b", "2")]);
        check("a=", &[("a", "")]);
        check("a=[1,2],b=3", &[("a", "1,2"), ("b", "3")]);
        check("a=1,b=[2,3],c=[4]", &[("a", "1"), ("b", "2,3"), ("c", "4")]);
        check(
            "SCRAM-SHA-256=[iterations=8192,password=x=y]",
            &[("SCRAM-SHA-256", "iterations=8192,password=x=y")],
        );
        check("a=1,a=2", &[("a", "2")]);
    }

    #[test]
    fn what_is_no_pair_is_refused() {
        for text in ["", "a", "a=1=2", "a=1,,b=2", ","] {
            assert!(pairs(text).is_err(), "{text}");
        }
    }

    #[test]
    fn names_are_of_letters_digits_and_a_few_signs() {
        assert!(is_name("org.apache.Some$Inner_1-x"));
        assert!(!is_name("a:b") && !is_name("a b") && !is_name("ä"));
    }
}
