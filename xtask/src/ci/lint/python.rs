//! Lints Python files with a pinned ruff, installed into a virtual environment below `target`.

use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};

use crate::workspace;

const RUFF_VERSION: &str = "0.17.8";
/// Pyflakes, flake8-bugbear, and the pycodestyle rules that are not about formatting.
const RULES: &str = "F,B,E4,E7,E9";

pub(super) fn lint(root: &Path, paths: &[&str]) -> Result<()> {
    let environment = root.join(format!("target/lint/ruff-{RUFF_VERSION}"));
    let ruff = environment.join("bin/ruff");
    if !ruff.exists() {
        install(&environment).context("install ruff, which needs Python 3 with venv")?;
    }
    let options = ["check", "--isolated", "--no-cache", "--select", RULES, "--"];
    workspace::run(Command::new(ruff).args(options).args(paths).current_dir(root))
}

fn install(environment: &Path) -> Result<()> {
    workspace::run(Command::new("python3").args(["-m", "venv"]).arg(environment))?;
    let mut pip = Command::new(environment.join("bin/pip"));
    pip.args(["install", "--quiet", "--disable-pip-version-check"]);
    workspace::run(pip.arg(format!("ruff=={RUFF_VERSION}")))
}
