//! A node as a process: started on free ports, stopped, killed, measured.

use std::fs;
use std::iter::repeat_with;
use std::net::{SocketAddr, TcpStream};
use std::process::{Command, ExitStatus, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};

use crate::program::{OwnProcess, TestDirectory, lines};

/// Timeout of everything here; only a test that fails waits so long.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(60);

/// Listeners on ports that are free.
pub(crate) const FREE_PORTS: &str = "listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0";

/// A node that is ready; killed when dropped.
pub(crate) struct Node {
    child: OwnProcess,
    lines: Receiver<String>,
    /// Lines that it printed before it was ready.
    pub(crate) printed: Vec<String>,
    /// The address for clients.
    pub(crate) address: SocketAddr,
    /// The controller's address for brokers and administrators; that for clients if it has none.
    pub(crate) controller_address: SocketAddr,
}

impl Node {
    /// Starts one in `directory`, with its data in `klamm-data`, and waits until it is ready.
    pub(crate) fn start(directory: &TestDirectory, overrides: &[&str]) -> Self {
        Self::start_as(command(directory, overrides))
    }

    /// Starts one by this command.
    pub(crate) fn start_as(mut command: Command) -> Self {
        let mut child = command.stdout(Stdio::piped()).spawn().unwrap();
        let lines = lines(child.stdout.take().unwrap());
        let mut printed = Vec::new();
        let ready = loop {
            let line = lines.recv_timeout(TIMEOUT).unwrap();
            // What it logs comes there too.
            if line.starts_with("node ") {
                break line;
            }
            printed.push(line);
        };
        Self {
            address: listener(&ready, "PLAINTEXT"),
            controller_address: match ready.contains("CONTROLLER://") {
                true => listener(&ready, "CONTROLLER"),
                false => listener(&ready, "PLAINTEXT"),
            },
            child: OwnProcess(child),
            lines,
            printed,
        }
    }

    /// The number of its process.
    pub(crate) fn pid(&self) -> u32 {
        self.child.0.id()
    }

    /// Asks it to stop and waits for its end.
    pub(crate) fn stop(self) -> ExitStatus {
        let pid = Pid::from_child(&self.child.0);
        kill_process(pid, Signal::TERM).unwrap();
        self.wait()
    }

    /// Waits for its end.
    pub(crate) fn wait(mut self) -> ExitStatus {
        // What it prints ends when it does.
        let ended = loop {
            if let Err(ended) = self.lines.recv_timeout(TIMEOUT) {
                break ended;
            }
        };
        assert_eq!(ended, RecvTimeoutError::Disconnected);
        self.child.0.wait().unwrap()
    }

    /// Ends it at once, by SIGKILL.
    pub(crate) fn kill(mut self) {
        self.child.0.kill().unwrap();
        self.child.0.wait().unwrap();
    }

    /// A number of `/proc/PID/status` about its memory, in bytes.
    pub(crate) fn memory_bytes(&self, name: &str) -> usize {
        let path = format!("/proc/{}/status", self.child.0.id());
        let status = fs::read_to_string(path).unwrap();
        let line = status.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
        let kib = line.unwrap().split_whitespace().next().unwrap();
        kib.parse::<usize>().unwrap() << 10
    }

    /// A connection without anything on it.
    pub(crate) fn connect(&self) -> TcpStream {
        let stream = TcpStream::connect(self.address).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        stream
    }
}

/// Repeats an attempt until it has a result.
pub(crate) fn eventually<T>(mut attempt: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + TIMEOUT;
    repeat_with(&mut attempt).take_while(|_| Instant::now() < deadline).flatten().next().unwrap()
}

/// Starts a node that does not come up: it ends with 1 and this complaint.
pub(crate) fn expect_refusal(directory: &TestDirectory, overrides: &[&str], complaint: &str) {
    let output = command(directory, overrides).output().unwrap();
    let errors = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(1), "{errors}");
    assert_eq!(errors.trim_end(), complaint);
}

/// The complaint about a port that this process listens on.
pub(crate) fn port_taken(address: SocketAddr) -> String {
    let name = fs::read_to_string("/proc/self/comm").unwrap();
    format!(
        "start node: listen on {address} for listener PLAINTEXT: Address already in use (os error \
         98); in use by {} (process {}); `klamm server start --port {}` uses a different port",
        name.trim_end(),
        std::process::id(),
        address.port() + 100
    )
}

/// The address of this listener, from the line that says that the node is ready.
pub(crate) fn listener(ready: &str, name: &str) -> SocketAddr {
    let (_, address) = ready.split_once(&format!("{name}://")).unwrap();
    let end = address.find([',', ';']).unwrap();
    address[..end].parse().unwrap()
}

/// `klamm server start` in `directory`, on free ports.
pub(crate) fn command(directory: &TestDirectory, overrides: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_klamm"));
    configure(&mut command, directory, overrides);
    command
}

/// Gives a command that starts a node its directory and its arguments.
pub(crate) fn configure(command: &mut Command, directory: &TestDirectory, overrides: &[&str]) {
    command.current_dir(directory.path(""));
    command.args(["server", "start", "--override", FREE_PORTS]);
    for text in overrides {
        command.args(["--override", text]);
    }
}
