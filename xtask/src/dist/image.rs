//! The container image, as a compressed archive for `docker load`.

use std::env::consts::ARCH;
use std::process::Command;

use anyhow::Result;

use super::{Dist, VERSION};
use crate::workspace::run;

pub(super) fn build(dist: &Dist<'_>) -> Result<()> {
    let archive = dist.folder.join(format!("klamm-image-{VERSION}-{ARCH}.tar"));
    let mut build = Command::new(dist.root.join("packaging/image/build"));
    run(build.arg(dist.program()?).arg(&archive).arg(dist.licenses()?))?;
    run(Command::new("zstd").args(["-19", "-T0", "--quiet", "--force", "--rm"]).arg(archive))
}
