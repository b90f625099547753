//! The Helm chart, in the format of `helm package`. It is a plain archive, so Helm is not needed.

use std::process::Command;

use anyhow::Result;

use super::{Dist, VERSION};
use crate::workspace::run;

pub(super) fn build(dist: &Dist<'_>) -> Result<()> {
    let scratch = dist.scratch()?;
    run(Command::new("cp").arg("-R").arg(dist.root.join("packaging/helm/klamm")).arg(&scratch))?;
    run(Command::new("cp").arg(dist.root.join("LICENSE")).arg(scratch.join("klamm")))?;
    let archive = dist.folder.join(format!("klamm-{VERSION}.tgz"));
    let options = ["--owner=0", "--group=0", "--sort=name", "-czf"];
    run(Command::new("tar").args(options).arg(archive).arg("klamm").current_dir(scratch))
}
