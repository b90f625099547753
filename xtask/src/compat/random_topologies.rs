//! Random topologies on the test drivers of Java's Kafka Streams and of `klamm-streams`.

use std::path::Path;

use anyhow::Result;

use super::run_checker;

/// The same topologies in every run.
pub(super) fn compare(root: &Path) -> Result<()> {
    run_checker(root, "streams-random", "checker", &["--count", "200", "--seed", "0"])
}

/// Fixed seeds first, and then fresh seeds, the first of which is printed. Only the fixed seeds
/// cover versioned stores, because Java's store returns a wrong result for a few seeds.
pub(super) fn compare_long(root: &Path) -> Result<()> {
    run_checker(root, "streams-random", "checker", &["--count", "1000", "--seed", "1400"])?;
    run_checker(root, "streams-random", "checker", &["--count", "1500", "--unversioned"])
}
