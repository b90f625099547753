//! Limits the warnings that a client or a server can cause many times a second.
//!
//! Invariant: the first of equal warnings is logged at once, unless there are too many different
//! ones. The others are logged at the debug level.

use net::repeated_events::RepeatedEvents;
use tracing::{debug, warn};

/// The number of different warnings in one minute.
const WARNINGS_MAX: usize = 100;

#[derive(Debug, Default)]
pub(crate) struct Warnings(RepeatedEvents<String, WARNINGS_MAX>);

impl Warnings {
    pub(crate) fn log(&self, message: String) {
        match self.0.note_or_else(message.clone(), || None) {
            Some(repeats) => warn!("{message}{repeats}"),
            None => debug!("{message}"),
        }
    }
}
