//! `klamm zookeeper stop` does not read `zoo.cfg`, so it also works after a faulty edit.

use std::process::ExitCode;

use anyhow::{Result, ensure};
use process::{Control, RunningZooKeeper};
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::output::Output;

pub(crate) const CONTROL: Control = Control {
    about: "Shuts down the ZooKeeper servers that this user runs on this machine, or only the one \
            that was started with FILE, and waits until they have exited.",
    options: &[OptionSpec::HELP],
    operand: "[FILE]",
};

pub(crate) fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let Some((_, files)) = CONTROL.read_with_operands(call, out)? else {
        return Ok(ExitCode::SUCCESS);
    };
    let mut servers = RunningZooKeeper::find()?;
    servers.retain(|server| files.iter().all(|file| server.has_file(file.as_ref())));
    ensure!(!servers.is_empty(), "no ZooKeeper server to stop");
    for server in servers {
        server.stop()?;
        let pid = server.pid();
        let row = Object::new().with("pid", pid).with("state", "stopped");
        out.rows([row], || format!("the ZooKeeper server (process {pid}) has stopped\n"))?;
    }
    Ok(ExitCode::SUCCESS)
}
