//! Limits the warnings that a client or a server can cause many times a second.
//!
//! Invariant: the first of equal warnings is logged at once, unless there are too many different
//! ones. The others are logged at the debug level.

use std::collections::BTreeSet;
use std::time::Duration;

use tokio::time::Instant;
use tracing::{debug, warn};

const INTERVAL: Duration = Duration::from_secs(60);
/// The number of different warnings in one interval.
const WARNINGS_MAX: usize = 100;

#[derive(Debug, Default)]
pub(crate) struct Warnings {
    logged: BTreeSet<String>,
    since: Option<Instant>,
}

impl Warnings {
    pub(crate) fn log(&mut self, message: String) {
        if self.since.is_none_or(|since| since.elapsed() >= INTERVAL) {
            *self = Self { logged: BTreeSet::new(), since: Some(Instant::now()) };
        }
        if self.logged.len() < WARNINGS_MAX && !self.logged.contains(&message) {
            warn!("{message}");
            self.logged.insert(message);
        } else {
            debug!("{message}");
        }
    }
}
