//! The worker's side of child processes, which is the same for Rust plugins and for JVMs.

mod host;
mod link;
mod log;
mod pool;
mod process;
#[cfg(test)]
mod tests;

pub(crate) use host::ChildHost;
pub use log::WorkerLogLevels;
pub(crate) use pool::{Pool, Timeouts};
pub(crate) use process::Launch;
