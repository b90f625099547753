//! The examples, each started as its README says against a fresh node. A program of
//! `tests/compat/examples` uses them and checks the result.

use std::env;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};

use super::node::{Node, Server};
use super::{program, scratch};
use crate::workspace;

const FOLDER: &str = "tests/compat/examples";

/// Plays visitors of the shop in the languages that build quickly.
pub(super) fn visit_shop(root: &Path) -> Result<()> {
    check(root, Server::Klamm, "shop", &["spring", "python"])
}

/// Plays visitors of the shop in every language.
pub(super) fn visit_shops(root: &Path) -> Result<()> {
    check(root, Server::Klamm, "shop", &[])
}

/// Writes and rotates logs.
pub(super) fn rotate_logs(root: &Path) -> Result<()> {
    check(root, Server::Klamm, "logs", &[])
}

/// Watches the bank while its tellers are killed, on Klamm and on Apache Kafka.
pub(super) fn audit_bank(root: &Path) -> Result<()> {
    check(root, Server::Klamm, "bank", &[])?;
    check(root, Server::Kafka, "bank", &[])
}

/// Watches the workers of the job queue, on Klamm and on Apache Kafka.
pub(super) fn run_jobs(root: &Path) -> Result<()> {
    check(root, Server::Klamm, "jobs", &[])?;
    check(root, Server::Kafka, "jobs", &[])
}

/// Checks an example in these variants, or in all if there is none.
fn check(root: &Path, server: Server, example: &str, variants: &[&str]) -> Result<()> {
    let scratch = scratch(root, &format!("example-{example}"))?;
    let node = Node::start(root, server, &scratch)?;
    let klamm = program::built(root, "klamm")?;
    let beside = klamm.parent().context("find klamm: it lies in no folder")?;
    let others = env::var_os("PATH").unwrap_or_default();
    let folders = [beside.to_path_buf()].into_iter().chain(env::split_paths(&others));

    let mut program = Command::new("python3");
    program.arg(root.join(FOLDER).join(example).with_extension("py"));
    program.arg(node.address().to_string()).args(variants);
    program.env("PATH", env::join_paths(folders).context("put klamm in the path")?);
    program.env("KLAMM_PROFILES", scratch.join("profiles.json")).env_remove("KLAMM_PROFILE");
    program.env("PYTHONDONTWRITEBYTECODE", "1").current_dir(&scratch);
    workspace::run(&mut program)
        .with_context(|| format!("the node says:\n{}", node.last_words()))?;
    node.stop()
}
