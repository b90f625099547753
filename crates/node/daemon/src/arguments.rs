//! Parses the arguments of `klamm server start`, which include those of Kafka's
//! `kafka-server-start`. The configuration file is required only when the command runs under
//! Kafka's name.

use std::path::{Path, PathBuf};

use process::control::OVERRIDE;
use terminal::arguments::{Grammar, OptionSpec, UsageError, Values, help_of_options, jopt};
use terminal::output::Format;

use crate::START;
use crate::consoles::{self, CONSOLE, CONSOLE_PORT};

const OPTIONS: &[OptionSpec] = &[
    OVERRIDE,
    PORT,
    DATA,
    FORMAT_ONCE,
    CONSOLE,
    CONSOLE_PORT,
    OptionSpec::flag(
        "daemon",
        "Run in the background, and wait until the node is ready. Its output goes to \
         kafkaServer.out in $LOG_DIR, or else in ./logs.",
    ),
    OptionSpec::VERSION,
    OptionSpec::HELP,
];

const PORT: OptionSpec = OptionSpec::optional(
    "port",
    "PORT",
    "Without a file: the client port on 127.0.0.1. The controller uses the next port. Default: \
     9092.",
);

const DATA: OptionSpec = OptionSpec::optional(
    "data",
    "DIRECTORY",
    "Without a file: the log directory. Default: ./klamm-data.",
);

const FORMAT_ONCE: OptionSpec = OptionSpec::optional(
    "format-once",
    "MARKER",
    "For services: unless the file MARKER exists, format empty log directories and create it. A \
     node that is not its cluster's only controller needs the variable CLUSTER_ID.",
);

const ABOUT: &str = "Starts a node as a broker, a controller or both. Without a configuration file \
                     or KAFKA_* variables, it is a single node on 127.0.0.1 with its data in \
                     ./klamm-data.";

/// The action that the arguments request.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Parsed {
    Start(StartArguments),
    /// Starts the node in the background.
    Launch(StartArguments),
    Version,
    Help(String),
}

/// The settings with which a node starts.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StartArguments {
    /// The `server.properties`, if there is one.
    pub file: Option<PathBuf>,
    /// The overridden properties as `key=value`, in the order of the command line.
    pub overrides: Vec<String>,
    /// The port of the web console, if one is to be started.
    pub console_port: Option<u16>,
    /// The file of `--format-once`.
    pub format_marker: Option<PathBuf>,
    /// Whether the node is ready only once auto-join has made it a voter.
    pub waits_for_vote: bool,
    /// The topics that the caller creates, and that the node must not create with the defaults.
    pub declared_topics: Vec<String>,
}

pub const GRAMMAR: Grammar = Grammar::of_options(ABOUT, OPTIONS).with_operands("[FILE]");

/// Extracts this command's arguments from the command line of a process. Returns `None` if the
/// process runs another command.
pub(super) fn of_command_line(words: &[String]) -> Option<Vec<String>> {
    let mut arguments = match words {
        [link, rest @ ..] if Path::new(link).file_stem() == Some(START.as_ref()) => rest.to_vec(),
        [_, noun, verb, rest @ ..] if noun == "server" && verb == "start" => rest.to_vec(),
        _ => return None,
    };
    Format::take_from(&mut arguments).ok()?;
    Some(arguments)
}

/// Parses the arguments that follow `program`.
///
/// # Errors
/// Fails if an argument is invalid, or needs a feature that this build omits. These checks also
/// apply with `--version`, which a restart uses to test whether a program accepts the arguments.
pub(crate) fn parse(program: &str, arguments: &[String]) -> Result<Parsed, UsageError> {
    parse_with(program, arguments, consoles::check_is_built)
}

/// Reads the arguments of another process, whose build may have more features.
pub(super) fn parse_foreign(arguments: &[String]) -> Result<Parsed, UsageError> {
    parse_with("klamm server start", arguments, |_| Ok(()))
}

fn parse_with(
    program: &str,
    arguments: &[String],
    check_features: fn(&Values) -> anyhow::Result<()>,
) -> Result<Parsed, UsageError> {
    let usage =
        || format!("usage: {program} [-daemon] [server.properties] [--override PROPERTY=VALUE]...");
    let error = |message: String| UsageError {
        usage: usage(),
        message: format!("{program}: error: {message}"),
        guess: None,
    };
    let parsed = jopt::parse(OPTIONS, arguments).map_err(error)?;
    if parsed.values.has("help") {
        return Ok(Parsed::Help(help_of_options(&usage(), ABOUT, OPTIONS)));
    }
    check_features(&parsed.values).map_err(|cause| error(cause.to_string()))?;
    if parsed.values.has("version") {
        return Ok(Parsed::Version);
    }
    let file = match &parsed.others[..] {
        // If a script passes an empty variable as the file, the node must not start a new cluster.
        [] if program == START => return Err(error("name the server.properties".to_owned())),
        [] => None,
        [file] => Some(PathBuf::from(file)),
        [_, further @ ..] => {
            let further = further.join(",");
            return Err(error(format!("Found non argument parameters: {further}")));
        }
    };
    let mut overrides = overrides_of_options(&parsed.values).map_err(error)?;
    if let (Some(_), [first, ..]) = (&file, &overrides[..]) {
        let (key, _) = first.split_once('=').unwrap_or_default();
        let message =
            format!("--port and --data are for a node without a file; use --override {key}=");
        return Err(error(message));
    }
    overrides.extend(parsed.values.all("override").map(str::to_owned));
    let console_port =
        consoles::requested_port(&parsed.values).map_err(|cause| error(cause.to_string()))?;
    let format_marker = parsed.values.last(FORMAT_ONCE.long).map(PathBuf::from);
    let arguments = StartArguments {
        file,
        overrides,
        console_port,
        format_marker,
        ..StartArguments::default()
    };
    Ok(match parsed.values.has("daemon") {
        true => Parsed::Launch(arguments),
        false => Parsed::Start(arguments),
    })
}

/// The properties that `--port` and `--data` stand for.
fn overrides_of_options(values: &Values) -> Result<Vec<String>, String> {
    let mut overrides = Vec::new();
    if let Some(text) = values.last(PORT.long) {
        let port: u16 =
            text.parse().map_err(|_| format!("--port {text} is not a number from 0 to 65535"))?;
        let of_controller = match port {
            // With port 0, the operating system chooses both ports.
            0 => 0,
            u16::MAX => port - 1,
            _ => port + 1,
        };
        overrides.push(format!(
            "listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{of_controller}"
        ));
    }
    if let Some(directory) = values.last(DATA.long) {
        overrides.push(format!("log.dirs={directory}"));
    }
    Ok(overrides)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_line(line: &str) -> Result<Parsed, UsageError> {
        let arguments: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
        parse("klamm server start", &arguments)
    }

    #[test]
    fn the_file_may_be_left_out_and_overrides_keep_their_order() {
        let check = |line, file: Option<&str>, overrides: &[&str]| {
            let expected = StartArguments {
                file: file.map(PathBuf::from),
                overrides: overrides.iter().map(|text| (*text).to_owned()).collect(),
                ..StartArguments::default()
            };
            assert_eq!(parse_line(line), Ok(Parsed::Start(expected)), "{line}");
        };
        check("", None, &[]);
        check("x.properties", Some("x.properties"), &[]);
        check("--override a=1 --override=b=2=3", None, &["a=1", "b=2=3"]);
        check("x --override a=1", Some("x"), &["a=1"]);
        check("--data d --override a=1", None, &["log.dirs=d", "a=1"]);
        let listeners = |port, next| {
            format!("listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{next}")
        };
        check("--port 9192", None, &[&listeners(9192, 9193)]);
        check("--port 65535", None, &[&listeners(65535, 65534)]);
        check("--port=0", None, &[&listeners(0, 0)]);
    }

    #[test]
    fn by_kafkas_name_the_file_is_needed() {
        assert!(parse(START, &[]).is_err());
        assert!(parse(START, &["x".to_owned()]).is_ok());
    }

    #[test]
    fn a_node_is_for_the_background_with_one_dash_or_two() {
        let check = |line| {
            let expected = StartArguments { file: Some("x".into()), ..StartArguments::default() };
            assert_eq!(parse_line(line), Ok(Parsed::Launch(expected)), "{line}");
        };
        check("-daemon x");
        check("x --daemon");
    }

    #[test]
    fn what_is_no_argument_is_refused_with_the_usage() {
        let check = |line, message: &str| {
            let error = parse_line(line).unwrap_err();
            assert_eq!(error.message, format!("klamm server start: error: {message}"));
            assert!(error.usage.starts_with("usage: klamm server start "));
        };
        check("x y z", "Found non argument parameters: y,z");
        check("-daemons x", "daemons is not a recognized option");
        check("x --override", "option override requires an argument");
        check("--port 70000", "--port 70000 is not a number from 0 to 65535");
        let of_file = "--port and --data are for a node without a file; use --override";
        check("x --port 9192", &format!("{of_file} listeners="));
        check("x --data d", &format!("{of_file} log.dirs="));
    }

    #[test]
    fn version_and_help_start_nothing() {
        assert_eq!(parse_line("x --version"), Ok(Parsed::Version));
        let Ok(Parsed::Help(text)) = parse_line("--help") else {
            panic!("no help");
        };
        assert!(text.contains("  --override PROPERTY=VALUE\n"), "{text}");
    }
}
