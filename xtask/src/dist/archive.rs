//! A tar archive with the layout of Apache Kafka's: `bin/kafka-topics.sh`, `config` and so on.

use std::env::consts::{ARCH, OS};
use std::fs;
use std::process::Command;

use anyhow::{Context, Result};

use super::{Dist, VERSION};
use crate::workspace::run;

const CONTENT: [&str; 7] =
    ["CHANGELOG.md", "COMPAT.md", "LICENSE", "NOTICE", "config", "docs", "packaging/compose"];

pub(super) fn build(dist: &Dist<'_>) -> Result<()> {
    let name = format!("klamm-{VERSION}-{OS}-{ARCH}");
    let scratch = dist.scratch()?;
    let top = scratch.join(&name);
    let bin = top.join("bin");
    let program = bin.join("klamm");
    fs::create_dir_all(&bin).with_context(|| format!("create {}", bin.display()))?;
    run(Command::new("strip").arg("-o").arg(&program).arg(dist.program()?))?;
    let links = ["links", "--target", "klamm", "--suffix", ".sh", "--zookeeper"];
    run(Command::new(&program).args(links).arg(&bin))?;
    let content = CONTENT.map(|path| dist.root.join(path));
    run(Command::new("cp").arg("-R").args(content).arg(dist.licenses()?).arg(&top))?;
    let archive = dist.folder.join(format!("{name}.tar.gz"));
    let options = ["--owner=0", "--group=0", "--sort=name", "-czf"];
    run(Command::new("tar").args(options).arg(archive).arg(name).current_dir(scratch))
}
