//! The share group of `--queue`. Its process checks every job itself, and fails if one is lost or
//! returns after its acceptance was confirmed.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result};

use super::clients::{self, FOLDER};
use crate::own_process::OwnProcess;

/// Its folder beside those of the clients.
pub(super) const NAME: &str = "queue";

pub(super) struct Queue {
    process: OwnProcess,
    /// The files of the process have this path, with an extension.
    stem: PathBuf,
}

impl Queue {
    pub(super) fn start(
        root: &Path,
        bootstrap: &str,
        replicas: usize,
        folder: &Path,
    ) -> Result<Self> {
        let stem = folder.join(NAME);
        let mut command = Command::new(root.join(FOLDER).join(NAME).join("run"));
        command.args([bootstrap, &replicas.to_string()]).arg(stem.with_extension("stop"));
        command.stdout(File::create(stem.with_extension("out"))?);
        command.stderr(File::create(stem.with_extension("err"))?);
        Ok(Self { process: OwnProcess(command.spawn().context("start the share group")?), stem })
    }

    /// Ends the input, and waits until every job is finished.
    pub(super) fn finish(mut self, within: Duration) -> Result<()> {
        File::create(self.stem.with_extension("stop"))?;
        clients::wait_for_success(
            &mut self.process,
            NAME,
            &self.stem.with_extension("err"),
            within,
        )?;
        let output = fs::read_to_string(self.stem.with_extension("out"))?;
        println!("{NAME}: {}", output.lines().next_back().unwrap_or_default());
        Ok(())
    }
}
