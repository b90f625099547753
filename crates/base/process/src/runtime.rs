//! The runtimes on which a command runs its asynchronous work.

use anyhow::{Context, Result};

/// Runs a future to completion on this thread, without network I/O or timers.
pub fn block_on<T>(work: impl Future<Output = T>) -> Result<T> {
    let runtime = tokio::runtime::Builder::new_current_thread().build();
    Ok(runtime.context("start runtime")?.block_on(work))
}

/// Returns whether the node writes to standard error or exits within `time`.
pub fn run<T>(work: impl Future<Output = Result<T>>) -> Result<T> {
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    let runtime = runtime.enable_all().build().context("start runtime")?;
    runtime.block_on(work)
}

/// Runs a tool that blocks on its input or output. The background tasks of its clients, such as
/// heartbeats, run on a separate thread.
pub fn run_beside<T>(work: impl Future<Output = Result<T>>) -> Result<T> {
    let mut runtime = tokio::runtime::Builder::new_multi_thread();
    let runtime = runtime.worker_threads(1).enable_all().build();
    runtime.context("start runtime")?.block_on(work)
}
