//! The commands of the README and of `docs/tour.md` with Apache Kafka's own tools, or with another
//! build of Klamm. A plain `cargo test` runs them with the build under test.

use std::path::Path;
use std::process::Command;

use anyhow::Result;

use crate::launcher::RUN_KAFKA;
use crate::workspace;

/// Java's clients log errors only: warnings, such as one about a rebalance, depend on timing and
/// would be output that is not on the page.
pub(super) fn take(root: &Path) -> Result<()> {
    super::fetch_kafka(root)?;
    let mut command = test(root);
    command.env("KLAMM_TOUR_TOOLS", root.join(RUN_KAFKA));
    workspace::run(command.env("KAFKA_LOG_LEVEL", "ERROR"))
}

pub(super) fn take_with(root: &Path, program: &Path) -> Result<()> {
    workspace::run(test(root).env("KLAMM_TOUR_PROGRAM", program))
}

fn test(root: &Path) -> Command {
    // A background job of a shell ignores SIGINT. The tools would inherit that, and Ctrl+C could
    // not stop them.
    let mut command = Command::new("env");
    let cargo = workspace::whole(root, "test");
    command.arg("--default-signal=INT").arg(cargo.get_program()).args(cargo.get_args());
    command.args(["--test", "cli", "tour::"]).current_dir(root);
    command
}
