//! The arguments of the program: options, and then at most one command.
//!
//! Unlike in ZooKeeper, an unknown option is an error: after a misspelled `-server`, commands
//! would run on the wrong server.

use std::time::Duration;

use anyhow::{Context, Result, bail};
use terminal::arguments::{Grammar, OptionSpec, help_of_options};
use terminal::call::Call;
use terminal::words::wrap;

use crate::commands;
use crate::console::Dialect;

/// The name of ZooKeeper's script, without `.sh`.
pub const APACHE_TOOL: &str = "zkCli";
/// The name of Kafka's script, without `.sh`.
pub const KAFKA_TOOL: &str = "zookeeper-shell";

pub const GRAMMAR: Grammar = Grammar::of_options(
    "Reads and changes the znodes of a ZooKeeper ensemble. Runs the command, or else the lines of \
     standard input. The command help prints the syntax of all commands. Options may also be \
     written with one dash.",
    &[
        OptionSpec::optional(
            "server",
            "SERVERS",
            "HOST:PORT,... with an optional /CHROOT at the end. Default: localhost:2181.",
        ),
        OptionSpec::optional("timeout", "MS", "The session timeout. Default: 30000."),
        OptionSpec::flag("waitforconnection", "Wait up to the session timeout for a server."),
        OptionSpec {
            short: Some('r'),
            ..OptionSpec::flag("read-only", "Accept a server in read-only mode.")
        },
        OptionSpec::optional("client-configuration", "FILE", "ZooKeeper's client properties."),
        OptionSpec::optional(KAFKA_TLS_OPTION, "FILE", "Kafka's zookeeper.ssl.* properties."),
        OptionSpec { short: Some('h'), ..OptionSpec::HELP },
    ],
)
.with_operands("[SERVERS] [COMMAND [ARGUMENT]...]");

const KAFKA_TLS_OPTION: &str = "zk-tls-config-file";

/// It has no `Debug`, because the command may contain a password.
pub(crate) struct Options {
    pub(crate) dialect: Dialect,
    pub(crate) servers: String,
    pub(crate) session_timeout: Duration,
    pub(crate) waits_for_connection: bool,
    pub(crate) allows_read_only: bool,
    pub(crate) client_file: Option<String>,
    pub(crate) kafka_tls_file: Option<String>,
    /// Empty if the commands come from standard input.
    pub(crate) command: Vec<String>,
}

pub(crate) fn help(program: &str) -> String {
    let usage = format!("usage: {program} [OPTION]... {}", GRAMMAR.operands);
    let options = help_of_options(&usage, GRAMMAR.about, GRAMMAR.options);
    let names = Vec::from_iter(commands::names()).join(", ");
    format!("{options}\n{}\n", wrap(&format!("The commands are {names}."), 0))
}

impl Options {
    /// Returns `None` for `--help`.
    pub(crate) fn parse(call: &Call) -> Result<Option<Self>> {
        let mut options = Self {
            dialect: if call.program == KAFKA_TOOL { Dialect::Kafka } else { Dialect::Apache },
            servers: "localhost:2181".to_owned(),
            session_timeout: Duration::from_secs(30),
            waits_for_connection: false,
            allows_read_only: false,
            client_file: None,
            kafka_tls_file: None,
            command: Vec::new(),
        };
        let mut expects_servers = call.program != APACHE_TOOL;
        let mut arguments = call.arguments.iter().map(String::as_str);
        while let Some(argument) = arguments.next() {
            let option = argument.strip_prefix("--").or(argument.strip_prefix('-'));
            // Kafka's option may also follow the command.
            let option = option.filter(|it| options.command.is_empty() || *it == KAFKA_TLS_OPTION);
            let Some(option) = option else {
                let is_command = argument == "help" || commands::find(argument).is_some();
                match std::mem::take(&mut expects_servers) && !is_command {
                    true => options.servers = argument.to_owned(),
                    false => options.command.push(argument.to_owned()),
                }
                continue;
            };
            let (name, attached) = option.split_once('=').unzip();
            let mut value = || {
                let value = attached.or_else(|| arguments.next()).map(str::to_owned);
                value.with_context(|| format!("Error: no argument found for option {argument}"))
            };
            match name.unwrap_or(option) {
                "server" => (options.servers, expects_servers) = (value()?, false),
                "timeout" => options.session_timeout = parse_timeout(&value()?)?,
                "waitforconnection" => options.waits_for_connection = true,
                "r" | "read-only" => options.allows_read_only = true,
                "client-configuration" => options.client_file = Some(value()?),
                KAFKA_TLS_OPTION => options.kafka_tls_file = Some(value()?),
                "h" | "help" => return Ok(None),
                name => bail!("{name} is not a recognized option; see `{} --help`", call.program),
            }
        }
        Ok(Some(options))
    }
}

fn parse_timeout(text: &str) -> Result<Duration> {
    match text.parse::<i32>() {
        Ok(timeout_ms @ 0..) => Ok(Duration::from_millis(timeout_ms as u64)),
        _ => bail!("-timeout takes a number of milliseconds, not `{text}`"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> String {
        let mut words = line.split(' ').map(str::to_owned);
        let call = Call { program: words.next().unwrap(), arguments: words.collect() };
        match Options::parse(&call).map(Option::unwrap) {
            Ok(options) => format!("{} | {}", options.servers, options.command.join(" ")),
            Err(error) => error.to_string(),
        }
    }

    #[test]
    fn options_end_at_the_command() {
        assert_eq!(parse("zkCli -r -server a:1 ls -r -server /"), "a:1 | ls -r -server /");
        assert_eq!(parse("zkCli a:1"), "localhost:2181 | a:1");
        assert_eq!(parse("zookeeper-shell a -timeout 5 ls -zk-tls-config-file f /"), "a | ls /");
        assert_eq!(parse("klamm ls /"), "localhost:2181 | ls /");
        assert_eq!(parse("klamm --server=a lss /"), "a | lss /");
    }

    #[test]
    fn invalid_options_are_errors() {
        assert_eq!(parse("zkCli -server"), "Error: no argument found for option -server");
        assert!(parse("zkCli -sever a").starts_with("sever is not a recognized option"));
        assert!(parse("zkCli -timeout 5s").ends_with("not `5s`"));
    }
}
