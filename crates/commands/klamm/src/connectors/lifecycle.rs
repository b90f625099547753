//! `klamm connectors restart`, `pause`, `resume` and `stop`.

use std::process::ExitCode;

use anyhow::{Error, Result};
use process::Control;
use rest::Method;
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::output::Output;

use super::session::{self, Session, connector_path, options, report};

const ONLY_FAILED: OptionSpec =
    OptionSpec::flag("only-failed", "Restart only the connectors and tasks that have failed.");
const TASK: OptionSpec = OptionSpec::optional("task", "ID", "Restart only this task.");

pub const RESTART: Control = Control {
    options: options![ONLY_FAILED, TASK],
    ..control("Restarts connectors and their tasks.")
};
pub const PAUSE: Control =
    control("Pauses connectors. Their tasks stay assigned and process no records.");
pub const RESUME: Control = control("Resumes paused or stopped connectors.");
pub const STOP: Control =
    control("Stops connectors and removes their tasks. Their offsets can then be changed.");

const fn control(about: &'static str) -> Control {
    Control { about, options: const { options![] }, operand: "CONNECTOR..." }
}

pub fn restart(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    session::run(&RESTART, call, out, |session, out| {
        let values = &session.values;
        values.exclude(TASK.long, &[ONLY_FAILED.long]).map_err(Error::msg)?;
        let suffix = match values.number::<u32>(TASK.long).map_err(Error::msg)? {
            Some(task) => format!("/tasks/{task}/restart"),
            None => {
                format!("/restart?includeTasks=true&onlyFailed={}", values.has(ONLY_FAILED.long))
            }
        };
        for_each(Method::POST, &suffix, "restart requested")(session, out)
    })
}

pub fn pause(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    session::run(&PAUSE, call, out, for_each(Method::PUT, "/pause", "pause requested"))
}

pub fn resume(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    session::run(&RESUME, call, out, for_each(Method::PUT, "/resume", "resume requested"))
}

pub fn stop(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    session::run(&STOP, call, out, for_each(Method::PUT, "/stop", "stop requested"))
}

/// A command that sends the same request for each named connector, until one fails.
fn for_each(
    method: Method,
    suffix: &str,
    result: &str,
) -> impl FnOnce(&Session, &mut dyn Output) -> Result<ExitCode> {
    move |session, out| {
        session.announce()?;
        for name in &session.operands {
            session.send(method.clone(), &connector_path(name, suffix), "")?;
            report(out, name, result)?;
        }
        Ok(ExitCode::SUCCESS)
    }
}
