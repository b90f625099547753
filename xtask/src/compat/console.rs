//! The web console in a browser, on Klamm and on Apache Kafka; see `tests/compat/console`.

use std::path::Path;

use anyhow::Result;

use super::python_check;
use crate::workspace;

pub(super) fn check(root: &Path, arguments: &[&str]) -> Result<()> {
    workspace::run(python_check(root, "console")?.args(arguments))
}
