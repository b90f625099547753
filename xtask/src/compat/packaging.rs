//! The container image and the other ways to install Klamm. The checks are Python programs in
//! `tests/compat`, and most of them need root.

use std::path::Path;

use anyhow::Result;

use super::python_check;
use crate::stages::Stage;
use crate::workspace;

pub(super) const SCENARIOS: &[Stage] =
    &[Stage { name: "image", work: |root| check(root, "image", &[]) }];

pub(super) const LONG_SCENARIOS: &[Stage] =
    &[Stage { name: "image-long", work: |root| check(root, "image", &["long"]) }];

fn check(root: &Path, name: &str, arguments: &[&str]) -> Result<()> {
    workspace::run(python_check(root, name)?.args(arguments))
}
