//! A node under a service manager: `--format-once`, and notifications for systemd.

use std::fs;
use std::os::unix::net::UnixDatagram;
use std::process::Command;

use super::process::{Node, TIMEOUT, command};
use crate::program::TestDirectory;

const CLUSTER_ID: &str = "iykqZaBdSNekMPfftoQUpg";
const OWN_ADDRESS: &str =
    "advertised.listeners=PLAINTEXT://127.0.0.1:19092,CONTROLLER://127.0.0.1:19093";

fn service(directory: &TestDirectory, overrides: &[&str]) -> Command {
    let mut command = command(directory, &[&[OWN_ADDRESS], overrides].concat());
    command.args(["server.properties", "--format-once", "marker"]);
    command
}

fn log_of_failure(mut command: Command) -> String {
    let output = command.output().unwrap();
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn only_the_first_start_formats() {
    let directory = TestDirectory::new("format-once", "data");
    Node::start_as(service(&directory, &[])).stop();
    let meta = directory.read("data/meta.properties");

    fs::rename(directory.path("data"), directory.path("unmounted")).unwrap();
    let log = log_of_failure(service(&directory, &[]));
    assert!(log.contains("check that its disks are mounted"), "{log}");
    assert!(!directory.path("data/meta.properties").exists());

    // A reinstalled service has data, but no marker.
    fs::remove_file(directory.path("marker")).unwrap();
    Node::start_as(service(&directory, &["log.dirs=unmounted"])).stop();
    assert_eq!(directory.read("unmounted/meta.properties"), meta);
    assert!(directory.path("marker").exists());
}

#[test]
fn a_cluster_member_does_not_generate_a_cluster_id() {
    let directory = TestDirectory::new("format-once-member", "data");
    for quorum in [
        "controller.quorum.bootstrap.servers=127.0.0.1:19093,127.0.0.1:19094",
        "controller.quorum.voters=1@127.0.0.1:19093,2@127.0.0.1:19094",
    ] {
        let log = log_of_failure(service(&directory, &[quorum]));
        assert!(log.contains("needs CLUSTER_ID"), "{log}");
        assert!(!directory.path("marker").exists());
    }
}

#[test]
fn data_of_another_cluster_prevents_the_start() {
    let directory = TestDirectory::new("format-once-other-cluster", "data");
    Node::start_as(service(&directory, &[])).stop();
    for name in ["CLUSTER_ID", "KAFKA_CLUSTER_ID"] {
        let output = service(&directory, &[]).env(name, CLUSTER_ID).output().unwrap();
        assert_eq!(output.status.code(), Some(1), "{output:?}");
        assert!(
            String::from_utf8_lossy(&output.stderr).contains("belongs to cluster"),
            "{output:?}"
        );
    }
}

#[test]
fn systemd_is_notified_of_readiness_and_shutdown() {
    let directory = TestDirectory::new("notify", "data");
    // The path of a socket is limited to about 100 bytes.
    let sockets = tempfile::tempdir().unwrap();
    let path = sockets.path().join("notify");
    let socket = UnixDatagram::bind(&path).unwrap();
    socket.set_read_timeout(Some(TIMEOUT)).unwrap();
    let mut command = service(&directory, &[]);
    command.env("NOTIFY_SOCKET", &path).env("CLUSTER_ID", CLUSTER_ID);
    Node::start_as(command).stop();

    let ready = format!("READY=1\nSTATUS=node 1 of cluster {CLUSTER_ID} is ready");
    for expected in ["STATUS=waiting", &ready, "STOPPING=1"] {
        let mut buffer = [0; 1024];
        let size = socket.recv(&mut buffer).unwrap();
        let message = String::from_utf8_lossy(&buffer[..size]);
        assert!(message.starts_with(expected), "{message}");
    }
}
