//! The duties of process 1, which runs the server as its child.
//!
//! The kernel drops the signals for which process 1 has no handler, and makes process 1 the parent
//! of all orphans, such as those of health checks. The server cannot reap the orphans itself
//! without also consuming the exit statuses of its own children.

use std::env;
use std::os::unix::process::CommandExt;
use std::process::{Command, ExitCode};

use anyhow::{Context, Result};
use rustix::process::{Pid, Signal, WaitOptions, kill_process, wait};
use terminal::signals::{OnHangup, Signals, StopSignal};
use tokio::signal::unix::{SignalKind, signal};

/// Runs the same command line as a child, and returns its exit code.
pub(super) async fn supervise() -> Result<ExitCode> {
    let mut stops = Signals::catch(OnHangup::Stop).context("catch signals")?;
    let mut exits = signal(SignalKind::child()).context("catch signals")?;
    let mut arguments = env::args_os();
    let mut command = Command::new(env::current_exe().context("find program")?);
    // In the terminal's process group, the child would get each Ctrl+C twice.
    command.arg0(arguments.next().unwrap_or_default()).args(arguments).process_group(0);
    let server = Pid::from_child(&command.spawn().context("start server")?);
    loop {
        while let Some((pid, status)) = wait(WaitOptions::NOHANG).context("wait for server")? {
            if pid == server {
                let killed = status.terminating_signal().map(|signal| 128 + signal);
                return Ok(ExitCode::from(status.exit_status().or(killed).unwrap_or(1) as u8));
            }
        }
        tokio::select! {
            biased;
            caught = stops.next() => kill_process(server, number(caught)).context("stop server")?,
            _ = exits.recv() => {}
        }
    }
}

const fn number(signal: StopSignal) -> Signal {
    match signal {
        StopSignal::Interrupt => Signal::INT,
        StopSignal::Terminate => Signal::TERM,
        StopSignal::Hangup => Signal::HUP,
    }
}
