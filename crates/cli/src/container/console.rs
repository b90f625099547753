//! Starts `klamm console` for a [`ConsolePlan`], and checks its health.
//!
//! Invariant: secrets reach the console in private files or variables, never as arguments.

use std::convert::Infallible;
use std::net::TcpStream;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::Command;
use std::{env, fs, io};

use anyhow::{Context, Result};
use container::ConsolePlan;
use process::private_files;

/// The file with the `HOST:PORT` at which the health check reaches the console.
const ADDRESS_FILE: &str = "address";

/// Replaces this process with the console.
pub(super) fn exec(plan: &ConsolePlan, variables: Vec<(String, String)>) -> Result<Infallible> {
    let directory = directory();
    // A previous start may have left the directory. If another user owns it, the creation fails.
    let _ = fs::remove_dir_all(&directory);
    private_files::create_folder(&directory)?;
    let write = |name: &str, text: &str| {
        let path = directory.join(name);
        fs::write(&path, text).with_context(|| format!("write {}", path.display())).map(|()| path)
    };
    write(ADDRESS_FILE, &plan.local_address())?;
    let mut command = Command::new(env::current_exe().context("find program")?);
    command.arg0("klamm").arg("console").args(plan.arguments()).envs(variables);
    for (option, text) in &plan.files {
        command.arg(format!("--{option}")).arg(write(option, text.reveal())?);
    }
    Err(command.exec()).context("start console")
}

/// Returns whether [`exec`] has started a console. An open port counts as healthy, because a
/// restart would not help a console whose cluster is down.
///
/// # Errors
/// Fails if the console's port is closed.
pub(super) fn require_listening() -> Result<bool> {
    let address = match fs::read_to_string(directory().join(ADDRESS_FILE)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
        read => read.context("read the console's address")?,
    };
    let connected = TcpStream::connect(address.as_str());
    connected.with_context(|| format!("the console is not listening on {address}"))?;
    Ok(true)
}

fn directory() -> PathBuf {
    env::temp_dir().join("klamm-container-console")
}
