//! The container image and the other ways to install Klamm. The checks are Python programs in
//! `tests/compat`, and most of them need root.

use std::path::Path;

use anyhow::Result;

use super::{program, python_check, run_python};
use crate::stages::Stage;
use crate::{dist, workspace};

pub(super) const SCENARIOS: &[Stage] =
    &[Stage { name: "monitoring", work: |root| run_python(root, "monitoring", &[]) }];

/// The first three are short, but need root.
pub(super) const LONG_SCENARIOS: &[Stage] = &[
    Stage { name: "image", work: |root| run_python(root, "image", &[]) },
    Stage { name: "image-variables", work: |root| run_python(root, "image-variables", &[]) },
    Stage { name: "helm", work: |root| run_python(root, "helm", &[]) },
    Stage { name: "image-long", work: |root| run_python(root, "image", &["long"]) },
    Stage {
        name: "image-variables-long",
        work: |root| run_python(root, "image-variables", &["long"]),
    },
    Stage { name: "helm-long", work: |root| run_python(root, "helm", &["long"]) },
    Stage { name: "monitoring-long", work: |root| run_python(root, "monitoring", &["long"]) },
    Stage { name: "debian", work: debian },
];

fn debian(root: &Path) -> Result<()> {
    let program = program::built(root, "klamm")?.display().to_string();
    dist::run(root, &["debian".to_owned(), "--program".to_owned(), program])?;
    workspace::run(python_check(root, "debian")?.arg(root.join("target/dist")))
}
