//! Data that released builds have written (`tests/released`), opened by this one.

mod connect;
mod nodes;
mod schemas;
mod streams;
mod zookeeper;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::node::process::Node;
use crate::program::{OwnProcess, TestDirectory};

/// A temporary copy of one set of one release.
struct Unpacked {
    release: String,
    directory: TestDirectory,
    /// The output that the release itself has read from the set.
    recorded: String,
}

/// Copies of this set, from each release that has it. The folder's README lists those releases.
fn unpack_all(set: &str) -> Vec<Unpacked> {
    let entries = fs::read_dir(folder()).unwrap().map(|entry| entry.unwrap().path());
    let archives = entries.map(|release| release.join(format!("{set}.tar.gz")));
    let archives = archives.filter(|archive| archive.exists());
    let copies: Vec<Unpacked> = archives.map(|archive| Unpacked::new(&archive, set)).collect();
    assert!(!copies.is_empty(), "no release has {set}");
    copies
}

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released")
}

impl Unpacked {
    fn new(archive: &Path, set: &str) -> Self {
        let release = archive.parent().unwrap().file_name().unwrap().to_string_lossy().into_owned();
        let directory = TestDirectory::new(&format!("released-{release}-{set}"), "unused");
        fs::copy(folder().join("server.properties"), directory.path("server.properties")).unwrap();
        let mut command = Command::new("tar");
        command.args(["--extract", "--gzip", "--file"]).arg(archive);
        assert!(command.current_dir(directory.path("")).status().unwrap().success());
        let recorded = fs::read_to_string(archive.with_file_name(format!("{set}.txt"))).unwrap();
        Self { release, directory, recorded }
    }

    fn start_node(&self) -> Node {
        Node::start_as(self.directory.command("server start server.properties"))
    }

    fn spawn(&self, arguments: &str) -> OwnProcess {
        OwnProcess(self.directory.command(arguments).stdout(Stdio::null()).spawn().unwrap())
    }
}
