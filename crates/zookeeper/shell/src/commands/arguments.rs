//! The words of a command, parsed as by Apache Commons CLI: options may be combined (`-es`) and may
//! follow operands, a value may be attached (`-v3`, `-v=3`), and `--` ends the options.

use anyhow::{Context, Error, Result, anyhow};

use crate::client::ANY_VERSION;

pub(crate) struct Arguments<'a> {
    pub(super) usage: &'static str,
    pub(super) operands: Vec<&'a str>,
    /// Names and values in the given order. The value of a flag is empty.
    options: Vec<(&'a str, &'a str)>,
}

/// Splits a line at whitespace. A quote counts only at the start of a word, and there are no
/// escapes, so JSON without spaces needs no quoting. An unmatched quote is dropped.
pub(crate) fn split_words(line: &str) -> Vec<String> {
    let (mut words, mut rest) = (Vec::new(), line.trim_ascii_start());
    while let Some(first) = rest.chars().next() {
        let split = match first {
            '"' | '\'' => rest[1..].split_once(first),
            _ => rest.split_once(|it: char| it.is_ascii_whitespace()).or(Some((rest, ""))),
        };
        words.extend(split.map(|(word, _)| word.to_owned()));
        rest = split.map_or_else(|| &rest[1..], |(_, after)| after).trim_ascii_start();
    }
    words
}

/// An error as ZooKeeper's shell prints it for an exception of Commons CLI.
pub(super) fn parse_error(exception: &str, message: &str) -> Error {
    anyhow!("org.apache.commons.cli.{exception}Exception: {message}")
}

impl<'a> Arguments<'a> {
    /// `known` has the names of the options; a colon follows those that take a value.
    pub(super) fn parse(usage: &'static str, known: &[&str], words: &'a [String]) -> Result<Self> {
        // The name at the start of a text, the rest, and whether the option takes a value.
        let split_option = |text: &'a str| {
            known.iter().find_map(|option| {
                let name = option.trim_end_matches(':');
                let rest = text.strip_prefix(name).filter(|it| name.len() == 1 || it.is_empty())?;
                Some((&text[..name.len()], rest, option.ends_with(':')))
            })
        };
        let is_value = |word: &&'a str| word.strip_prefix('-').and_then(split_option).is_none();
        let mut parsed = Self { usage, operands: Vec::new(), options: Vec::new() };
        let mut words = words.iter().map(String::as_str);
        while let Some(word) = words.next().filter(|word| *word != "--") {
            let mut letters = word.strip_prefix('-').unwrap_or_default();
            if letters.is_empty() {
                parsed.operands.push(word);
            }
            while !letters.is_empty() {
                let (name, rest, takes_value) = split_option(letters).ok_or_else(|| {
                    parse_error("UnrecognizedOption", &format!("Unrecognized option: {word}"))
                })?;
                let value = match (takes_value, rest) {
                    (false, _) => "",
                    (true, "") => words.next().filter(is_value).ok_or_else(|| {
                        let message = format!("Missing argument for option: {name}");
                        parse_error("MissingArgument", &message)
                    })?,
                    (true, _) => rest.strip_prefix('=').unwrap_or(rest),
                };
                parsed.options.push((name, value));
                letters = if takes_value { "" } else { rest };
            }
        }
        parsed.operands.extend(words);
        Ok(parsed)
    }

    /// The first `N` operands. With fewer operands, the error is the usage.
    pub(super) fn required<const N: usize>(&self) -> Result<[&'a str; N]> {
        self.operands.first_chunk().copied().context(self.usage)
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.value(name).is_some()
    }

    /// The first value of an option.
    pub(super) fn value(&self, name: &str) -> Option<&'a str> {
        self.options.iter().find(|option| option.0 == name).map(|option| option.1)
    }

    /// The expected version of the znode.
    pub(super) fn version(&self) -> Result<i32> {
        let version = self.value("v").map_or(Ok(ANY_VERSION), str::parse);
        version.context("-v argument must be an int value")
    }

    /// The name and the value of the option, for a command whose options exclude each other.
    pub(super) fn only_option(&self) -> Result<Option<(&'a str, &'a str)>> {
        let Some(&(name, value)) = self.options.first() else { return Ok(None) };
        let Some((other, _)) = self.options.iter().find(|option| option.0 != name) else {
            return Ok(Some((name, value)));
        };
        let message = format!(
            "The option '{other}' was specified but an option from this group has already been \
             selected: '{name}'"
        );
        Err(parse_error("AlreadySelected", &message))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_count_only_at_the_start_of_a_word() {
        assert_eq!(
            split_words(r#" ä {"a":1}  'b "c"'d "" "#),
            ["ä", r#"{"a":1}"#, r#"b "c""#, "d", ""]
        );
        assert_eq!(split_words("a \"b c '"), ["a", "b", "c"]);
        assert!(split_words(" \t").is_empty());
    }

    #[test]
    fn options_are_combined_and_mixed_with_operands() {
        let words = split_words("a -sv3 - -v=4 -v -1 -add x -- -s --");
        let parsed = Arguments::parse("", &["s", "v:", "add:"], &words).unwrap();
        assert_eq!(parsed.operands, ["a", "-", "-s", "--"]);
        assert_eq!(parsed.options, [("s", ""), ("v", "3"), ("v", "4"), ("v", "-1"), ("add", "x")]);
        for line in ["-ä", "-sx", "--s", "-v", "-v -s", "-address"] {
            assert!(Arguments::parse("", &["s", "v:", "add:"], &split_words(line)).is_err());
        }
    }
}
