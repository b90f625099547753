//! `--profile`, and the address in `--command-config`, for the commands that know neither.
//!
//! This module adds the options that those commands do know. It is never used under the name of one
//! of Kafka's tools, whose options stay as they are.
//!
//! Invariant: these commands use a profile only if `--profile` names it.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use client::Cluster;
use inspection::SILENCE;
use process::runtime;
use target::cluster::{self, stand_in};
use target::profiles::{PROFILE, Profile, SERVERS, Service, Store, chosen, is_connection_key};
use terminal::arguments::{Grammar, OptionSpec};
use terminal::call::Call;

const ADDRESS: &str = OptionSpec::BOOTSTRAP_SERVER.long;
const CLIENT_FILE: &str = OptionSpec::COMMAND_CONFIG.long;

/// The kind of server that a command connects to.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Connects {
    /// A short command, which reads `--profile` itself.
    ByItself,
    ToBrokers,
    /// A schema registry or a Connect worker.
    ToService,
    Never,
}

impl Connects {
    pub(super) fn of(grammar: Grammar) -> Self {
        let of_subcommands = grammar.subcommands.iter().flat_map(|subcommand| subcommand.options);
        let options =
            Vec::from_iter(grammar.options.iter().chain(of_subcommands).map(|it| it.long));
        match [PROFILE.long, ADDRESS, "ca-file"].map(|name| options.contains(&name)) {
            [true, ..] => Self::ByItself,
            [_, true, _] if options.contains(&CLIENT_FILE) => Self::ToBrokers,
            [_, false, true] => Self::ToService,
            _ => Self::Never,
        }
    }
}

/// Replaces `--profile` in the arguments, or adds the address that they leave to a file.
///
/// # Errors
/// When the profile is unknown or is for another cluster, or the arguments contradict it.
pub(super) fn apply(grammar: Grammar, call: &mut Call) -> Result<()> {
    let (connects, arguments) = (Connects::of(grammar), &mut call.arguments);
    if connects == Connects::ByItself || arguments.iter().any(|argument| argument == "--help") {
        return Ok(());
    }
    let Some(name) = take(arguments, PROFILE.long)? else {
        if connects == Connects::ToBrokers {
            add_address_of_file(grammar, arguments);
        }
        return Ok(());
    };
    ensure!(
        connects != Connects::Never,
        "{} does not connect to a cluster, so it takes no --profile",
        call.program
    );
    let mut profile = Store::read()?.get(&name)?;
    if connects == Connects::ToBrokers {
        take(arguments, ADDRESS)?
            .map(|it| profile.check_servers(&it, "--bootstrap-server"))
            .transpose()?;
        for option in [CLIENT_FILE, "consumer.config", "producer.config"] {
            if let Some(path) = take(arguments, option)? {
                profile.add_file(&path, cluster::file(&path)?)?;
            }
        }
        profile.add_file("the command line", connection_properties(&profile, arguments))?;
        ensure!(
            !arguments.iter().any(|argument| names_address(grammar, argument)),
            "the profile {name} has the addresses; pass no others"
        );
        add(grammar, arguments, &[(ADDRESS, profile.servers()), (CLIENT_FILE, stand_in::FILE)]);
    }
    profile.resolve()?;
    if connects == Connects::ToBrokers {
        check_cluster(&profile)?;
    }
    chosen::set(profile);
    Ok(())
}

/// The properties in the arguments that would replace an address or a credential of the profile.
fn connection_properties(profile: &Profile, arguments: &[String]) -> BTreeMap<String, String> {
    let has_registry = profile.endpoint(Service::Registry).is_some();
    let (mut properties, mut is_property) = (BTreeMap::new(), false);
    for mut argument in arguments.iter().map(String::as_str) {
        if argument.starts_with("--") {
            let (option, value) = argument.split_once('=').unwrap_or((argument, ""));
            is_property = ["property", "-props", "override"].iter().any(|it| option.ends_with(it));
            argument = value;
        }
        if let Some((key, value)) = argument.split_once('=').filter(|_| is_property)
            && is_connection_key(key)
            && (has_registry || Service::of_key(key).is_none())
        {
            properties.insert(key.to_owned(), value.to_owned());
        }
    }
    properties
}

/// The command itself reports a file that cannot be read. A pipe can be read only once, by the
/// command.
fn add_address_of_file(grammar: Grammar, arguments: &mut Vec<String>) {
    if !arguments.iter().any(|argument| names_address(grammar, argument))
        && let Ok(Some(path)) = take(&mut arguments.clone(), CLIENT_FILE)
        && Path::new(&path).is_file()
        && let Ok(properties) = cluster::properties(Some(&path), std::iter::empty())
        && let Some(servers) = properties.get(SERVERS)
    {
        add(grammar, arguments, &[(ADDRESS, servers)]);
    }
}

/// A cluster that does not respond is left to the command, which waits and explains as always.
fn check_cluster(profile: &Profile) -> Result<()> {
    runtime::run(async {
        let properties = profile.client_properties();
        let connecting = Cluster::connect_to(profile.servers(), &properties);
        match tokio::time::timeout(2 * SILENCE, connecting).await {
            Ok(Ok(cluster)) => profile.check_cluster(&cluster),
            _ => Ok(()),
        }
    })
}

/// Removes an option with its value from the arguments.
fn take(arguments: &mut Vec<String>, option: &str) -> Result<Option<String>> {
    let flag = format!("--{option}");
    let is_option = |argument: &String| argument.split('=').next() == Some(&flag);
    let options = arguments.iter().take_while(|argument| *argument != "--");
    let [at] = Vec::from_iter(options.enumerate().filter(|it| is_option(it.1)).map(|it| it.0))[..]
    else {
        if arguments.iter().filter(|argument| is_option(argument)).count() > 1 {
            bail!("{flag} is given twice");
        }
        return Ok(None);
    };
    let joined = arguments.remove(at).split_once('=').map(|(_, value)| value.to_owned());
    let value = joined.or_else(|| (at < arguments.len()).then(|| arguments.remove(at)));
    value.map(Some).with_context(|| format!("{flag} needs a value"))
}

/// Options of the tool itself come before its subcommand, and those of a subcommand after it.
fn add(grammar: Grammar, arguments: &mut Vec<String>, options: &[(&str, &str)]) {
    let is_of_tool = grammar.options.iter().any(|option| option.long == ADDRESS);
    let at = if is_of_tool { 0 } else { arguments.len() };
    let words = options.iter().flat_map(|(name, value)| [format!("--{name}"), (*value).to_owned()]);
    arguments.splice(at..at, words);
}

/// Whether an argument can name brokers or controllers, also as a property or an abbreviation.
fn names_address(grammar: Grammar, argument: &str) -> bool {
    let name = argument.split('=').next().unwrap_or_default();
    let option = name.strip_prefix('-').map(|name| name.trim_start_matches('-'));
    let is_other_option = |name: &str| {
        grammar.options.iter().any(|it| it.long == name && !name.starts_with("bootstrap"))
    };
    let is_short = argument.starts_with("-b") && !option.is_some_and(is_other_option);
    let is_long = option.is_some_and(|it| {
        it.starts_with("bootstrap") || (!it.is_empty() && ADDRESS.starts_with(it))
    });
    is_short
        || is_long
        || argument.contains("bootstrap.servers=")
        || argument.contains("bootstrap.controllers=")
}
