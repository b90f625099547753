//! The program in a directory of its own.

use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output};
use std::sync::mpsc::{Receiver, channel};

use serde_json::Value;
use tempfile::TempDir;

/// A directory with a configuration, removed at the end.
pub(crate) struct TestDirectory {
    folder: TempDir,
}

/// Output and end of the program.
#[derive(Debug)]
pub(crate) struct Ran {
    pub(crate) code: Option<i32>,
    pub(crate) out: String,
    pub(crate) errors: String,
}

/// The common part of configurations here; the log directories come behind it.
pub(crate) const CONFIG: &str = "process.roles=broker,controller\nnode.id=1\n\
    listeners=PLAINTEXT://127.0.0.1:19092,CONTROLLER://127.0.0.1:19093\n\
    controller.listener.names=CONTROLLER\n\
    controller.quorum.bootstrap.servers=127.0.0.1:19093\n";

impl TestDirectory {
    /// An empty directory for the test of this name, with `server.properties` for these log
    /// directories.
    pub(crate) fn new(name: &str, log_dirs: &str) -> Self {
        let parent = env!("CARGO_TARGET_TMPDIR");
        fs::create_dir_all(parent).unwrap();
        let directory =
            Self { folder: TempDir::with_prefix_in(format!("{name}-"), parent).unwrap() };
        directory.write("server.properties", &format!("{CONFIG}log.dirs={log_dirs}\n"));
        directory
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub(crate) fn write(&self, name: &str, content: &str) {
        fs::write(self.path(name), content).unwrap();
    }

    pub(crate) fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    /// Runs the program with these arguments, split at spaces.
    pub(crate) fn klamm(&self, arguments: &str) -> Ran {
        self.command(arguments).output().unwrap().into()
    }

    /// The command that [`Self::klamm`] runs.
    pub(crate) fn command(&self, arguments: &str) -> Command {
        self.command_of(Path::new(env!("CARGO_BIN_EXE_klamm")), arguments)
    }

    /// Runs the program by a link with this name.
    pub(crate) fn linked(&self, name: &str, arguments: &str) -> Ran {
        self.command_of(&self.link(name), arguments).output().unwrap().into()
    }

    /// A link to the program with this name.
    pub(crate) fn link(&self, name: &str) -> PathBuf {
        let link = self.path(name);
        if !link.exists() {
            std::os::unix::fs::symlink(env!("CARGO_BIN_EXE_klamm"), &link).unwrap();
        }
        link
    }

    fn command_of(&self, program: &Path, arguments: &str) -> Command {
        let mut command = Command::new(program);
        command.current_dir(&self.folder);
        command.args(arguments.split_whitespace());
        remove_variables(&mut command);
        command.env("KLAMM_PROFILES", self.path("profiles.json"));
        command
    }
}

/// Takes away the variables that would be configuration.
pub(crate) fn remove_variables(command: &mut Command) {
    let variables = std::env::vars_os().map(|(name, _)| name);
    for name in variables.filter(|name| name.to_string_lossy().starts_with("KAFKA_")) {
        command.env_remove(name);
    }
    // No test reads or writes the profiles of the user who runs it.
    let profiles = Path::new(env!("CARGO_TARGET_TMPDIR")).join("profiles.json");
    command.env_remove("KLAMM_PROFILE").env("KLAMM_PROFILES", profiles);
}

impl From<Output> for Ran {
    fn from(output: Output) -> Self {
        Self {
            code: output.status.code(),
            out: String::from_utf8(output.stdout).unwrap(),
            errors: String::from_utf8(output.stderr).unwrap(),
        }
    }
}

impl Ran {
    /// It succeeded and complained of nothing; what it printed.
    pub(crate) fn succeeded(self) -> String {
        assert_eq!(self.code, Some(0), "{self:?}");
        // On a busy machine, a connection can take long enough for this warning.
        let is_delay = |line: &str| line.starts_with("WARN cannot connect to ");
        let names_cluster =
            |line: &str| line.starts_with("Changing the ") || line.starts_with("About to ");
        assert!(self.errors.lines().all(|line| is_delay(line) || names_cluster(line)), "{self:?}");
        self.out
    }

    /// It succeeded, and each line that it printed is an object.
    pub(crate) fn objects(self) -> Vec<Value> {
        assert_eq!(self.code, Some(0), "{self:?}");
        objects(&self.out)
    }

    /// It ended with 1 and printed nothing but a complaint, which is returned.
    pub(crate) fn failed(self) -> String {
        assert_eq!(self.code, Some(1), "{self:?}");
        assert_eq!(self.out, "", "{self:?}");
        self.errors
    }
}

/// Lines that are an object each.
pub(crate) fn objects(lines: &str) -> Vec<Value> {
    let objects = lines.lines().map(|line| {
        let object = serde_json::from_str(line);
        let object: Value = object.unwrap_or_else(|error| panic!("{error}: {line}"));
        assert!(object.is_object(), "{line}");
        object
    });
    objects.collect()
}

/// A child process that is killed when it is dropped.
pub(crate) struct OwnProcess(pub(crate) Child);

impl Drop for OwnProcess {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// The lines of an output, which a thread reads.
pub(crate) fn lines(output: impl Read + Send + 'static) -> Receiver<String> {
    let (sender, lines) = channel();
    std::thread::spawn(move || {
        for line in BufReader::new(output).lines().map_while(Result::ok) {
            if sender.send(line).is_err() {
                return;
            }
        }
    });
    lines
}
