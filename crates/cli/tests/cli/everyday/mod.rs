//! The short commands, profiles and `apply`, on test clusters that they find without an address.

#[cfg(all(feature = "apply", feature = "connect", feature = "console", feature = "schemas"))]
mod applying;
mod copying;
mod fixture;
mod incidents;
mod profiles;
mod records;
#[cfg(feature = "schemas")]
mod schemas;
#[cfg(feature = "apply")]
mod teams;
mod topics;

use std::io::Write;
use std::process::{Command, Stdio};

use crate::program::{Ran, remove_variables};
use crate::server_control::clusters::free_ports;
use crate::server_control::stage::Stage;

/// A user's machine with a test cluster of one node.
struct Machine {
    stage: Stage,
    address: String,
}

impl Machine {
    fn start(name: &str, options: &str) -> Self {
        let port = free_ports();
        let machine = Self { stage: Stage::new(name), address: format!("127.0.0.1:{port}") };
        // The ports above the broker's belong to this cluster too.
        let options = options.replace("REGISTRY", &(port + 2).to_string());
        let ran = machine.run(&format!("cluster start --nodes 1 --port {port} {options}"));
        assert_eq!(ran.code, Some(0), "{ran:?}");
        machine
    }

    fn command(&self, arguments: &str) -> Command {
        let mut command =
            self.stage.command("klamm", &Vec::from_iter(arguments.split_whitespace()));
        remove_variables(&mut command);
        self.stage.enter(&mut command);
        command.env("PASSWORD", "t0p-secret");
        command
    }

    fn run(&self, arguments: &str) -> Ran {
        self.command(arguments).output().unwrap().into()
    }

    /// The output of a command that succeeds. It may name its cluster on standard error.
    fn out(&self, arguments: &str) -> String {
        let ran = self.run(arguments);
        assert_eq!(ran.code, Some(0), "{arguments}: {ran:?}");
        ran.out
    }

    /// Runs a command with this standard input.
    fn pipe(&self, input: impl AsRef<[u8]>, arguments: &str) -> Ran {
        let mut command = self.command(arguments);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut process = command.spawn().unwrap();
        // A command that refuses its arguments does not read.
        let _ = process.stdin.take().unwrap().write_all(input.as_ref());
        process.wait_with_output().unwrap().into()
    }

    /// The command fails, and its error has this text.
    #[track_caller]
    fn refuses(&self, input: &str, arguments: &str, expected: &str) {
        let ran = self.pipe(input, arguments);
        assert!(ran.code == Some(1) && ran.errors.contains(expected), "{arguments}: {ran:?}");
        assert!(!ran.errors.contains("Exception") && !ran.errors.contains("t0p-secret"), "{ran:?}");
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        self.run("cluster stop");
    }
}
