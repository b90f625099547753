//! The states of a group, and the messages about them.

use std::fmt;
use std::io::{self, Write};

use anyhow::{Result, bail};
use client::admin::ConsumerGroupDescription;
use serde_json::Value;
use terminal::Style;
use terminal::output::{Cell, Output};

use super::failure;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum State {
    PreparingRebalance,
    CompletingRebalance,
    Stable,
    Dead,
    Empty,
    Assigning,
    Reconciling,
}

impl State {
    pub(super) const ALL: [Self; 7] = [
        Self::PreparingRebalance,
        Self::CompletingRebalance,
        Self::Stable,
        Self::Dead,
        Self::Empty,
        Self::Assigning,
        Self::Reconciling,
    ];

    /// Parses the name of a state, ignoring case.
    pub(super) fn parse(name: &str) -> Option<Self> {
        let mut all = Self::ALL.into_iter();
        all.find(|state| state.to_string().eq_ignore_ascii_case(name))
    }
}

impl fmt::Display for State {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, formatter)
    }
}

/// Returns the cell for a state. The cell is highlighted if the group is dead or rebalancing.
pub fn state_cell(name: Option<&str>) -> Cell {
    let cell = match name {
        Some(name) => Cell::of(name),
        None => Cell::with_text(Value::Null, "Unknown"),
    };
    match name.and_then(State::parse) {
        Some(State::Dead) => cell.mark(Style::Failure, true),
        Some(State::Stable | State::Empty) | None => cell,
        Some(_) => cell.mark(Style::Warning, true),
    }
}

/// Prints a message unless the group is stable. Returns whether there are rows to print.
///
/// # Errors
/// Fails if the state is unknown, or if the output cannot be written.
pub(super) fn announce(
    group: &ConsumerGroupDescription,
    row_count: usize,
    out: &mut dyn Output,
) -> Result<bool> {
    let id = &group.group_id;
    match State::parse(&group.state) {
        None => {
            let found = &group.state;
            bail!("Expected a valid consumer group state, but found '{found}'.")
        }
        Some(State::Dead) => {
            let error = format!("Consumer group '{id}' does not exist.");
            failure::tell_of_group(id, &error, out)?;
            return Ok(false);
        }
        Some(State::Empty) => {
            // Flush first, so that the message appears after the earlier standard output.
            out.flush()?;
            let _ = writeln!(io::stderr(), "\nConsumer group '{id}' has no active members.");
        }
        Some(State::Stable) => {}
        Some(_) => {
            out.flush()?;
            let warning = format!("\nWarning: Consumer group '{id}' is rebalancing.");
            terminal::complain(&warning, "Warning", Style::Warning);
        }
    }
    Ok(row_count > 0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn states_are_known_by_name() {
        assert_eq!(State::parse("preparingrebalance"), Some(State::PreparingRebalance));
        assert_eq!(State::parse("NotReady"), None);
    }
}
