//! Tests the output of the shell's commands.

use protocol::generated::metadata::{ConfigRecord, MetadataRecord};
use terminal::output::json_of;

use super::*;

fn shell() -> Shell {
    let mut metadata = MetadataReader::default();
    for (topic, key) in [("a", "retention.ms"), ("b", "retention.ms"), ("b", "x")] {
        let record = MetadataRecord::Config(ConfigRecord {
            resource_type: 2,
            resource_name: topic.to_owned(),
            name: key.to_owned(),
            value: Some("5".to_owned()),
        });
        let provenance = metadata::image::Provenance { offset: 7, epoch: 1, appended_wall_ms: 0 };
        metadata.replay(&record, provenance).unwrap();
    }
    Shell::for_lines(metadata, None)
}

/// Checks the output of lines, run one after the other.
fn check(lines: &[&str], expected: &str) {
    let (mut shell, mut out) = (shell(), Vec::new());
    for line in lines {
        shell.run_line(line, &mut out).unwrap();
    }
    assert_eq!(String::from_utf8(out).unwrap(), expected, "{lines:?}");
}

#[test]
fn navigation_works_as_in_a_file_system() {
    let configs = "cd image/configs";
    check(&[configs, "pwd", "ls"], "/image/configs\nTOPIC:a\nTOPIC:b\n");
    check(&[configs, "ls TOPIC:b"], "retention.ms\nx\n");
    check(&[configs, "cat TOPIC:b/x *"], "5\ncat: *: Is a directory\ncat: *: Is a directory\n");
    check(&[configs, "find TOPIC:a"], "TOPIC:a\nTOPIC:a/retention.ms\n");
    check(&[configs, "tree TOPIC:a"], "retention.ms:\n  5\n");
    check(&[configs, "cd", "pwd"], "/\n");
    check(&["cat /image/provenance"], "offset 7, epoch 1, time 1970-01-01T00:00:00Z[UTC]\n");
}

#[test]
fn in_json_there_are_paths_and_what_files_hold() {
    let check = |line: &str, expected: &[&str]| {
        let (printed, ran) = json_of(|out| shell().run_line(line, out));
        ran.unwrap();
        assert_eq!(printed.lines().collect::<Vec<_>>(), expected, "{line}");
    };
    let directory = |path: &str| format!(r#"{{"path":"{path}","isDirectory":true}}"#);
    let a = directory("/image/configs/TOPIC:a");
    let key = r#"{"path":"/image/configs/TOPIC:a/retention.ms","isDirectory":false}"#;
    let value = r#"{"path":"/image/configs/TOPIC:a/retention.ms","value":"5"}"#;
    check("ls image/configs", &[&a, &directory("/image/configs/TOPIC:b")]);
    check("ls image/configs/TOPIC:a", &[key]);
    check("find image/configs/TOPIC:a", &[&a, key]);
    check("tree image/configs/TOPIC:a", &[value]);
    check("cat image/configs/TOPIC:a/*", &[value]);
    check("pwd", &[r#"{"path":"/"}"#]);
    let message = r#"{"message":"cat: /nowhere: No such file or directory."}"#;
    check("cat /nowhere", &[message]);
}

#[test]
fn several_directories_are_listed_under_their_names() {
    let expected = "TOPIC:a:\nretention.ms\n\nTOPIC:b:\nretention.ms\nx\n";
    check(&["ls image/configs/*"], expected);
    check(&["ls local/version image/topics"], "version\n\ntopics:\nbyId\nbyName\n");
}

#[test]
fn mistakes_are_reported_and_the_shell_continues() {
    check(&["cat /nope"], "cat: /nope: No such file or directory.\n");
    check(&["cd local/version", "pwd"], "cd: local/version: not a directory.\n/\n");
    check(&["cat"], "too few arguments\n");
    check(&["pwd 1"], "unrecognized arguments: '1'\n");
    check(&["l"], "invalid choice: 'l': did you mean 'ls'?\n");
    check(&["c"], "ambiguous command: c could match cat, cd\n");
    check(&["", "   "], "");
}

#[test]
fn the_history_has_the_lines_so_far() {
    check(&["cd image", "history 1"], "    1  history 1\n");
    check(&["cd  image", "", "history"], "    0  cd  image\n    1  history\n");
}

#[test]
fn a_single_command_has_no_use_for_those_of_shells() {
    let mut shell = Shell::for_one_command(MetadataReader::default());
    let mut out = Vec::new();
    shell.run(&["pwd".to_owned()], &mut out).unwrap();
    let expected = "invalid choice: 'pwd' (choose from 'cat', 'find', 'ls', 'tree')\n";
    assert_eq!(String::from_utf8(out).unwrap(), expected);
}
