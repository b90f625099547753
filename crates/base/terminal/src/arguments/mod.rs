//! The arguments of a tool: its options as a table, from which arguments are read and help is
//! written.
//!
//! Kafka's tools come in two dialects, by the library that they were written with. [`argparse`]
//! takes abbreviated long options and names of subcommands; [`jopt`] takes neither, but long
//! options behind a single dash. Not the job of this module: what a value means.

pub mod argparse;
mod control;
mod grammar;
pub mod jopt;
mod usage;

use std::fmt;
use std::process::ExitCode;
use std::str::FromStr;

use crate::output::Output;

pub use control::Control;
pub use grammar::{Grammar, with_common};
pub use usage::help_of_options;

/// The version of Apache Kafka that tools print for `--version`.
pub const KAFKA_VERSION: &str = "4.4.0";

/// An option of a tool. `--help` needs no row: every tool has it. Where it has one, as in the
/// tables for [`jopt`], it is for the help itself.
#[derive(Debug, Clone, Copy)]
pub struct OptionSpec {
    /// Without its dashes.
    pub long: &'static str,
    pub short: Option<char>,
    /// The name of its value in the help; none if it has no value. `[X]` may be left out, `X...` is
    /// one value or several.
    pub value: Option<&'static str>,
    pub is_required: bool,
    pub help: &'static str,
}

/// The options that were given, in their order.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Values {
    given: Vec<(&'static str, String)>,
    takes_profile: bool,
}

/// The error for arguments that are refused, with the usage of the tool.
#[derive(Debug, PartialEq, Eq)]
pub struct UsageError {
    pub usage: String,
    pub message: String,
    /// The option that was probably meant.
    pub guess: Option<&'static str>,
}

impl Values {
    /// The values before the first argument. Under the name of one of Kafka's tools, a tool has
    /// only Kafka's options.
    fn new(program: &str, grammar: Grammar) -> Self {
        Self {
            given: Vec::new(),
            takes_profile: program.starts_with("klamm") && grammar.adds_profile(),
        }
    }

    /// Whether `--profile` or a client's file may name the brokers instead of `--bootstrap-server`.
    pub const fn takes_profile(&self) -> bool {
        self.takes_profile
    }

    /// Whether a required option was given, or another option supplies its value.
    pub fn provides(&self, long: &str) -> bool {
        let (has_profile, file) = (self.has(OptionSpec::PROFILE.long), "command-config");
        let is_supplied = match long {
            "bootstrap-server" if self.has("bootstrap-controller") => false,
            "bootstrap-server" => has_profile || self.has(file),
            _ => long == file && has_profile,
        };
        self.has(long) || (self.takes_profile && is_supplied)
    }

    fn give(&mut self, long: &'static str, value: impl Into<String>) {
        self.given.push((long, value.into()));
    }

    /// Whether the option was given.
    pub fn has(&self, long: &str) -> bool {
        self.last(long).is_some()
    }

    /// The value of the option; the last one if it was given several times.
    pub fn last(&self, long: &str) -> Option<&str> {
        self.all(long).last()
    }

    /// The options with their values, in the order in which they were given.
    pub fn in_order(&self) -> impl Iterator<Item = (&'static str, &str)> {
        let given = self.given.iter();
        given.map(|(long, value)| (*long, value.as_str()))
    }

    /// Checks that an option is given without any of the others.
    ///
    /// # Errors
    /// When one was, in the words of Kafka's tools.
    pub fn exclude(&self, option: &str, others: &[&str]) -> Result<(), String> {
        let mut others = others.iter().filter(|_| self.has(option));
        match others.find(|other| self.has(other)) {
            None => Ok(()),
            Some(other) => Err(clash(option, other)),
        }
    }

    /// The name of the option that was given: the new one or the one that it replaces.
    pub fn current(&self, new: &'static str, old: &'static str) -> &'static str {
        if self.has(old) { old } else { new }
    }

    /// The value of the option as a number; none if it was not given.
    ///
    /// # Errors
    /// When it is no number of that kind; the message says so.
    pub fn number<T: FromStr>(&self, long: &str) -> Result<Option<T>, String> {
        let Some(value) = self.last(long) else {
            return Ok(None);
        };
        let number = value.parse().map(Some);
        number.map_err(|_| format!("Cannot parse argument '{value}' of option {long}"))
    }

    /// Like [`Self::number`], for a tool that is written with argparse4j: the message names the
    /// type in Java.
    ///
    /// # Errors
    /// When it is no number of that kind.
    pub fn convert<T: FromStr>(&self, long: &str, java_type: &str) -> Result<Option<T>, String> {
        self.number(long).map_err(|_| {
            let text = self.last(long).unwrap_or_default();
            conversion_refusal(&format!("--{long}"), text, java_type)
        })
    }

    /// All values of the option.
    pub fn all(&self, long: &str) -> impl Iterator<Item = &str> {
        let of_option = self.given.iter().filter(move |(given, _)| *given == long);
        of_option.map(|(_, value)| value.as_str())
    }
}

/// The message of Kafka's tools for two options that exclude each other.
pub fn clash(option: &str, other: &str) -> String {
    format!("Option \"[{option}]\" can't be used with option \"[{other}]\"")
}

/// The message of argparse4j for an argument that is not a number; it names the type in Java.
pub fn conversion_refusal(argument: &str, text: &str, java_type: &str) -> String {
    let reason = match java_type {
        "Short" if text.parse::<i32>().is_ok() => {
            format!("Value out of range. Value:\"{text}\" Radix:10")
        }
        _ => format!("For input string: \"{text}\""),
    };
    format!("argument {argument}: could not convert '{text}' to {java_type} ({reason})")
}

/// Advice behind the complaint about an option that tools of older releases of Kafka had, if one of
/// `options` has taken its place; else empty.
fn advice(typed: &str, options: &[OptionSpec]) -> &'static str {
    let has = |name: &str| options.iter().any(|option| option.long == name);
    match typed {
        "zookeeper" if has("add-config") => {
            "; use --bootstrap-server with the address of a broker. Users that a broker needs at \
             its first start come from `kafka-storage format --add-scram`, or in the image from \
             KLAMM_INITIAL_SCRAM_USERS"
        }
        "zookeeper" | "broker-list" | "authorizer" | "authorizer-properties"
            if has("bootstrap-server") =>
        {
            "; use --bootstrap-server with the address of a broker"
        }
        "whitelist" if has("include") => "; use --include",
        "new-consumer" | "force" if has("bootstrap-server") => "; remove it",
        _ => "",
    }
}

/// The message of Kafka's tools for an option that is missing.
pub fn missing_option(option: &str) -> String {
    format!("Missing required argument \"[{option}]\"")
}

impl OptionSpec {
    pub const HELP: Self = Self::flag("help", "Show this text.");

    pub const VERSION: Self =
        Self::flag("version", "Print the compatible version of Apache Kafka.");

    pub const BOOTSTRAP_SERVER: Self =
        Self::required("bootstrap-server", "HOST:PORT,...", "The brokers to connect to.");

    pub const COMMAND_CONFIG: Self =
        Self::optional("command-config", "FILE", "A properties file for the admin client.");

    pub const PROFILE: Self = Self::optional(
        "profile",
        "PROFILE",
        "The cluster to use, by its name in `klamm profile list`.",
    );

    /// The brokers, where [`Self::BOOTSTRAP_CONTROLLER`] may be given instead.
    pub const BOOTSTRAP_SERVER_OR: Self =
        Self { value: Some("BOOTSTRAP_SERVER"), ..Self::BOOTSTRAP_SERVER };

    pub const BOOTSTRAP_CONTROLLER: Self = Self::required(
        "bootstrap-controller",
        "BOOTSTRAP_CONTROLLER",
        "The controllers to connect to, instead of brokers.",
    );

    /// A long option without a value, which may be left out.
    pub const fn flag(long: &'static str, help: &'static str) -> Self {
        Self { long, short: None, value: None, is_required: false, help }
    }

    /// A long option with a value, which may be left out.
    pub const fn optional(long: &'static str, value: &'static str, help: &'static str) -> Self {
        Self { long, short: None, value: Some(value), is_required: false, help }
    }

    /// A long option with a value, which may not be left out.
    pub const fn required(long: &'static str, value: &'static str, help: &'static str) -> Self {
        Self { is_required: true, ..Self::optional(long, value, help) }
    }

    /// The same option, which may also be given as this letter.
    pub const fn with_short(self, letter: char) -> Self {
        Self { short: Some(letter), ..self }
    }

    /// The same option where the tool itself checks that it is there, with a message of its own.
    pub const fn not_required(self) -> Self {
        Self { is_required: false, ..self }
    }

    /// Whether its value may be left out.
    pub fn has_optional_value(&self) -> bool {
        self.value.is_some_and(|value| value.starts_with('['))
    }

    /// Whether several values may stand behind it.
    fn has_several_values(&self) -> bool {
        self.value.is_some_and(|value| value.ends_with("..."))
    }

    /// The names in messages, such as `--config/-c`.
    fn names(&self) -> String {
        match self.short {
            Some(short) => format!("--{}/-{short}", self.long),
            None => format!("--{}", self.long),
        }
    }
}

impl UsageError {
    /// Help that was asked for. Kafka's tool ends with 1 then, as for an error.
    pub const fn of_help(text: String) -> Self {
        Self { usage: String::new(), message: text, guess: None }
    }

    /// The help, if asking for it was the only reason for the error.
    pub fn help(&self) -> Option<&str> {
        self.complaint().is_empty().then_some(&self.message)
    }

    /// The reason without the usage; empty if help was asked for.
    pub fn complaint(&self) -> &str {
        if self.usage.starts_with("usage: ") {
            return &self.message;
        }
        let words = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
        match words(&self.message).contains(&words(&self.usage)) {
            true => "",
            false => &self.usage,
        }
    }

    /// The text for a terminal, where a long help would push the reason out of sight.
    pub fn in_short(&self) -> String {
        let complaint = self.complaint();
        if complaint.is_empty() {
            // The help begins with the purpose of the tool already.
            return self.message.clone();
        }
        match self.message.lines().next() {
            Some(usage) if complaint == self.usage => {
                let guess = self.guess.map(|option| format!(". Is it --{option}?"));
                let guess = guess.unwrap_or_default();
                format!("{complaint}{guess}\n{usage}\nThe option --help explains all others.")
            }
            _ => self.to_string(),
        }
    }
}

impl fmt::Display for UsageError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.usage.is_empty() {
            // Above help that was asked for stands the purpose of the tool, which may be long.
            match self.help() {
                Some(_) => writeln!(formatter, "{}", crate::words::wrap(&self.usage, 0))?,
                None => writeln!(formatter, "{}", self.usage)?,
            }
        }
        write!(formatter, "{}", self.message)
    }
}

impl std::error::Error for UsageError {}

/// Ends a command that was given `--version`.
pub fn print_version(out: &mut dyn Output) -> anyhow::Result<ExitCode> {
    writeln!(out, "{KAFKA_VERSION}")?;
    Ok(ExitCode::SUCCESS)
}

/// Ends a command that was given `--help`.
pub fn print_help(text: &str, out: &mut dyn Output) -> anyhow::Result<ExitCode> {
    write!(out, "{text}")?;
    Ok(ExitCode::SUCCESS)
}
