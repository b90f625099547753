//! Processes that a chore starts, and that must not outlive it.

use std::fs;
use std::ops::{Deref, DerefMut};
use std::path::Path;
use std::process::{Child, Command};

use anyhow::Result;

use crate::workspace;

const OUTPUT_LINES_MAX: usize = 40;

/// A process that is killed when this is dropped.
pub(crate) struct OwnProcess(pub(crate) Child);

impl OwnProcess {
    /// Sends a signal such as `STOP`.
    ///
    /// # Errors
    /// When the process is gone.
    pub(crate) fn signal(&self, name: &str) -> Result<()> {
        workspace::run(Command::new("kill").args(["-s", name, &self.id().to_string()]))
    }
}

impl Deref for OwnProcess {
    type Target = Child;

    fn deref(&self) -> &Child {
        &self.0
    }
}

impl DerefMut for OwnProcess {
    fn deref_mut(&mut self) -> &mut Child {
        &mut self.0
    }
}

impl Drop for OwnProcess {
    fn drop(&mut self) {
        // Fails if it has ended already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// The end of the output of a program, for messages; empty if it cannot be read.
pub(crate) fn last_lines(output: &Path) -> String {
    let text = fs::read(output).unwrap_or_default();
    let text = String::from_utf8_lossy(&text);
    let lines: Vec<&str> = text.lines().collect();
    lines[lines.len().saturating_sub(OUTPUT_LINES_MAX)..].join("\n")
}
