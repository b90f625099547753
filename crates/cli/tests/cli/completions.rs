//! Completions of shells, and the manual.

use std::fs;
use std::path::Path;
use std::process::{Command, Output};

use crate::program::{Ran, TestDirectory, remove_variables};
use crate::top_level::listed_commands;

/// Candidates of bash for a line after the script is loaded, one on each line.
fn completed(line: &str) -> String {
    let script = "
        source <(klamm completions bash)
        COMP_LINE=$1 COMP_POINT=${#1}
        words=($1)
        _klamm \"${words[0]}\" \"$2\"
        printf '%s\\n' \"${COMPREPLY[@]}\"";
    let (before, typed) = line.rsplit_once([' ', '=']).unwrap_or_default();
    assert!(!before.is_empty());
    let program = Path::new(env!("CARGO_BIN_EXE_klamm"));
    let mut folders = vec![program.parent().unwrap().to_owned()];
    folders.extend(std::env::split_paths(&std::env::var_os("PATH").unwrap()));
    let mut command = Command::new("bash");
    remove_variables(&mut command);
    command.env("PATH", std::env::join_paths(folders).unwrap());
    command.args(["-c", script, "bash", line, typed]);
    let output: Output = command.output().unwrap();
    Ran::from(output).succeeded()
}

#[test]
fn bash_completes_commands_options_and_values() {
    assert_eq!(completed("klamm top"), "topics\n");
    assert_eq!(completed("kafka-topics.sh --if"), "--if-exists\n--if-not-exists\n");
    // Bash replaces only what stands behind the equals sign.
    assert_eq!(completed("klamm topics --output=j"), "json\n");
}

#[test]
fn the_manual_has_a_page_for_each_command() {
    let directory = TestDirectory::new("manual", "d");
    assert_eq!(directory.klamm("man --directory pages").succeeded(), "");
    let page = directory.read("pages/klamm-server-start.1");
    assert_eq!(directory.klamm("man server start").succeeded(), page);
    assert_eq!(directory.klamm("man").succeeded(), directory.read("pages/klamm.1"));
    let pages = fs::read_dir(directory.path("pages")).unwrap().count();
    let help = directory.klamm("help all").succeeded();
    assert_eq!(pages, listed_commands(&help).len() + 1);
    let refusal = directory.klamm("man brew").failed();
    assert!(refusal.ends_with("error: there is no command `brew`\n"), "{refusal}");
}
