//! Handles an invocation of the program: finds the command in the table of the module `commands`,
//! runs the command, and reports its failure.

use std::ffi::OsString;
use std::io::{self, IsTerminal, Stdout, Write};
use std::process::ExitCode;

use anyhow::{Context, Result, bail, ensure};
use config::nearest;
use process::failure::message;
use terminal::arguments::{OptionSpec, UsageError};
use terminal::call::Call;
use terminal::output::{Format, Output};
use terminal::words::wrap;
use terminal::{Screen, Style};

use crate::shell::commands::{self, Command, PROGRAM, file_name, find, find_linked};
use crate::shell::headings::{EVERYDAY_HEADING_COUNT, HEADINGS, Heading};
use crate::shell::other_tools::{WITHOUT_ZOOKEEPER, ZOOKEEPER_TOOLS, pointer};
use crate::shell::run_class;

/// Prefixes of the names of Apache Kafka's tools. A link with such a prefix must name a tool.
const TOOL_PREFIXES: [&str; 3] = ["kafka-", "connect-", "zookeeper-"];

/// The result of reading the program's arguments.
enum Request {
    Command(&'static Command, Call, Format),
    /// `klamm help COMMAND`, which calls the command with `--help`.
    HelpOf(&'static Command, Call, Format),
    Version,
    /// The text of the help for the program, or for a group of commands.
    Help(String, Format),
    ZooKeeper,
    Nothing,
}

/// Runs the command that the arguments name, and prints any failure. The first argument is the name
/// of the program.
pub(crate) fn run(arguments: Vec<OsString>) -> ExitCode {
    match execute(arguments) {
        Ok(code) => code,
        // The reader of the output has closed it.
        Err(error) if is_broken_pipe(&error) => ExitCode::FAILURE,
        Err(error) => {
            let usage = error.downcast_ref::<UsageError>();
            let text = match usage {
                Some(usage) if io::stderr().is_terminal() => usage.in_short(),
                _ => message(&error),
            };
            let complaint = usage.map_or(&*text, UsageError::complaint);
            terminal::complain(&text, complaint, Style::Failure);
            ExitCode::FAILURE
        }
    }
}

/// Standard output, with errors whose messages say that the output could not be written.
struct StandardOutput {
    out: Stdout,
    is_terminal: bool,
}

impl Write for StandardOutput {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let _aside = self.is_terminal.then(terminal::aside);
        self.out.write(bytes).map_err(unwritten)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush().map_err(unwritten)
    }
}

fn unwritten(error: io::Error) -> io::Error {
    match error.kind() {
        // The caller tries again.
        io::ErrorKind::Interrupted => error,
        kind => io::Error::new(kind, format!("write output: {error}")),
    }
}

fn execute(arguments: Vec<OsString>) -> Result<ExitCode> {
    let arguments = arguments.into_iter().map(OsString::into_string);
    let arguments = arguments.collect::<Result<Vec<_>, _>>();
    let Ok(arguments) = arguments else {
        bail!("read arguments: one is not valid UTF-8");
    };
    // Standard output is not locked, because a node also writes its log there from other threads.
    let out = io::stdout();
    let is_terminal = out.is_terminal();
    let mut out = StandardOutput { out, is_terminal };
    match recognize(&arguments)? {
        Request::HelpOf(command, call, format) => {
            let mut out = format.output(out);
            match (command.run)(&call, &mut *out) {
                Ok(_) => {}
                // Kafka's tools return their help as a usage error.
                Err(error) => match error.downcast_ref().and_then(UsageError::help) {
                    Some(help) => writeln!(out, "{}", help.trim_end())?,
                    None => return Err(error),
                },
            }
            write!(out, "{}", further_commands(command, &call))?;
            out.flush()?;
            return Ok(ExitCode::SUCCESS);
        }
        Request::Command(command, call, format) => {
            if call.program.starts_with(PROGRAM) && !call.arguments.iter().any(|it| it == "--help")
            {
                refuse_useless_profile(command, &call)?;
            }
            let mut out: Box<dyn Output> = match format {
                Format::Text if is_terminal => Box::new(Screen::new(out, command.marks_failures)),
                _ => format.output(out),
            };
            let outcome = (command.run)(&call, &mut *out);
            if matches!(&call.arguments[..], [only] if only == "--help" || only == "-h") {
                write!(out, "{}", further_commands(command, &call))?;
            }
            let flushed = out.flush();
            if let Ok(ExitCode::SUCCESS) = outcome {
                flushed?;
            }
            // If the command has failed, its failure takes precedence over an error of the flush.
            return outcome;
        }
        Request::Version => writeln!(out, "{PROGRAM} {}", env!("CARGO_PKG_VERSION"))?,
        Request::Help(text, format) => {
            let mut out = format.output(out);
            write!(out, "{text}")?;
            out.flush()?;
            return Ok(ExitCode::SUCCESS);
        }
        Request::ZooKeeper => writeln!(out, "{WITHOUT_ZOOKEEPER}")?,
        Request::Nothing => bail!("{}", help().trim_end()),
    }
    out.flush()?;
    Ok(ExitCode::SUCCESS)
}

fn recognize(arguments: &[String]) -> Result<Request> {
    let Some((called, rest)) = arguments.split_first() else {
        return Ok(Request::Nothing);
    };
    let name = file_name(called);
    if let Some(command) = find_linked(called) {
        return Request::of(command, name.to_owned(), rest);
    }
    if name == run_class::TOOL {
        return recognize(&run_class::translate(rest)?);
    }
    if ZOOKEEPER_TOOLS.contains(&name) {
        return Ok(Request::ZooKeeper);
    }
    if TOOL_PREFIXES.iter().any(|prefix| name.starts_with(prefix)) {
        if let Some(pointer) = pointer(name) {
            bail!("{name}: {pointer}");
        }
        bail!("{name}: there is no such tool in Klamm; `{PROGRAM} help all` lists the tools");
    }
    match rest.first().map(String::as_str) {
        None => return Ok(Request::Nothing),
        Some("--version") => return Ok(Request::Version),
        Some("--help" | "-h") => return Ok(Request::Help(help(), Format::Text)),
        Some("help") => return recognize_help(&rest[1..]),
        Some(group @ ("topics" | "groups")) if rest.len() == 1 => bail!(verbs_help(group)),
        Some(tool) if ZOOKEEPER_TOOLS.contains(&file_name(tool)) => return Ok(Request::ZooKeeper),
        Some(_) => {}
    }
    let rest = &with_profile_after_command(rest)[..];
    match find(rest).filter(|(command, arguments)| !is_misspelled_action(command, arguments)) {
        Some((command, arguments)) => {
            let program = format!("{PROGRAM} {}", command.words.join(" "));
            Request::of(command, program, arguments)
        }
        None => {
            match (group_help(&rest[0]), rest.get(1).map(String::as_str)) {
                (Some(text), None) => bail!("{}", text.trim_end()),
                (Some(text), Some("--help" | "-h")) => {
                    return Ok(Request::Help(text, Format::Text));
                }
                (Some(_), Some("help")) => {
                    return recognize_help(&[&rest[..1], &rest[2..]].concat());
                }
                _ => {}
            }
            if let Some(pointer) = pointer(file_name(&rest[0])) {
                bail!("{PROGRAM}: {pointer}");
            }
            // Options are not part of the command's name.
            let is_option = |argument: &String| argument.starts_with('-');
            let count = rest.iter().position(is_option).unwrap_or(rest.len());
            let count = if find(rest).is_some() { 2 } else { count.max(1) };
            let typed = rest[..count].join(" ");
            bail!(
                "{PROGRAM}: there is no command `{typed}`; `{PROGRAM} help all` lists them{}",
                guess(&typed)
            )
        }
    }
}

/// Explains why a command that works on this machine does not take `--profile`.
fn refuse_useless_profile(command: &Command, call: &Call) -> Result<()> {
    let connects = command.grammar.adds_profile() || command.grammar.has(OptionSpec::PROFILE);
    let mut options = call.arguments.iter().take_while(|argument| *argument != "--");
    ensure!(
        connects || !options.any(|argument| is_profile(argument)),
        "{} does not connect to a cluster, so it takes no --profile",
        call.program
    );
    Ok(())
}

fn is_profile(argument: &str) -> bool {
    argument.split('=').next() == Some("--profile")
}

/// Moves `--profile` after the words of the command. A shell alias such as `klamm --profile prod`
/// puts the option before those words.
fn with_profile_after_command(arguments: &[String]) -> Vec<String> {
    let mut moved = arguments.to_vec();
    if let Some(at) = arguments.iter().take(2).position(|argument| is_profile(argument)) {
        let end = if arguments[at].contains('=') { at + 1 } else { at + 2 };
        let option = Vec::from_iter(moved.drain(at..end.min(arguments.len())));
        let at = find(&moved).map_or(at, |(command, _)| command.words.len());
        moved.splice(at..at, option);
    }
    moved
}

/// Whether a word follows `topics` or `groups` without any option that Kafka's tool needs.
fn is_misspelled_action(command: &Command, arguments: &[String]) -> bool {
    matches!(command.words, ["topics" | "groups"])
        && arguments.first().is_some_and(|first| !first.starts_with('-'))
        && !arguments.iter().any(|it| it.starts_with("--") && !it.starts_with("--profile"))
}

/// Returns a suggestion to append to an error message. The suggestion is the command with a similar
/// spelling, or else the commands whose names contain the first typed word, such as `produce`.
fn guess(typed: &str) -> String {
    let names = || commands::all().map(|command| command.words.join(" "));
    let word = typed.split(' ').next().unwrap_or_default();
    let has_word = |name: &String| {
        !word.is_empty() && name.split([' ', '-']).any(|part| part.starts_with(word))
    };
    let is_variant = |name: &String| name.contains("-console-") && !name.starts_with(word);
    let with_word: Vec<_> = names().filter(|it| has_word(it) && !is_variant(it)).collect();
    let names =
        match nearest(typed, names()).or_else(|| nearest(word, names()).filter(|it| it != word)) {
            // `consume` is not a misspelling of `console`.
            Some(command) if with_word.is_empty() || with_word.contains(&command) => vec![command],
            _ => with_word,
        };
    let names: Vec<_> = names.iter().map(|name| format!("`{name}`")).collect();
    match &names[..] {
        [] => String::new(),
        [only] => format!(". Is it {only}?"),
        [others @ .., last] => format!(". Is it {} or {last}?", others.join(", ")),
    }
}

/// Reads the arguments of `klamm help`: the words of a command, or nothing.
fn recognize_help(arguments: &[String]) -> Result<Request> {
    let mut call = arguments.to_vec();
    let format = Format::take_from(&mut call).context(PROGRAM)?;
    if call.is_empty() {
        return Ok(Request::Help(help(), format));
    }
    if let [name] = &call[..] {
        let family = HEADINGS.iter().find(|heading| heading.name == name);
        let text = family.map(|family| listing(std::slice::from_ref(family)));
        if let Some(text) = text.or_else(|| (name == "all").then(full_help)) {
            return Ok(Request::Help(text, format));
        }
    }
    call.insert(0, PROGRAM.to_owned());
    call.push("--help".to_owned());
    match recognize(&call)? {
        Request::Command(command, call, _) => Ok(Request::HelpOf(command, call, format)),
        Request::Help(text, _) => Ok(Request::Help(text, format)),
        other => Ok(other),
    }
}

/// The everyday commands, and the names of the other families.
fn help() -> String {
    let (everyday, others) = HEADINGS.split_at(EVERYDAY_HEADING_COUNT);
    let families = others.iter().map(|family| format!("  {:20}  {}\n", family.name, family.title));
    format!(
        "{}\nmore commands, listed by `{PROGRAM} help FAMILY` or `{PROGRAM} help all`:\n{}",
        listing(everyday),
        String::from_iter(families)
    )
}

fn full_help() -> String {
    listing(HEADINGS)
        + "\nA link to this program that is named after one of Apache Kafka's tools, such as\n\
           kafka-storage or kafka-storage.sh, runs that tool.\n"
}

fn listing(headings: &[Heading]) -> String {
    let mut text = format!(
        "usage: {PROGRAM} COMMAND [ARGUMENT]...\n       {PROGRAM} help [COMMAND]\n       \
         {PROGRAM} --version\n\n\
         Every command takes `--output json` to print one JSON object per line.\n\
         Every command that connects to a cluster takes `--profile NAME`.\n"
    );
    for heading in headings {
        text.push_str(&format!("\n{}:\n", heading.title));
        text.extend(heading.commands().map(summary));
    }
    text
}

/// The help for `klamm topics` or `klamm groups` alone, which are also the names of Kafka's tools.
fn verbs_help(group: &str) -> String {
    let verbs =
        commands::all().filter(|command| matches!(command.words, [first, _] if *first == group));
    format!(
        "usage: {PROGRAM} {group} COMMAND [ARGUMENT]...\n\ncommands:\n{}\n\
         With the options of `{PROGRAM} {group} --help`, this is Apache Kafka's kafka-{group}.",
        String::from_iter(verbs.map(summary))
    )
}

/// The help for the commands whose first word is `group`, if there are any.
fn group_help(group: &str) -> Option<String> {
    let lines: String = commands::all().filter(|it| it.words[0] == group).map(summary).collect();
    let usage = format!("usage: {PROGRAM} {group} COMMAND [ARGUMENT]...");
    (!lines.is_empty()).then(|| format!("{usage}\n\ncommands:\n{lines}"))
}

/// The end of a command's help: `--profile`, and the commands that begin with its words, as
/// `cluster start` does with `cluster`. Under the name of Kafka's tool, the help has neither.
fn further_commands(command: &Command, call: &Call) -> String {
    let further = commands::all().filter(|other| {
        other.words.len() > command.words.len() && other.words.starts_with(command.words)
    });
    let lines: String = further.map(summary).collect();
    let mut text = String::new();
    if call.program.starts_with(PROGRAM) {
        if command.grammar.adds_profile() {
            text += "\n--profile NAME takes the address and the credentials from a profile.\n";
        }
        if !lines.is_empty() {
            text += &format!("\nmore commands:\n{lines}");
        }
    }
    text
}

/// The line of a command in a list.
fn summary(command: &Command) -> String {
    format!("  {:20}  {}\n", command.words.join(" "), wrap(command.about, 24))
}

fn is_broken_pipe(error: &anyhow::Error) -> bool {
    error.chain().any(|cause| {
        let cause = cause.downcast_ref::<io::Error>();
        cause.is_some_and(|cause| cause.kind() == io::ErrorKind::BrokenPipe)
    })
}

impl Request {
    /// Builds the request to run a command under the name `program`.
    fn of(command: &'static Command, program: String, arguments: &[String]) -> Result<Self> {
        let mut arguments = arguments.to_vec();
        let format = Format::take_from(&mut arguments).with_context(|| program.clone())?;
        Ok(Self::Command(command, Call { program, arguments }, format))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn called(line: &str) -> (String, String) {
        let arguments: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
        match recognize(&arguments) {
            Ok(Request::Command(command, call, _) | Request::HelpOf(command, call, _)) => {
                let arguments = call.arguments.join(" ");
                (call.program, format!("{}: {arguments}", command.tool))
            }
            Ok(Request::Version) => (line.to_owned(), "version".to_owned()),
            Ok(Request::Help(..)) => (line.to_owned(), "help".to_owned()),
            Ok(Request::ZooKeeper) => (line.to_owned(), "zookeeper".to_owned()),
            Ok(Request::Nothing) => (line.to_owned(), "nothing".to_owned()),
            Err(error) => (line.to_owned(), error.to_string()),
        }
    }

    #[test]
    fn a_command_is_called_by_words_or_by_the_name_of_kafkas_tool() {
        let check = |line, program: &str, run: &str| {
            assert_eq!(called(line), (program.to_owned(), run.to_owned()));
        };
        check("klamm storage info -c x", "klamm storage", "kafka-storage: info -c x");
        check("klamm cluster stop 1", "klamm cluster stop", "kafka-cluster-stop: 1");
        check("klamm cluster cluster-id", "klamm cluster", "kafka-cluster: cluster-id");
        check("/bin/kafka-storage info", "kafka-storage", "kafka-storage: info");
        check("bin/kafka-storage.sh", "kafka-storage", "kafka-storage: ");
        check("bin/connect-standalone.sh a", "connect-standalone", "connect-standalone: a");
        check("kafka-run-class.sh kafka.tools.StorageTool a", "kafka-storage", "kafka-storage: a");
        check("klamm topics list", "klamm topics list", "kafka-topics-list: ");
        check("klamm topics list --list", "klamm topics", "kafka-topics: list --list");
        check("kafka-topics list", "kafka-topics", "kafka-topics: list");
        check("klamm --profile a consume t", "klamm consume", "kafka-consume: --profile a t");
        check("renamed storage", "klamm storage", "kafka-storage: ");
        check("klamm help storage", "klamm storage", "kafka-storage: --help");
    }

    #[test]
    fn without_a_command_there_is_help_or_a_refusal() {
        let check = |line, run: &str| assert_eq!(called(line).1, run);
        check("klamm help", "help");
        check("klamm -h", "help");
        check("klamm help --output json", "help");
        check("klamm --version", "version");
        check("klamm", "nothing");
        check("", "nothing");
        let refusal = "klamm: there is no command `brew tea`; `klamm help all` lists them";
        check("klamm brew tea", refusal);
        check(
            "klamm topcs --bootstrap-server a:1 --list",
            "klamm: there is no command `topcs`; `klamm help all` lists them. Is it `topics`?",
        );
        check(
            "klamm help brew tea --help",
            "klamm: there is no command `brew tea`; `klamm help all` lists them",
        );
        let refusal = "klamm: there is no command `--list`; `klamm help all` lists them";
        check("klamm --list topics", refusal);
    }

    #[test]
    fn the_help_is_short_and_leads_to_every_command() {
        assert!(help().lines().count() <= 45, "{}", help());
        for heading in &HEADINGS[EVERYDAY_HEADING_COUNT..] {
            assert_eq!(called(&format!("klamm help {}", heading.name)).1, "help");
        }
        assert!(commands::all().all(|command| full_help().contains(&summary(command))));
        assert!(called("klamm topics").1.contains("\n  topics create "));
        assert!(called("klamm groups").1.contains("\n  groups seek "));
    }

    #[test]
    fn a_word_of_a_commands_name_leads_to_it() {
        let check = |line, guess: &str| {
            let refusal = called(line).1;
            assert!(refusal.ends_with(&format!("lists them. Is it {guess}?")), "{refusal}");
        };
        check(
            "klamm start server.properties",
            "`server start`, `cluster start`, `connect start`, `schema-registry start`, \
             `schema-registry-start` or `zookeeper start`",
        );
        check("klamm cluster-start", "`cluster start`");
        let server = "`server start`, `server stop`, `server restart`, `server status` or \
                      `zookeeper server`";
        check("klamm server frobnicate", server);
        check("klamm prodce a", "`produce`");
        check(
            "klamm verifiab",
            "`verifiable-producer`, `verifiable-consumer` or `verifiable-share-consumer`",
        );
    }

    #[test]
    fn scripts_that_start_zookeeper_keep_running() {
        for line in [
            "bin/zookeeper-server-start.sh config/zookeeper.properties",
            "zookeeper-server-stop",
            "klamm zookeeper-server-start zookeeper.properties",
        ] {
            assert_eq!(called(line).1, "zookeeper", "{line}");
        }
    }

    #[test]
    fn tools_for_zookeeper_connect_and_streams_get_a_pointer() {
        for (line, expected) in [
            ("zookeeper-security-migration.sh", "`klamm metadata-shell`"),
            ("klamm zookeeper-shell", "`klamm zookeeper shell`"),
            ("bin/connect-plugin-path.sh", "own bin/connect-plugin-path.sh"),
            ("kafka-mirror-maker.sh", "own bin/connect-mirror-maker.sh"),
            ("klamm streams", "`klamm streams-application-reset`"),
        ] {
            let (_, refusal) = called(line);
            assert!(refusal.contains(expected), "{line}: {refusal}");
        }
    }

    #[test]
    fn a_link_with_the_name_of_a_tool_that_there_is_not_is_refused_whatever_stands_behind_it() {
        for line in ["bin/kafka-foo.sh", "kafka-foo --version", "kafka-foo topics"] {
            let refusal = "kafka-foo: there is no such tool in Klamm; `klamm help all` lists the \
                           tools";
            assert_eq!(called(line).1, refusal, "{line}");
        }
        let (_, refusal) = called("connect-foo.sh a.properties");
        assert!(refusal.starts_with("connect-foo: "), "{refusal}");
        assert_eq!(called("kafkacat help").1, "help");
    }
}
