//! Reads options that may be given only once, with the exceptions of Kafka's parser, jopt-simple.

use std::str::FromStr;

use client::exception::Exception;
use target::Target;
use terminal::arguments::jopt::Parsed;

/// Arguments whose values are checked when they are read.
pub trait SingleValue {
    /// Returns the value of an option that may be given only once.
    ///
    /// # Errors
    /// Fails if the option is repeated.
    fn single(&self, long: &str) -> Result<Option<&str>, Exception>;

    /// Returns the integer value of an option that may be given only once.
    ///
    /// # Errors
    /// Fails if the option is repeated, or its value is not a 32-bit integer.
    fn integer(&self, long: &str) -> Result<Option<i32>, Exception> {
        self.number(long)
    }

    /// Like [`Self::integer`], for a number of any type.
    fn number<T: FromStr>(&self, long: &str) -> Result<Option<T>, Exception> {
        let parse = |text: &str| text.parse().map_err(|_| conversion_failure(text, long));
        self.single(long)?.map(parse).transpose()
    }

    /// Returns the cluster that `--bootstrap-server` and `--command-config` select.
    ///
    /// # Errors
    /// Fails if either option is repeated, and in the same cases as [`Target::of_options`].
    fn target(&self) -> anyhow::Result<Target>;
}

impl SingleValue for Parsed {
    fn target(&self) -> anyhow::Result<Target> {
        self.single("bootstrap-server")?;
        Target::of_tool(&self.values, self.single("command-config")?, [])
    }

    fn single(&self, long: &str) -> Result<Option<&str>, Exception> {
        let mut values = self.values.all(long);
        let value = values.next();
        match values.next() {
            None => Ok(value),
            Some(_) => Err(Exception {
                class: "joptsimple.MultipleArgumentsForOptionException",
                message: format!(
                    "Found multiple arguments for option {long}, but you asked for only one"
                ),
            }),
        }
    }
}

/// The exception for a value that does not have the type of its option.
pub(crate) fn conversion_failure(text: &str, long: &str) -> Exception {
    Exception {
        class: "joptsimple.OptionArgumentConversionException",
        message: format!("Cannot parse argument '{text}' of option {long}"),
    }
}

#[cfg(test)]
mod tests {
    use terminal::arguments::{OptionSpec, jopt};

    use super::*;

    #[test]
    fn a_repeated_option_and_a_malformed_number_are_rejected_when_read() {
        const OPTIONS: &[OptionSpec] = &[OptionSpec::optional("override", "VALUE", "")];
        let parse = |line: &str| {
            jopt::parse(OPTIONS, &Vec::from_iter(line.split(' ').map(str::to_owned))).unwrap()
        };
        let parsed = parse("--override 7");
        assert_eq!(parsed.integer("override"), Ok(Some(7)));
        assert_eq!(parsed.single("version"), Ok(None));
        let of = |line| parse(line).integer("override").unwrap_err();
        let twice = "Found multiple arguments for option override, but you asked for only one";
        assert_eq!(of("--override 1 --override 1").message, twice);
        let no_number = "Cannot parse argument 'x' of option override";
        assert_eq!(of("--override x").message, no_number);
    }
}
