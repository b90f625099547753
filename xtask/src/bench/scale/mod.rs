//! Scenarios of size: many partitions, a large log to be compacted, and many transactions.
//! Each has its own server, started on an empty folder.
//!
//! Not the job of this module: what load does to latency; that is in [`super::traffic`].

mod compaction;
mod partitions;
mod transactions;

use anyhow::{Context, Result};

use super::options::Chosen;
use super::servers::Server;
use super::{Bench, Figure};
use crate::launcher::{Program, Running};

/// One kind of measurement, from an empty folder to its figures.
pub(super) struct Scenario {
    pub(super) name: &'static str,
    measure: fn(&Bench, &Program) -> Result<Vec<Figure>>,
}

const SCALE: &[Scenario] = &[
    Scenario { name: "partitions", measure: partitions::measure },
    Scenario { name: "compaction", measure: compaction::measure },
];

const TRANSACTIONS: &[Scenario] =
    &[Scenario { name: "transactions", measure: transactions::measure }];

/// The scenarios of a choice, if they are here.
pub(super) const fn scenarios(chosen: &Chosen) -> Option<&'static [Scenario]> {
    match chosen {
        Chosen::Scale => Some(SCALE),
        Chosen::Transactions => Some(TRANSACTIONS),
        _ => None,
    }
}

impl Scenario {
    /// # Errors
    /// When a server or a client fails.
    pub(super) fn run(&self, bench: &Bench, server: Server) -> Result<Vec<Figure>> {
        (self.measure)(bench, bench.program(server))
            .with_context(|| format!("measure {} of {}", self.name, server.name()))
    }
}

/// Stops a server cleanly and starts it again on its data.
fn restart(program: &Program, running: Running) -> Result<Running> {
    let (port, folder) = (running.address().port(), running.folder().to_owned());
    running.stop()?;
    Running::start(program, &folder, port)
}
