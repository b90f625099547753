//! Lets the owner of a log directory measure the flushes of its logs, with the owner's clock.

use std::fmt::Debug;

/// Measures flushes.
pub trait FlushTimer: Debug + Send + Sync {
    /// Called when a flush begins. The result is called when the flush has succeeded.
    fn start(&self) -> Box<dyn FnOnce() + Send>;
}
