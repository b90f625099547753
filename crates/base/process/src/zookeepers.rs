//! The ZooKeeper servers that this user runs on this machine, found in the same way as nodes.

use std::path::{Path, absolute};

use anyhow::{Context, Result};
use net::transport::Address;

use crate::presence::{ZOOKEEPER_PROCESS_NAME, ZOOKEEPER_TLS_LISTENER};
use crate::running::{self, RunningNode};

pub struct RunningZooKeeper(RunningNode);

impl RunningZooKeeper {
    pub fn find() -> Result<Vec<Self>> {
        Ok(running::find(ZOOKEEPER_PROCESS_NAME)?.into_iter().map(Self).collect())
    }

    /// Sends SIGTERM, and waits for the exit.
    pub fn stop(&self) -> Result<()> {
        let stopped = self.0.ask_to_stop().and_then(|()| self.0.wait(None));
        stopped.map(drop).with_context(|| format!("stop process {}", self.pid()))
    }

    pub fn pid(&self) -> i32 {
        self.0.pid.as_raw_pid()
    }

    /// Whether the server was started with this file, which may have been deleted since.
    pub fn has_file(&self, file: &Path) -> bool {
        let resolve = |path: &Path| path.canonicalize().or_else(|_| absolute(path)).ok();
        self.0.statement.config_file.as_deref().is_some_and(|own| resolve(own) == resolve(file))
    }

    /// Returns the client port and whether it uses TLS, or `None` until the port is bound.
    pub fn client_port(&self) -> Option<(Address, bool)> {
        let listener = self.0.statement.serving.as_ref()?.listeners.first()?;
        Some((listener.address.clone(), listener.name == ZOOKEEPER_TLS_LISTENER))
    }
}
