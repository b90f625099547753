//! Catches the panics of parsers, so that one request or record cannot end a server.
//!
//! Any other panic ends the process, because a server must not continue without one of its tasks.
//! The program's panic hook tells the two apart with [`is_contained`].
//!
//! Invariant: contained work changes no shared state, so a panic leaves nothing half done.

use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicU64, Ordering};

/// The name of the metric that exposes [`count`].
pub const METRIC_NAME: &str = "klamm_parser_panics_total";
/// The description of that metric.
pub const METRIC_HELP: &str = "Schemas and records on which a parser has panicked.";

static COUNT: AtomicU64 = AtomicU64::new(0);

thread_local!(static IS_CONTAINED: Cell<bool> = const { Cell::new(false) });

/// The error of a parser that has panicked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a parser has panicked on this input")]
pub struct Panicked;

/// Runs a parser on foreign input.
///
/// # Errors
/// When the parser panics.
pub fn contain<T>(parse: impl FnOnce() -> T) -> Result<T, Panicked> {
    let was_contained = IS_CONTAINED.replace(true);
    let outcome = catch_unwind(AssertUnwindSafe(parse));
    IS_CONTAINED.set(was_contained);
    outcome.map_err(|_| {
        COUNT.fetch_add(1, Ordering::Relaxed);
        Panicked
    })
}

/// Whether this thread is inside [`contain`].
pub fn is_contained() -> bool {
    IS_CONTAINED.get()
}

/// The number of panics that this process has contained.
pub fn count() -> u64 {
    COUNT.load(Ordering::Relaxed)
}
