//! The parts that source and sink tasks share.

mod context;
mod errors;
mod extra;
mod pipeline;
#[cfg(test)]
pub(crate) mod testing;

pub(crate) use context::{Backoff, Progress, TaskContext};
pub(crate) use errors::{ErrorHandler, Failure, Retries, Stage};
pub(crate) use pipeline::Pipeline;
