//! Version, help, and what is no command.

use std::process::Command;

use crate::program::{Ran, TestDirectory};

#[test]
fn a_link_with_the_name_of_a_tool_that_klamm_has_not_says_so() {
    let directory = TestDirectory::new("top-level-unknown-tool", "unused");
    let refusal = directory.linked("kafka-foo.sh", "--version").failed();
    let expected = "kafka-foo: there is no such tool in Klamm; `klamm help all` lists the tools\n";
    assert_eq!(refusal, expected);
}

#[test]
fn what_cannot_be_written_is_said_to_be_the_output() {
    let full = std::fs::File::options().write(true).open("/dev/full");
    let mut command = Command::new(env!("CARGO_BIN_EXE_klamm"));
    let command = command.arg("--help").stdout(full.unwrap());
    let ran: Ran = command.output().unwrap().into();
    let complaint = "write output: No space left on device (os error 28)\n";
    assert_eq!(ran.failed(), complaint);
}

#[test]
fn the_version_is_that_of_the_package() {
    let directory = TestDirectory::new("version", "d");
    let version = format!("klamm {}\n", env!("CARGO_PKG_VERSION"));
    assert_eq!(directory.klamm("--version").succeeded(), version);
}

#[test]
fn the_changelog_has_a_section_for_the_version() {
    let heading = concat!("## ", env!("CARGO_PKG_VERSION"));
    assert!(include_str!("../../../../CHANGELOG.md").lines().any(|line| line == heading));
}

#[test]
fn help_lists_the_commands_and_explains_each() {
    let directory = TestDirectory::new("help", "d");
    let help = directory.klamm("help").succeeded();
    assert!(help.contains(".\n\neveryday commands:\n  topics list "), "{help}");
    let all = directory.klamm("help all").succeeded();
    assert!(all.contains("\n\nstorage commands:\n  storage "), "{all}");
    assert_eq!(directory.klamm("--help").succeeded(), help);
    let of_storage = directory.klamm("help storage").succeeded();
    let usage = "usage: klamm storage [-h] COMMAND ...\n";
    assert!(of_storage.starts_with(usage), "{of_storage}");
    assert_eq!(directory.klamm("storage --help").succeeded(), of_storage);
}

/// The names in the lists of commands of a help text.
pub(crate) fn listed_commands(help: &str) -> Vec<&str> {
    let lists = help.split("commands:\n").skip(1).filter_map(|rest| rest.split("\n\n").next());
    let lines = lists.flat_map(str::lines).filter_map(|line| line.strip_prefix("  "));
    lines.filter_map(|line| line.split("  ").next()).filter(|name| !name.is_empty()).collect()
}

#[test]
fn all_help_fits_80_columns() {
    let directory = TestDirectory::new("help-width", "d");
    let help_of = |command: &str| {
        let help = directory.klamm(&format!("help {command}")).succeeded();
        let wide: Vec<_> = help.lines().filter(|line| line.chars().count() > 80).collect();
        assert!(wide.is_empty() && help.starts_with("usage: "), "{command}: {wide:?}");
        help
    };
    help_of("");
    let top = help_of("all");
    let commands = listed_commands(&top);
    assert!(commands.contains(&"server start") && commands.contains(&"man"), "{top}");
    for command in commands {
        for subcommand in listed_commands(&help_of(command)) {
            if !subcommand.contains(' ') {
                help_of(&format!("{command} {subcommand}"));
            }
        }
    }
}

#[test]
fn the_help_of_cluster_lists_all_its_subcommands() {
    let directory = TestDirectory::new("help-cluster", "d");
    let help = directory.klamm("help cluster").succeeded();
    let listed = listed_commands(&help);
    for name in ["unregister", "cluster start", "cluster kill", "cluster health"] {
        assert!(listed.contains(&name), "{help}");
    }
    assert_eq!(directory.klamm("cluster --help").out, help);
    assert!(!directory.linked("kafka-cluster.sh", "--help").out.contains("cluster start"));
}

#[test]
fn a_group_of_commands_has_help() {
    let directory = TestDirectory::new("help-group", "d");
    for group in ["zookeeper", "server", "connect"] {
        let run = |line: &str| directory.klamm(&line.replace("GROUP", group));
        let help = run("GROUP --help").succeeded();
        assert!(listed_commands(&help).contains(&&*format!("{group} stop")), "{help}");
        assert_eq!(run("GROUP -h").succeeded(), help);
        // A family of the same name can have further commands.
        let family = run("help GROUP").succeeded();
        assert!(listed_commands(&help).iter().all(|it| listed_commands(&family).contains(it)));
        assert_eq!(run("GROUP help").succeeded(), family);
        assert_eq!(run("GROUP").failed(), help);
        assert_eq!(run("GROUP help stop").succeeded(), run("GROUP stop --help").succeeded());
    }
}

#[test]
fn what_is_no_command_ends_with_one() {
    let directory = TestDirectory::new("no-command", "d");
    assert!(directory.klamm("").failed().starts_with("usage: klamm COMMAND "));
    let expected = "klamm: there is no command `brew`; `klamm help all` lists them\n";
    assert_eq!(directory.klamm("brew").failed(), expected);
}

/// The worker has no `bootstrap.servers`, so it would not run in any case.
#[test]
fn a_worker_refuses_confluents_login_in_its_file_and_as_an_override() {
    let directory = TestDirectory::new("top-level-worker-login", "unused");
    let key = "rest.servlet.initializor.classes";
    directory.write("login.properties", &format!("{key}=a.B"));
    directory.write("empty.properties", "");
    for arguments in
        ["login.properties".to_owned(), format!("empty.properties --override {key}=a.B")]
    {
        let ran = directory.klamm(&format!("connect-distributed {arguments}"));
        assert!(ran.errors.contains(&format!("{key} is not supported")), "{ran:?}");
    }
}
