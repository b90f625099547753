//! Checks that a node would start again, before a restart stops the node. The checks cover every
//! reason for a failed start that is visible while the node is running. They cannot detect damaged
//! logs, which only a start finds.

use std::fs;
use std::io::{ErrorKind, Write};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, bail, ensure};
use config::BrokerConfig;
use process::running::{Invocation, RunningNode};
use process::{platform, runtime};
use storage::directories::{ClaimError, LOCK_FILE};
use storage::disk::{self, DiskError, DiskErrorKind};

use crate::arguments::{self, Parsed};
use crate::own_access::OwnAccess;
use crate::{occupants, ports, start, takeover};

/// An upper bound for the bytes that a restart writes to the directory of the metadata log.
const ROOM_BYTES: usize = 1 << 20;

/// Checks that a node could start with the same invocation, and returns its credentials. The ports
/// and locks that the node itself holds count as free.
///
/// # Errors
/// Fails if the node could not start. Unless `is_confirmed`, also fails if other nodes would reject
/// it.
pub(super) fn check(
    node: &RunningNode,
    invocation: &Invocation,
    is_confirmed: bool,
) -> Result<OwnAccess> {
    // Children of a unit inherit the variable, so only the pid identifies its main process.
    let main_process = ("SYSTEMD_EXEC_PID".into(), node.pid.as_raw_pid().to_string().into());
    let is_notify_unit = invocation.variables.iter().any(|(name, _)| name == "NOTIFY_SOCKET");
    if is_notify_unit && invocation.variables.contains(&main_process) {
        bail!("systemd manages it; use `systemctl restart`");
    }
    if invocation.arguments.ends_with(&["container".into(), "run".into()]) {
        bail!("it is the container's command; restart the container");
    }
    let config = check_start(invocation)?;
    check_locks(node, &config)?;
    // A starting node holds ports on which it does not listen yet, so their owner is not visible.
    let is_starting = node.statement.serving.is_none();
    ports::check_listeners(&config, |port| is_starting || platform::listens(node.pid, port))?;
    check_room(&config.node.metadata_log_dir)?;
    // The check only guesses the settings of other nodes, so the operator can overrule the result.
    if !is_confirmed
        && let Some(reason) = runtime::block_on(takeover::check_admission(&config))?.first()
    {
        bail!("{reason}. To restart it anyway, pass --yes");
    }
    OwnAccess::load(config.security)
}

/// Checks that the node's working directory and program still exist, and that a start would accept
/// its configuration and log directories. Returns the configuration.
fn check_start(invocation: &Invocation) -> Result<BrokerConfig> {
    let directory = &invocation.directory;
    let listed = fs::read_dir(directory);
    listed.with_context(|| format!("enter working directory {}", directory.display()))?;
    let program = &invocation.program;
    let found = fs::metadata(program);
    found.with_context(|| format!("find program {}", program.display()))?;
    let texts = invocation.arguments.iter();
    let texts = texts.map(|text| text.clone().into_string().ok());
    let texts = texts.collect::<Option<Vec<_>>>();
    let arguments = texts.as_deref().and_then(arguments::of_command_line);
    let arguments = arguments.context("read its command line: it is not `klamm server start`")?;
    let Parsed::Start(mut arguments) = arguments::parse_foreign(&arguments)? else {
        bail!("read its command line: it is not `klamm server start`");
    };
    check_arguments(invocation)?;
    let file = arguments.file.as_deref();
    arguments.file = file.map(|file| invocation.directory.join(file));
    let variables = invocation.variables.iter().cloned();
    let variables: Vec<_> = variables
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)))
        .collect();
    let disk = disk::for_command();
    runtime::block_on(start::check(&arguments, &variables, directory, disk.as_ref()))?
}

/// Checks that the program accepts the node's arguments, because an older release or a build with
/// fewer features may have replaced it. With `--version`, the program exits after parsing.
fn check_arguments(invocation: &Invocation) -> Result<()> {
    let mut command = Command::new(&invocation.program);
    if let Some((name, arguments)) = invocation.arguments.split_first() {
        command.arg0(name).args(arguments);
    }
    let context = || format!("run {} with the node's arguments", invocation.program.display());
    let output = command.arg("--version").output().with_context(context)?;
    let errors = String::from_utf8_lossy(&output.stderr);
    let reason = errors.lines().last().map_or_else(|| output.status.to_string(), str::to_owned);
    ensure!(output.status.success(), "{}: {reason}", context());
    Ok(())
}

/// Checks that no other process uses the log directories.
fn check_locks(node: &RunningNode, config: &BrokerConfig) -> Result<()> {
    let directories = config.node.log_dirs.iter().chain([&config.node.metadata_log_dir]);
    for directory in directories {
        let lock = directory.join(LOCK_FILE);
        if platform::lock_holder(&lock).is_some_and(|holder| holder != node.pid) {
            let source = DiskError::new("lock", &lock, DiskErrorKind::Locked);
            let error = ClaimError::InUse { path: directory.clone(), source };
            return Err(occupants::name_occupant(error.into(), true));
        }
    }
    Ok(())
}

/// Checks for free disk space. A running node still serves reads on a full disk, but a starting
/// node must write to the metadata log before it serves anything.
fn check_room(directory: &Path) -> Result<()> {
    let file = platform::create_nameless(directory);
    match file.and_then(|mut file| file.write_all(&vec![0xff; ROOM_BYTES])) {
        Err(error) if matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded) => {
            let context = || format!("check for free disk space in {}", directory.display());
            Err(error).with_context(context)
        }
        // Other errors are ignored, because not every file system supports unnamed files.
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn looking_for_room_leaves_nothing_behind() {
        let directory = tempfile::tempdir().unwrap();
        check_room(directory.path()).unwrap();
        assert_eq!(fs::read_dir(&directory).unwrap().count(), 0);
    }
}
