//! Arguments as Kafka's tools that are written with jopt-simple take them: options by their full
//! names, behind two dashes or one, anywhere among the other arguments.

use protocol::nearest::nearest;

use super::{Grammar, OptionSpec, UsageError, Values, advice, help_of_options, missing_option};

/// The end of the complaint about an unknown option.
const UNRECOGNISED: &str = " is not a recognized option";

/// A tool with its options.
#[derive(Debug)]
pub struct Tool {
    pub about: &'static str,
    pub options: &'static [OptionSpec],
}

/// The options and the other arguments.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Parsed {
    pub values: Values,
    pub others: Vec<String>,
}

impl Tool {
    /// The grammar for help and completions.
    pub const fn grammar(&self) -> Grammar {
        Grammar::of_options(self.about, self.options)
    }

    /// Reads the arguments behind `program`. The result has all required options, unless the
    /// version is asked for.
    ///
    /// # Errors
    /// When they are not arguments of this tool; also for `--help`, which Kafka's tools answer on
    /// standard error and with the exit code of a failure.
    pub fn read(&self, program: &str, arguments: &[String]) -> Result<Parsed, UsageError> {
        if arguments.iter().any(|argument| argument == "--help") {
            return Err(self.refusal(program, self.about));
        }
        let parsed = parse_call(program, self.options, arguments);
        let parsed = parsed.map_err(|message| self.refusal(program, &message))?;
        let is_version_asked = parsed.values.has("version");
        let is_needed = |option: &&OptionSpec| option.is_required && !is_version_asked;
        let mut required = self.options.iter().filter(is_needed);
        match required.find(|option| !parsed.values.provides(option.long)) {
            None => Ok(parsed),
            Some(option) => Err(self.refusal(program, &missing_option(option.long))),
        }
    }

    /// Reads the arguments and checks their combination, unless the version is asked for.
    ///
    /// # Errors
    /// As [`Self::read`]; with the message of `check`; and with the help if there are no arguments.
    pub fn read_checked(
        &self,
        program: &str,
        arguments: &[String],
        check: fn(&Values) -> Result<(), String>,
    ) -> Result<Parsed, UsageError> {
        if arguments.is_empty() {
            return Err(self.refusal(program, self.about));
        }
        let parsed = self.read(program, arguments)?;
        if !parsed.values.has("version") {
            check(&parsed.values).map_err(|message| self.refusal(program, &message))?;
        }
        Ok(parsed)
    }

    /// The error for a combination of arguments: the message, then the help.
    pub fn refusal(&self, program: &str, message: &str) -> UsageError {
        let usage = format!("usage: {program} [OPTION]...");
        let unrecognized = message.strip_suffix(UNRECOGNISED);
        let advice = unrecognized.map_or("", |typed| advice(typed, self.options));
        UsageError {
            usage: format!("{message}{advice}"),
            message: help_of_options(&usage, self.about, self.options),
            guess: guess(self.options, message).filter(|_| advice.is_empty()),
        }
    }
}

/// The option that was probably meant, if `message` is the error for an unknown option.
pub(super) fn guess(options: &[OptionSpec], message: &str) -> Option<&'static str> {
    nearest(message.strip_suffix(UNRECOGNISED)?, options.iter().map(|option| option.long))
}

/// Reads arguments.
///
/// # Errors
/// When an option is not known or its value is missing or too much; the message says which.
pub fn parse(options: &'static [OptionSpec], arguments: &[String]) -> Result<Parsed, String> {
    parse_call("", options, arguments)
}

/// Like [`parse`], with the options that a program of this name adds.
///
/// # Errors
/// As [`parse`].
pub fn parse_call(
    program: &str,
    options: &'static [OptionSpec],
    arguments: &[String],
) -> Result<Parsed, String> {
    let values = Values::new(program, Grammar::of_options("", options));
    let added = values.takes_profile.then_some(&OptionSpec::PROFILE);
    let mut parsed = Parsed { values, others: Vec::new() };
    let mut rest = arguments.iter();
    while let Some(argument) = rest.next() {
        let name = argument.strip_prefix("--").or(argument.strip_prefix('-'));
        let Some(name) = name.filter(|_| argument != "-") else {
            parsed.others.push(argument.clone());
            continue;
        };
        if name.is_empty() {
            parsed.others.extend(rest.cloned());
            break;
        }
        let (name, joined) = match name.split_once('=') {
            Some((name, value)) => (name, Some(value)),
            None => (name, None),
        };
        let is_letter = |option: &OptionSpec| option.short.is_some_and(|it| name.chars().eq([it]));
        let option =
            options.iter().chain(added).find(|option| option.long == name || is_letter(option));
        let option = option.ok_or_else(|| format!("{name}{UNRECOGNISED}"))?;
        let value = match (option.value, joined) {
            (None, None) => "",
            (None, Some(_)) => return Err(format!("option {name} takes no argument")),
            (Some(_), Some(value)) => value,
            (Some(_), None) if option.has_optional_value() => {
                let next = rest.as_slice().first();
                match next.filter(|next| *next == "-" || !next.starts_with('-')) {
                    None => "",
                    Some(value) => {
                        rest.next();
                        value
                    }
                }
            }
            (Some(_), None) => {
                let value = rest.next();
                value.ok_or_else(|| format!("option {name} requires an argument"))?
            }
        };
        parsed.values.give(option.long, value);
    }
    Ok(parsed)
}

#[cfg(test)]
mod tests {
    use super::*;

    const OPTIONS: &[OptionSpec] = &[
        OptionSpec {
            long: "override",
            short: None,
            value: Some("PROPERTY=VALUE"),
            is_required: false,
            help: "A property.",
        },
        OptionSpec {
            long: "version",
            short: None,
            value: None,
            is_required: false,
            help: "The version.",
        },
        OptionSpec::optional("state", "[STATES]", "The states."),
    ];

    fn parse_line(line: &str) -> Result<Parsed, String> {
        let arguments: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
        parse(OPTIONS, &arguments)
    }

    #[test]
    fn options_stand_anywhere_behind_one_dash_or_two() {
        for line in [
            "file --override a=1",
            "file --override=a=1",
            "file -override a=1",
            "-override=a=1 file",
        ] {
            let parsed = parse_line(line).unwrap();
            assert_eq!(parsed.others, ["file"], "{line}");
            assert_eq!(parsed.values.last("override"), Some("a=1"), "{line}");
        }
    }

    #[test]
    fn behind_two_dashes_and_for_a_single_one_there_is_no_option() {
        let parsed = parse_line("- -- --version").unwrap();
        assert_eq!(parsed.others, ["-", "--version"]);
    }

    #[test]
    fn in_short_a_refusal_tells_what_is_wrong_and_only_help_explains_everything() {
        const TOOL: Tool = Tool {
            about: "Does this, and that, and other things, which need more than one line.",
            options: OPTIONS,
        };
        let refused = |line: &str| TOOL.read("tool", &[line.to_owned()]).unwrap_err();
        let expected = "x is not a recognized option\nusage: tool [OPTION]...\n\
                        The option --help explains all others.";
        assert_eq!(refused("--x").in_short(), expected);
        assert_eq!(refused("--x").complaint(), "x is not a recognized option");
        let guess = "overide is not a recognized option. Is it --override?\n";
        assert!(refused("--overide=a=1").in_short().starts_with(guess));
        let help = refused("--help");
        assert_eq!((help.complaint(), help.in_short()), ("", help.message.clone()));
    }

    #[test]
    fn options_of_older_releases_lead_to_the_one_that_has_taken_their_place() {
        const TOOL: Tool =
            Tool { about: "Asks brokers.", options: &[OptionSpec::BOOTSTRAP_SERVER] };
        for option in ["zookeeper", "broker-list"] {
            let arguments = [format!("--{option}"), "localhost:2181".to_owned()];
            let refusal = TOOL.read("tool", &arguments).unwrap_err().to_string();
            let expected = format!(
                "{option} is not a recognized option; use --bootstrap-server with the address of \
                 a broker\n"
            );
            assert!(refusal.starts_with(&expected), "{refusal}");
        }
    }

    #[test]
    fn a_value_that_may_be_left_out_is_empty_then() {
        let check = |line, state| {
            let parsed = parse_line(line).unwrap();
            assert_eq!(parsed.values.last("state"), Some(state), "{line}");
        };
        check("--state", "");
        check("--state --version", "");
        check("--state=Empty", "Empty");
        check("--state Empty --version", "Empty");
    }

    #[test]
    fn options_may_not_be_abbreviated_nor_be_without_their_value() {
        let check = |line, message: &str| assert_eq!(parse_line(line).unwrap_err(), message);
        check("--over a=1", "over is not a recognized option");
        check("--override", "option override requires an argument");
        check("--version=1", "option version takes no argument");
    }
}
