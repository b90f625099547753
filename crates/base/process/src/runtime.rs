//! The runtimes on which a command runs its asynchronous work.

use anyhow::{Context, Result};

/// Runs work to its end on this thread.
pub fn block_on<T>(work: impl Future<Output = T>) -> Result<T> {
    let runtime = tokio::runtime::Builder::new_current_thread().build();
    Ok(runtime.context("start runtime")?.block_on(work))
}

/// Runs the work of a tool, network included, to its end on this thread.
pub fn run<T>(work: impl Future<Output = Result<T>>) -> Result<T> {
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    let runtime = runtime.enable_all().build().context("start runtime")?;
    runtime.block_on(work)
}

/// Runs the work of a tool that waits for its input or its output. The clients, heartbeats for
/// example, run on a thread of their own.
pub fn run_beside<T>(work: impl Future<Output = Result<T>>) -> Result<T> {
    let mut runtime = tokio::runtime::Builder::new_multi_thread();
    let runtime = runtime.worker_threads(1).enable_all().build();
    runtime.context("start runtime")?.block_on(work)
}
