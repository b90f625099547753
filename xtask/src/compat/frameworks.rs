//! Java's frameworks and tools on Klamm, whose processes and brokers are killed in between. What
//! they leave has to be there exactly once, so nothing is recorded. The checks are Python programs
//! beside `tests/compat/harness`.

use std::path::Path;

use anyhow::Result;

use super::{check_example, python_check};
use crate::workspace;

/// Kills in a short run, and in a long one.
const FEW: u32 = 2;
const MANY: u32 = 10;

/// Kafka Connect with source connectors that write in transactions.
pub(super) fn connect(root: &Path) -> Result<()> {
    check(root, "connect", 3, FEW)
}

pub(super) fn connect_long(root: &Path) -> Result<()> {
    on_one_and_three(root, "connect")
}

/// Kafka Streams with a join and its state.
pub(super) fn streams(root: &Path) -> Result<()> {
    check(root, "streams", 3, FEW)
}

pub(super) fn streams_long(root: &Path) -> Result<()> {
    on_one_and_three(root, "streams")
}

/// Kafka's smoke test of Streams, with Java and Rust clients in one group.
pub(super) fn streams_smoke(root: &Path) -> Result<()> {
    check_example(root, "streams-smoke", "checker", &[])
}

/// An application moves from two Java instances to a Rust instance, and one Java instance returns.
pub(super) fn streams_migration(root: &Path) -> Result<()> {
    check_example(root, "streams-mixed", "checker", &["migration"])
}

/// Java and Rust instances in a streams group, and the tools for it.
pub(super) fn streams_group(root: &Path) -> Result<()> {
    check_example(root, "streams-mixed", "checker", &["streams-group"])
}

/// A streams group whose node changes from Apache Kafka to Klamm and back.
pub(super) fn streams_group_on_kafka(root: &Path) -> Result<()> {
    check_example(root, "streams-mixed", "checker", &["streams-group-kafka"])
}

/// Kills of Java instances, Rust instances and brokers, with exactly-once.
pub(super) fn streams_kills(root: &Path) -> Result<()> {
    check_example(root, "streams-mixed", "checker", &["kills", "36"])
}

/// Invalid records, topics, permissions and state directories for `klamm-streams`.
pub(super) fn streams_bad_input(root: &Path) -> Result<()> {
    check_example(root, "streams-bad-input", "checker", &[])
}

/// Runs `streams` or `connect` on a cluster where it has only the ACLs that it needs.
pub(super) fn least_privilege(root: &Path, name: &str) -> Result<()> {
    workspace::run(python_check(root, name)?.args(["3", &FEW.to_string(), "--acls"]))
}

/// MirrorMaker 2 between Apache Kafka and Klamm, and an application that moves.
pub(super) fn mirror(root: &Path) -> Result<()> {
    check(root, "mirror", 1, 1)?;
    check(root, "mirror", 3, 1)
}

/// A group whose members change between the classic and the consumer protocol.
pub(super) fn members(root: &Path) -> Result<()> {
    check(root, "members", 1, 1)?;
    check(root, "members", 3, 1)
}

/// Apache Kafka's own copier and consumer of its system tests.
pub(super) fn copier(root: &Path) -> Result<()> {
    on_one_and_three(root, "copier")
}

/// Three client libraries at their defaults, where Klamm deliberately differs from Apache Kafka.
pub(super) fn departures(root: &Path) -> Result<()> {
    workspace::run(python_check(root, "departures")?.args(["klamm", "kafka"]))
}

fn on_one_and_three(root: &Path, name: &str) -> Result<()> {
    check(root, name, 1, MANY)?;
    check(root, name, 3, MANY)
}

/// Runs `tests/compat/NAME/main.py` on a cluster of so many nodes.
fn check(root: &Path, name: &str, nodes: u32, kills: u32) -> Result<()> {
    workspace::run(python_check(root, name)?.args([nodes.to_string(), kills.to_string()]))
}
