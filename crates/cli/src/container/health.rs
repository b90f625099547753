//! `klamm container health` inspects the running processes, so the check needs no credentials and
//! also works with a custom command.
//!
//! Invariant: the exit code is 0 or 1, because Docker reserves the others.

use std::process::ExitCode;

use anyhow::{Result, ensure};
use container::machine::RealMachine;
use process::{Control, RunningZooKeeper, environment, platform};
use rustix::process::Pid;
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::output::Output;

use super::console;
use crate::zookeeper;

pub(crate) const CONTROL: Control = Control {
    about: "Exits with 0 if the server or console of this container is ready, or if the \
            container's command starts no server. Otherwise it exits with 1. Run it as the \
            server's user.",
    options: &[OptionSpec::HELP],
    operand: "",
};

pub(crate) fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    if CONTROL.read_with_operands(call, out)?.is_none() {
        return Ok(ExitCode::SUCCESS);
    }
    let ready_count = daemon::require_all_ready()?;
    let zookeepers = RunningZooKeeper::find()?;
    // Without a client's keys, the check cannot query a TLS port, so an open port has to suffice.
    let has_tls_port = |it: &RunningZooKeeper| it.client_port().is_some_and(|(_, is_tls)| is_tls);
    if !zookeepers.is_empty()
        && (!zookeepers.iter().all(has_tls_port) || std::env::var_os("CLIENT_JVMFLAGS").is_some())
    {
        return zookeeper::status::run(call, out);
    }
    let has_server =
        ready_count + zookeepers.len() > 0 || is_console() || console::require_listening()?;
    ensure!(has_server || !expects_server(), "no server is running");
    writeln!(out, "ready")?;
    Ok(ExitCode::SUCCESS)
}

/// Whether the container's command is `klamm console`, which publishes no state.
fn is_console() -> bool {
    let arguments = platform::arguments(Pid::INIT).unwrap_or_default();
    let mut pairs = arguments.windows(2);
    pairs.any(|pair| pair[0].as_encoded_bytes().ends_with(b"klamm") && pair[1] == "console")
}

fn expects_server() -> bool {
    let arguments = platform::arguments(Pid::INIT).unwrap_or_default();
    let arguments = Vec::from_iter(arguments.iter().map(|it| it.to_string_lossy().into_owned()));
    container::asks_for_server(&arguments, &environment::variables(), &RealMachine)
}
