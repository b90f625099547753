//! TLS, SASL and ACLs with Kafka's own clients and tools, and with nodes of Apache Kafka. The
//! checks are the Python programs in the folders of `tests/compat` that the functions name.

use std::path::Path;

use anyhow::Result;

use super::{NEXT_KAFKA, python_check};
use crate::workspace;

/// Logins of client libraries, which must have the same outcomes as on Apache Kafka.
pub(super) fn sasl(root: &Path) -> Result<()> {
    check(root, "sasl", &[])
}

pub(super) fn sasl_long(root: &Path) -> Result<()> {
    check(root, "sasl", &["--full"])
}

/// Three nodes and their clients with GSSAPI, and a KDC on loopback.
pub(super) fn kerberos(root: &Path) -> Result<()> {
    check(root, "kerberos", &[])
}

/// A sample of the matrix of ACLs and requests, whose outcomes must be those of Apache Kafka.
pub(super) fn acls(root: &Path) -> Result<()> {
    check(root, "acls", &[])
}

pub(super) fn acls_long(root: &Path) -> Result<()> {
    check(root, "acls", &["--full"])
}

/// Three nodes with mutual TLS on every listener.
pub(super) fn tls(root: &Path) -> Result<()> {
    check(root, "tls", &["klamm", "klamm", "klamm"])
}

/// The same with nodes of both kinds in one cluster.
pub(super) fn tls_mixed(root: &Path) -> Result<()> {
    check(root, "tls", &["klamm", "kafka", "klamm"])?;
    check(root, "tls", &["kafka", "klamm", "kafka"])
}

/// A running cluster moves from PLAINTEXT to `SASL_SSL` with ACLs.
pub(super) fn securing(root: &Path) -> Result<()> {
    check(root, "securing", &["dynamic"])
}

/// The same with both kinds of quorum, and the way back.
pub(super) fn securing_long(root: &Path) -> Result<()> {
    check(root, "securing", &["dynamic", "--and-back"])?;
    check(root, "securing", &["static", "--and-back"])
}

/// Klamm takes over a secured cluster of Apache Kafka's default release, and hands it back.
pub(super) fn takeover(root: &Path) -> Result<()> {
    workspace::run(&mut python_check(root, "takeover")?)
}

fn check(root: &Path, name: &str, arguments: &[&str]) -> Result<()> {
    workspace::run(python_check(root, name)?.args(arguments).env("KAFKA_VERSION", NEXT_KAFKA))
}
