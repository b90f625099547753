//! The table of commands.

mod acls;
mod arguments;
mod ensemble;
mod formats;
mod quotas;
mod reads;
mod session;
mod writes;

use anyhow::Result;

use crate::client::Client;
use crate::console::{Console, Dialect};
use arguments::Arguments;

pub(crate) use arguments::split_words;

type Run = fn(&Arguments<'_>, &Client, &mut Console<'_>) -> Result<()>;

pub(crate) struct Command {
    /// The name and the syntax. Further lines explain the options.
    usage: &'static str,
    /// The names of the options. A colon follows those that take a value.
    options: &'static [&'static str],
    pub(crate) action: Action,
}

#[derive(Clone, Copy)]
pub(crate) enum Action {
    Shell(ShellAction),
    /// Needs a session that has not ended.
    Session(Run),
}

#[derive(Clone, Copy)]
pub(crate) enum ShellAction {
    Connect,
    History,
    PrintWatches,
    Quit,
    Redo,
}

/// Sorted by name.
static COMMANDS: [Command; 28] = [
    Command::new(
        "addWatch [-m mode] path # optional mode is one of [PERSISTENT, PERSISTENT_RECURSIVE] - \
         default is PERSISTENT_RECURSIVE",
        &["m:"],
        session::add_watch,
    ),
    Command::new("addauth scheme auth", &[], session::add_auth),
    Command::new("close ", &[], session::close),
    Command::new("config [-c] [-w] [-s]", &["c", "w", "s"], ensemble::config),
    Command::of_shell("connect host:port", ShellAction::Connect),
    Command::new(
        "create [-s] [-e] [-c] [-t ttl] path [data] [acl]",
        &["s", "e", "c", "t:"],
        writes::create,
    ),
    Command::new("delete [-v version] path", &["v:"], writes::delete),
    Command::new("deleteall path [-b batch size]", &["b:"], writes::delete_all),
    Command::new("delquota [-n|-b|-N|-B] path", &["n", "b", "N", "B"], quotas::delete),
    Command::new(
        "get [-s] [-w] [-b] [-x] path\n \
         -b   Output data in base64 format\n \
         -s   Print znode stats additionally\n \
         -w   Watch for changes on the znode\n \
         -x   Output data in hexdump format\n",
        &["s", "w", "b", "x"],
        reads::get,
    ),
    Command::new("getAcl [-s] path", &["s"], acls::get),
    Command::new("getAllChildrenNumber path", &[], reads::count_descendants),
    Command::new("getEphemerals path", &[], session::list_ephemerals),
    Command::of_shell("history ", ShellAction::History),
    Command::new("listquota path", &[], quotas::list),
    Command::new("ls [-s] [-w] [-R] path", &["s", "w", "R", "?"], reads::list),
    Command::of_shell("printwatches on|off", ShellAction::PrintWatches),
    Command::of_shell("quit ", ShellAction::Quit),
    Command::new(
        "reconfig [-s] [-v version] [[-file path] | [-members \
         serverID=host:port1:port2;port3[,...]*]] | [-add serverId=host:port1:port2;port3[,...]]* \
         [-remove serverId[,...]*]",
        &["s", "v:", "file:", "members:", "add:", "remove:"],
        ensemble::reconfigure,
    ),
    Command::of_shell("redo cmdno", ShellAction::Redo),
    Command::new(
        "removewatches path [-c|-d|-a] [-l]",
        &["c", "d", "p", "r", "a", "l"],
        session::remove_watches,
    ),
    Command::new(
        "set path data [-s] [-v version] [-b]\n \
         -b         Supply data in base64 format\n \
         -s         Print znode stats additionally\n \
         -v <arg>   Set with an expected version\n",
        &["s", "v:", "b"],
        writes::set,
    ),
    Command::new("setAcl [-s] [-v version] [-R] path acl", &["s", "v:", "R"], acls::set),
    Command::new("setquota -n|-b|-N|-B val path", &["n:", "b:", "N:", "B:"], quotas::set),
    Command::new("stat [-w] path", &["w"], reads::stat),
    Command::new("sync path", &[], reads::sync),
    Command::new("version ", &[], ensemble::version),
    Command::new("whoami ", &[], session::list_identities),
];

pub(crate) fn find(name: &str) -> Option<&'static Command> {
    COMMANDS.iter().find(|command| command.name() == name)
}

pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    COMMANDS.iter().map(Command::name)
}

/// The syntax of the program and of all commands.
pub(crate) fn overview(dialect: Dialect) -> String {
    let option = match dialect {
        Dialect::Apache => "-client-configuration properties-file",
        Dialect::Kafka => "[-zk-tls-config-file <file>]",
    };
    let lines = Vec::from_iter(COMMANDS.iter().map(|command| match (dialect, command.name()) {
        (Dialect::Kafka, "get") => "get [-s] [-w] path",
        (Dialect::Kafka, "set") => "set [-s] [-v version] path data",
        _ => command.usage.lines().next().unwrap_or_default(),
    }));
    format!("ZooKeeper -server host:port {option} cmd args\n\t{}", lines.join("\n\t"))
}

impl Command {
    const fn new(usage: &'static str, options: &'static [&'static str], run: Run) -> Self {
        Self { usage, options, action: Action::Session(run) }
    }

    const fn of_shell(usage: &'static str, action: ShellAction) -> Self {
        Self { usage, options: &[], action: Action::Shell(action) }
    }

    /// Parses the words after the name.
    pub(crate) fn parse<'a>(&self, words: &'a [String]) -> Result<Arguments<'a>> {
        Arguments::parse(self.usage, self.options, words)
    }

    fn name(&self) -> &'static str {
        self.usage.split(' ').next().unwrap_or_default()
    }
}
