//! The snapshot and the log of a ZooKeeper server.

use std::fs::File;
use std::os::unix::fs::PermissionsExt;

use super::unpack_all;
use crate::program::Ran;
use crate::server_control::clusters::free_ports;

#[test]
fn znodes_keep_their_data_acls_and_sequence_numbers() {
    for copy in unpack_all("zookeeper") {
        let port = free_ports();
        let _server = copy.spawn(&format!("zookeeper start zoo.cfg --override clientPort={port}"));
        let mut shell = copy
            .directory
            .command(&format!("zookeeper shell --waitforconnection --server 127.0.0.1:{port}"));
        shell.env("TZ", "UTC").stdin(File::open(copy.directory.path("commands")).unwrap());
        let ran = Ran::from(shell.output().unwrap());
        assert_eq!(ran.code, Some(0), "{}: {ran:?}", copy.release);
        assert_eq!(responses(&ran.out), responses(&copy.recorded), "{}", copy.release);
    }
}

#[test]
fn other_users_cannot_read_an_export() {
    for copy in unpack_all("zookeeper") {
        let ran = copy.directory.klamm("zookeeper export backup zoo.cfg");
        assert_eq!(ran.code, Some(0), "{}: {ran:?}", copy.release);
        for name in ["backup", "backup/version-2", "backup/version-2/currentEpoch"] {
            let mode = copy.directory.path(name).metadata().unwrap().permissions().mode();
            assert_eq!(mode & 0o007, 0, "{name}");
        }
    }
}

/// The lines behind the first, which has the server's port.
fn responses(output: &str) -> Vec<&str> {
    output.lines().skip(1).collect()
}
