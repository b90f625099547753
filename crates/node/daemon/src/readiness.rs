//! Checks that this user's nodes, Connect workers and schema registries are ready.

use anyhow::{Result, ensure};
use process::presence::{PROCESS_NAME, REGISTRY_PROCESS_NAME, WORKER_PROCESS_NAME};
use process::running;
use process::statement::Phase;

/// Returns the number of running nodes, workers and registries.
///
/// # Errors
/// Fails if any of these processes is not ready.
pub fn require_all_ready() -> Result<usize> {
    let mut count = 0;
    for (kind, name) in [
        ("node", PROCESS_NAME),
        ("worker", WORKER_PROCESS_NAME),
        ("registry", REGISTRY_PROCESS_NAME),
    ] {
        for process in running::find(name)? {
            let phase = process.statement.phase;
            ensure!(phase == Phase::Ready, "the {kind} is {phase}");
            count += 1;
        }
    }
    Ok(count)
}
