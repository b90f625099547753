//! `klamm connect stop` and `schema-registry stop`, which find and signal their processes in the
//! same way as nodes.

use std::process::ExitCode;

use anyhow::{Context, Result, ensure};
use process::Control;
use process::presence::{REGISTRY_PROCESS_NAME, WORKER_PROCESS_NAME};
use process::running::{self, RunningNode};
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::output::Output;

pub(crate) const CONTROL: Control = Control {
    about: "Shuts down the Connect workers that this user runs on this machine, or only those with \
            the given process ids, and waits until they have exited.",
    options: &[OptionSpec::HELP],
    operand: "[PID]...",
};

pub(crate) const REGISTRIES: Control = Control {
    about: "Shuts down the schema registries that this user runs on this machine, or only those \
            with the given process ids, and waits until they have exited.",
    ..CONTROL
};

pub(crate) fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    stop(&CONTROL, ("worker", WORKER_PROCESS_NAME), call, out)
}

pub(crate) fn stop_registries(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    stop(&REGISTRIES, ("registry", REGISTRY_PROCESS_NAME), call, out)
}

fn stop(
    control: &Control,
    (kind, name): (&str, &str),
    call: &Call,
    out: &mut dyn Output,
) -> Result<ExitCode> {
    let Some((_, pids)) = control.read_with_operands(call, out)? else {
        return Ok(ExitCode::SUCCESS);
    };
    let pid_of = |process: &RunningNode| process.pid.as_raw_pid().to_string();
    let mut processes = running::find(name)?;
    for pid in &pids {
        ensure!(
            processes.iter().any(|it| pid_of(it) == *pid),
            "no {kind} has the process id {pid}"
        );
    }
    processes.retain(|process| pids.is_empty() || pids.contains(&pid_of(process)));
    ensure!(!processes.is_empty(), "no {kind} to stop");
    for process in &processes {
        process.ask_to_stop().with_context(|| format!("signal process {}", pid_of(process)))?;
    }
    for process in &processes {
        let pid = process.pid.as_raw_pid();
        process.wait(None).with_context(|| format!("wait for process {pid}"))?;
        let row = Object::new().with("pid", pid).with("state", "stopped");
        out.rows([row], || format!("the {kind} (process {pid}) has stopped\n"))?;
    }
    Ok(ExitCode::SUCCESS)
}
