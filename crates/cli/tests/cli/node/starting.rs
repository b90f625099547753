//! Nodes that cannot start: they end with 1 and say why, and harm nothing.

use std::fs::File;
use std::io::{BufRead, BufReader, pipe};
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::process::Stdio;

use protocol::ErrorCode;
use rustix::process::{Pid, Signal, kill_process};

use super::batches::batch;
use super::client::{ALL, Client};
use super::process::{Node, command, expect_refusal, listener, port_taken};
use crate::program::TestDirectory;

#[test]
fn the_configuration_to_start_from_starts_a_node_without_a_warning() {
    let directory = TestDirectory::new("sample-configuration", "unused");
    let sample = include_str!("../../../../../config/server.properties");
    directory.write("server.properties", sample);
    let format = "storage format --standalone -t iykqZaBdSNekMPfftoQUpg -c server.properties";
    directory.klamm(format).succeeded();
    let mut command = command(&directory, &[]);
    command.arg("server.properties");
    let node = Node::start_as(command);
    let warned = node.printed.iter().any(|line| line.contains(" WARN "));
    assert!(!warned, "{:?}", node.printed);
    let is_unoptimized = node.printed.iter().any(|line| line.contains("build is unoptimized"));
    assert_eq!(is_unoptimized, cfg!(debug_assertions));
}

#[test]
fn new_and_existing_metadata_files_are_closed_to_other_users() {
    let directory = TestDirectory::new("private-metadata", "unused");
    let log = "__cluster_metadata-0";
    let names = ["bootstrap.checkpoint", log, &format!("{log}/00000000000000000000.log")];
    let paths = names.map(|name| directory.path("klamm-data").join(name));
    let modes = || paths.each_ref().map(|it| it.metadata().unwrap().permissions().mode() & 0o777);
    Node::start(&directory, &[]).stop();
    assert_eq!(modes().map(|mode| mode & 0o007), [0; 3]);
    for path in &paths {
        std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o775)).unwrap();
    }
    let _node = Node::start(&directory, &[]);
    assert_eq!(modes(), [0o770; 3]);
}

#[test]
fn a_port_in_use_is_named() {
    let directory = TestDirectory::new("port-in-use", "unused");
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = taken.local_addr().unwrap();
    let listeners = format!("listeners=PLAINTEXT://{address},CONTROLLER://127.0.0.1:0");
    expect_refusal(&directory, &[&listeners], &port_taken(address));
    drop(taken);
    assert_eq!(Node::start(&directory, &[&listeners]).address, address);
}

#[test]
fn a_directory_that_cannot_be_used_is_named() {
    let directory = TestDirectory::new("unusable-directory", "unused");
    directory.write("file", "no directory");
    let complaint = "list file: Not a directory (os error 20)";
    expect_refusal(&directory, &["log.dirs=file"], complaint);
    // Nobody, not even root, creates anything there.
    let complaint = "create /proc/klamm: No such file or directory (os error 2)";
    expect_refusal(&directory, &["log.dirs=/proc/klamm"], complaint);
}

#[test]
fn a_start_with_a_file_creates_no_directory_named_like_shell_syntax() {
    let directory = TestDirectory::new("tilde", "unused");
    let sample = include_str!("../../../../../config/server.properties");
    directory.write("server.properties", &sample.replace("=klamm-data", "=~/data"));
    let refused = directory.klamm("server start server.properties");
    assert!(refused.errors.contains("is taken literally"), "{refused:?}");
    assert!(!directory.path("~").exists());
}

#[test]
fn a_controller_with_a_new_metadata_disk_is_told_to_copy_the_metadata() {
    let directory = TestDirectory::new("new-metadata-disk", "unused");
    let node = Node::start(&directory, &[]);
    assert_eq!(Client::connect(node.address).create_topic("topic", 1, &[]).0, ErrorCode::NONE);
    let produced = Client::connect(node.address).produce("topic", ALL, &batch(&[b"value"]));
    assert_eq!(produced.0, ErrorCode::NONE);
    drop(node);
    std::fs::remove_dir_all(directory.path("klamm-data/__cluster_metadata-0")).unwrap();
    let sample = include_str!("../../../../../config/server.properties");
    directory.write("server.properties", &format!("{sample}metadata.log.dir=new-disk\n"));
    let refused = directory.klamm("server start server.properties");
    assert!(refused.errors.contains("if its disk was replaced, copy"), "{refused:?}");
}

#[test]
fn a_second_process_keeps_off_a_directory_in_use() {
    let directory = TestDirectory::new("two-processes", "unused");
    let node = Node::start(&directory, &[]);
    let complaint = format!(
        "format log directory klamm-data: another process uses it: lock klamm-data/.lock: locked \
         by another process; in use by node 1 (process {}); stop it with `klamm server stop --data \
         {}`; `klamm server start --port 9192 --data DIRECTORY` starts a second node",
        node.pid(),
        directory.path("klamm-data").canonicalize().unwrap().display()
    );
    expect_refusal(&directory, &[], &complaint);
    let client = Client::connect(node.address);
    assert_eq!(client.create_topic("topic", 1, &[]).0, ErrorCode::NONE);
    let produced = client.produce("topic", ALL, &batch(&[b"value"]));
    assert_eq!(produced, (ErrorCode::NONE, 0));
}

#[test]
fn values_that_make_no_sense_are_named() {
    let directory = TestDirectory::new("bad-values", "unused");
    let check = |setting: &str, complaint: &str| {
        let complaint = format!("read configuration: {complaint}");
        expect_refusal(&directory, &[setting], &complaint);
        assert!(!directory.path("klamm-data").exists(), "{setting}");
    };
    check(
        "log.segment.bytes=x",
        "Invalid value x for configuration log.segment.bytes: Not a number of type INT",
    );
    check(
        "num.partitions=0",
        "Invalid value 0 for configuration num.partitions: Value must be at least 1",
    );
    check("node.id=-3", "Invalid value -3 for configuration node.id: Value must be at least 0");
    check(
        "log.dirs=",
        "Configuration 'log.dirs' must not be empty. Valid values include: any non-empty value",
    );
}

#[test]
fn an_unknown_key_is_warned_of_and_an_unsupported_security_key_refuses_the_start() {
    let directory = TestDirectory::new("unknown-keys", "unused");
    let node = Node::start(&directory, &["num.partition=3"]);
    let warning = node.printed.iter().find(|line| line.contains(" WARN "));
    let warning = warning.unwrap();
    assert!(warning.contains("num.partitions"), "{warning}");
    drop(node);
    let authorizer = "authorizer.class.name=com.example.Authorizer";
    let complaint = "read configuration: start with authorizer.class.name=com.example.Authorizer: \
                     not implemented, and serving without it would be less strict than configured";
    expect_refusal(&directory, &[authorizer], complaint);
}

#[test]
fn a_minimum_of_in_sync_replicas_that_the_cluster_overrides_is_warned_of() {
    let directory = TestDirectory::new("unused-minimum", "unused");
    let warnings = |setting: &str| -> Vec<String> {
        let node = Node::start(&directory, &[setting]);
        let lines = node.printed.iter().filter(|line| line.contains(" WARN "));
        lines.cloned().collect()
    };
    // The cluster keeps what its first start says.
    assert_eq!(warnings("min.insync.replicas=2"), [""; 0]);
    assert_eq!(warnings("min.insync.replicas=2"), [""; 0]);
    let warned = warnings("min.insync.replicas=1");
    assert_eq!(warned.len(), 1, "{warned:?}");
    let text = "min.insync.replicas=1 has no effect: the cluster has 2 for all nodes, which `klamm \
                configs --bootstrap-server HOST:PORT --alter --entity-type brokers \
                --entity-default --add-config min.insync.replicas=1` changes";
    assert!(warned[0].contains(text), "{warned:?}");
}

#[test]
fn a_node_starts_even_if_its_output_cannot_be_written() {
    let check = |name: &str, out: Stdio| {
        let directory = TestDirectory::new(name, "unused");
        let mut command = command(&directory, &[]);
        // Started in the background, it says on standard error too that it is ready.
        command.env("KLAMM_STARTER", std::process::id().to_string());
        let mut child = command.stdout(out).stderr(Stdio::piped()).spawn().unwrap();
        let mut ready = String::new();
        let mut errors = BufReader::new(child.stderr.take().unwrap());
        errors.read_line(&mut ready).unwrap();
        assert!(ready.starts_with("\0node 1 of cluster "), "{ready}");
        Client::connect(listener(&ready, "PLAINTEXT"));
        kill_process(Pid::from_child(&child), Signal::TERM).unwrap();
        assert_eq!(child.wait().unwrap().code(), Some(143));
    };
    let (reader, writer) = pipe().unwrap();
    drop(reader);
    check("closed-output", writer.into());
    let full = File::options().write(true).open("/dev/full").unwrap();
    check("full-output", full.into());
}

#[test]
fn a_controller_serves_metrics_while_it_waits_for_the_quorum() {
    let directory = TestDirectory::new("metrics-without-quorum", "unused");
    let silent = [(); 3].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
    let [one, two, three] = silent.each_ref().map(|voter| voter.local_addr().unwrap());
    let voters = format!("controller.quorum.voters=1@{one},2@{two},3@{three}");
    let settings = ["node.id=1", &voters, "klamm.metrics.listener=127.0.0.1:0"];
    let mut child = command(&directory, &settings).stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines().map_while(Result::ok);
    let first = lines.find(|line| line.contains("serving metrics") || line.contains("wait"));
    child.kill().unwrap();
    child.wait().unwrap();
    assert!(first.as_ref().is_some_and(|line| line.contains("serving metrics")), "{first:?}");
}
