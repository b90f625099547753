//! `klamm connect stop`, which finds and signals Connect workers in the same way as nodes.

use std::process::ExitCode;

use anyhow::{Context, Result, ensure};
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::output::Output;

use crate::process::Control;
use crate::process::presence::WORKER_PROCESS_NAME;
use crate::process::running::{self, RunningNode};

pub(crate) const CONTROL: Control = Control {
    about: "Shuts down the Connect workers that this user runs on this machine, or only those with \
            the given process ids, and waits until they have exited.",
    options: &[OptionSpec::HELP],
    operand: "[PID]...",
};

pub(crate) fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let Some((_, pids)) = CONTROL.read_with_operands(call, out)? else {
        return Ok(ExitCode::SUCCESS);
    };
    let pid_of = |worker: &RunningNode| worker.pid.as_raw_pid().to_string();
    let mut workers = running::find(WORKER_PROCESS_NAME)?;
    for pid in &pids {
        ensure!(workers.iter().any(|it| pid_of(it) == *pid), "no worker has the process id {pid}");
    }
    workers.retain(|worker| pids.is_empty() || pids.contains(&pid_of(worker)));
    ensure!(!workers.is_empty(), "no worker to stop");
    for worker in &workers {
        worker.ask_to_stop().with_context(|| format!("signal process {}", pid_of(worker)))?;
    }
    for worker in &workers {
        let pid = worker.pid.as_raw_pid();
        worker.wait(None).with_context(|| format!("wait for process {pid}"))?;
        let row = Object::new().with("pid", pid).with("state", "stopped");
        out.rows([row], || format!("the worker (process {pid}) has stopped\n"))?;
    }
    Ok(ExitCode::SUCCESS)
}
