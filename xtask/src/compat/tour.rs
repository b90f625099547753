//! The commands of the README and of `docs/tour.md` with Apache Kafka's own tools. A plain
//! `cargo test` runs them with Klamm's.

use std::path::Path;
use std::process::Command;

use anyhow::Result;

use crate::launcher::RUN_KAFKA;
use crate::workspace;

/// Runs the test of the tour. Java's clients log errors only: warnings, such as one about a
/// rebalance, depend on timing and would be output that is not on the page.
pub(super) fn take(root: &Path) -> Result<()> {
    // A background job of a shell ignores SIGINT. The tools would inherit that, and Ctrl+C could
    // not stop them.
    let mut command = Command::new("env");
    command.args(["--default-signal=INT", "cargo", "test", "--workspace"]);
    command.args(["--test", "cli", "tour::"]).current_dir(root);
    command.env("KLAMM_TOUR_TOOLS", root.join(RUN_KAFKA));
    workspace::run(command.env("KAFKA_LOG_LEVEL", "ERROR"))
}
