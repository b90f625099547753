//! Computes the completions for the word at the cursor.

use config::{ConfigKey, client_metrics_keys, group_keys, topic_keys};
use target::profiles::Store;

use super::cluster_names::{self, Noun};
use super::position::Position;
use crate::shell::commands;

/// The candidates that a shell offers.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Candidates {
    /// Names of files, which shells complete themselves.
    Files,
    Directories,
    /// Words with their explanations, which may be empty.
    Words(Vec<(String, String)>),
}

impl Candidates {
    /// Returns the candidates that may follow `words`, which begin with the program. `typed` is the
    /// part of the next word that the user has already typed.
    pub(super) fn at(words: &[String], typed: &str) -> Self {
        // Assignments of environment variables may precede the program.
        let program = words.iter().position(|word| !word.contains('='));
        let Some((program, words)) = program.and_then(|at| words[at..].split_first()) else {
            return Self::Words(Vec::new());
        };
        if let Some(command) = commands::find_linked(program) {
            return Self::of_tool(&Position::behind(command.grammar, true, words), typed);
        }
        match commands::find(words) {
            Some((command, arguments)) => {
                // `cluster` is a command, and so is `cluster start`.
                let longer = Self::Words(next_words(words)).that_begin_with(typed);
                longer
                    .and(Self::of_tool(&Position::behind(command.grammar, false, arguments), typed))
            }
            None => Self::Words(of_program(words)).that_begin_with(typed),
        }
    }

    /// Formats the candidates for the completion scripts.
    pub(super) fn text(&self) -> String {
        match self {
            Self::Files => "files\n".to_owned(),
            Self::Directories => "directories\n".to_owned(),
            Self::Words(words) => {
                let lines = words.iter().map(|(word, about)| format!("{word}\t{about}\n"));
                format!("words\n{}", lines.collect::<String>())
            }
        }
    }

    fn of_tool(position: &Position, typed: &str) -> Self {
        let is_option = typed.starts_with('-');
        if let Some(option) = position.pending
            && !(is_option && option.has_optional_value())
        {
            return Self::of_value(option.long, option.value.unwrap_or_default(), position, typed);
        }
        if let Some((name, value)) = typed.split_once('=').filter(|_| is_option) {
            let option = position.option(name);
            let Some((long, placeholder)) = option.and_then(|it| Some((it.long, it.value?))) else {
                return Self::Words(Vec::new());
            };
            return Self::of_value(long, placeholder, position, value).behind(&format!("{name}="));
        }
        let operands = match Self::of_value("", position.operand(), position, typed) {
            Self::Words(words) => words,
            _ if is_option => Vec::new(),
            files => return files,
        };
        let subcommands = position.next_subcommands().iter();
        let subcommands = subcommands.map(|each| (each.name.to_owned(), sentence(each.about)));
        let options = position.options();
        let options = options.map(|each| (format!("--{}", each.long), sentence(each.help)));
        let all = operands.into_iter().chain(subcommands).chain(options);
        Self::Words(all.collect()).that_begin_with(typed)
    }

    /// Returns the values of an option or an operand. `placeholder` names the kind of value.
    fn of_value(option: &str, placeholder: &str, position: &Position, typed: &str) -> Self {
        let kind = placeholder.trim_matches(['[', ']']);
        let (kind, before) = match kind.strip_suffix(",...") {
            Some(kind) => (kind, typed.rfind(',').map_or(0, |comma| comma + 1)),
            None => (kind, 0),
        };
        let entity_type = position.last_value("entity-type");
        let plain = |words: Vec<String>| words.into_iter().map(|it| (it, String::new())).collect();
        let words = match kind {
            _ if option == "bootstrap-server" => process::addresses::addresses(false),
            _ if option == "bootstrap-controller" => process::addresses::addresses(true),
            "FILE" | "FILE..." | "CONFIG" | "COMMAND_CONFIG" | "SNAPSHOT" => return Self::Files,
            "DIRECTORY" => return Self::Directories,
            "COMMAND" => next_words(&position.operands),
            "TOPIC" | "GROUP" | "SUBJECT" | "CONNECTOR" if typed.starts_with('-') => Vec::new(),
            "SUBJECT" => plain(cluster_names::names(Noun::Subject, position)),
            "CONNECTOR" => plain(cluster_names::names(Noun::Connector, position)),
            "PROFILE" => {
                let profiles = Store::read().map(|store| Vec::from_iter(store.all()));
                let profiles = profiles.unwrap_or_default().into_iter();
                profiles.map(|it| (it.name.clone(), it.servers().to_owned())).collect()
            }
            "KEY=VALUE" if position.is_short_command() => of_keys(topic_keys(), "="),
            "KEY" if position.is_short_command() => of_keys(topic_keys(), ""),
            "TOPIC" => plain(cluster_names::names(Noun::Topic, position)),
            "GROUP" => plain(cluster_names::names(Noun::Group, position)),
            "NAME" if option == "entity-name" => match entity_type {
                Some("topics") => plain(cluster_names::names(Noun::Topic, position)),
                Some("groups") => plain(cluster_names::names(Noun::Group, position)),
                _ => Vec::new(),
            },
            "NAME" if option == "delete-config" => of_keys(configurations(position), ""),
            "NAME=VALUE" if option.ends_with("config") => of_keys(configurations(position), "="),
            choice if choice.contains('|') => plain(choice.split('|').map(str::to_owned).collect()),
            _ => Vec::new(),
        };
        let (before, typed) = typed.split_at(before);
        Self::Words(words).that_begin_with(typed).behind(before)
    }

    /// Merges two lists of words. If `others` are files or directories, returns only `others`.
    fn and(self, others: Self) -> Self {
        match (self, others) {
            (Self::Words(mut words), Self::Words(others)) => {
                words.extend(others);
                Self::Words(words)
            }
            (_, others) => others,
        }
    }

    fn that_begin_with(mut self, typed: &str) -> Self {
        if let Self::Words(words) = &mut self {
            words.retain(|(word, _)| word.starts_with(typed));
        }
        self
    }

    /// Prefixes each candidate with `before`, which is the already completed part of the word.
    fn behind(mut self, before: &str) -> Self {
        if let Self::Words(words) = &mut self {
            for (word, _) in words {
                word.insert_str(0, before);
            }
        }
        self
    }
}

/// Returns the candidates that may follow words that are not yet a whole command.
fn of_program(words: &[String]) -> Vec<(String, String)> {
    if let Some(("help", rest)) = words.split_first().map(|(first, rest)| (first.as_str(), rest)) {
        return next_words(rest);
    }
    let mut candidates = next_words(words);
    if words.is_empty() {
        let others = [
            ("help", "Explain a command."),
            ("--help", "List the commands."),
            ("--version", "Print the version."),
        ];
        candidates.extend(others.map(|(word, about)| (word.to_owned(), about.to_owned())));
    }
    candidates
}

/// Returns the distinct next words of the commands that begin with `words`.
fn next_words(words: &[String]) -> Vec<(String, String)> {
    let mut found: Vec<(String, String)> = Vec::new();
    for command in commands::all() {
        let Some((before, [next, rest @ ..])) = command.words.split_at_checked(words.len()) else {
            continue;
        };
        if before != words || found.iter().any(|(word, _)| word == next) {
            continue;
        }
        let about = match rest {
            [] => command.about.to_owned(),
            _ => format!("Commands that begin with {next}."),
        };
        found.push(((*next).to_owned(), about));
    }
    found
}

/// The configuration keys of the entity that the arguments name.
fn configurations(position: &Position) -> &'static [ConfigKey] {
    let has = |option: &str| position.last_value(option).is_some();
    match position.last_value("entity-type") {
        Some("topics") => topic_keys(),
        Some("groups") => group_keys(),
        Some("client-metrics") => client_metrics_keys(),
        None if has("group") => group_keys(),
        None if has("client-metrics") => client_metrics_keys(),
        None => topic_keys(),
        Some(_) => &[],
    }
}

fn of_keys(keys: &[ConfigKey], end: &str) -> Vec<(String, String)> {
    let words = keys.iter();
    let words = words.map(|key| (format!("{}{end}", key.name), sentence(key.doc)));
    words.collect()
}

/// Returns the first sentence of `text`.
fn sentence(text: &str) -> String {
    let end = text.find(". ").map_or(text.len(), |point| point + 1);
    text[..end].to_owned()
}

#[cfg(test)]
mod tests {
    use terminal::words;

    use super::*;

    fn at(line: &str) -> Candidates {
        let (words, typed) = words::split(line);
        Candidates::at(&words, &typed.unwrap_or_default())
    }

    fn words(line: &str) -> String {
        match at(line) {
            Candidates::Words(words) => {
                let words: Vec<_> = words.into_iter().map(|(word, _)| word).collect();
                words.join(" ")
            }
            other => format!("{other:?}"),
        }
    }

    #[test]
    fn commands_are_completed_word_by_word() {
        let check = |line, expected: &str| assert_eq!(words(line), expected, "{line}");
        check("klamm top", "topics");
        check("klamm serv", "server");
        check("klamm server ", "start stop restart status");
        check("klamm help log", "log log-dirs");
        check("klamm cluster st", "start stop status");
        check("klamm cluster cl", "cluster-id");
        check("klamm cluster start --no", "--nodes");
        check("klamm man server sta", "start status");
        check("klamm --", "--help --version");
        check("klamm brew ", "");
        check("", "");
        assert!(words("klamm ").starts_with("topics produce consume groups "));
    }

    #[test]
    fn options_are_completed_also_for_links() {
        let check = |line, expected: &str| assert_eq!(words(line), expected, "{line}");
        check("klamm topics --del", "--delete --delete-config");
        check("bin/kafka-topics.sh --if", "--if-exists --if-not-exists");
        check("kafka-cluster st", "");
        check("X=1 kafka-topics --describe --exc", "--exclude-internal");
        check("klamm storage f", "format feature-dependencies");
        check("klamm storage format --re", "--release-version");
        check("klamm storage format --cluster-id x --sta", "--standalone");
        check("klamm server start --o", "--override --output");
    }

    #[test]
    fn values_are_completed_by_their_kind() {
        let check = |line, expected: &str| assert_eq!(words(line), expected, "{line}");
        check("klamm topics --output ", "text json");
        check("klamm topics --output=j", "--output=json");
        check("klamm topics --command-config ", "Files");
        check("klamm storage format -c ", "Files");
        check("klamm server start ", "Files");
        check("klamm man --directory ", "Directories");
        check("klamm topics --create --config segment.b", "segment.bytes=");
        check(
            "klamm configs --entity-type topics --delete-config cleanup.policy,segment.m",
            "cleanup.policy,segment.ms",
        );
        // The first line names no cluster to query, and a number has no candidates.
        check("klamm topics --topic ", "");
        check("klamm topics --partitions ", "");
        check("klamm metadata-shell --s", "--snapshot");
    }
}
