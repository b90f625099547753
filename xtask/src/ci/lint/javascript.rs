//! Lints JavaScript files with a pinned ESLint and its recommended rules, and checks the JSDoc
//! types of the console's pages with TypeScript. Both are installed below `target`.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};

use crate::workspace;

const PACKAGES: [&str; 4] =
    ["eslint@9.39.5", "@eslint/js@9.39.5", "globals@17.15.1", "typescript@5.9.3"];

/// Written next to the packages that it imports. As a tracked file it would need linting itself, so
/// every CI run would install ESLint.
const CONFIG: &str = r#"import js from "@eslint/js";
import globals from "globals";

export default [
  js.configs.recommended,
  { ignores: ["crates/console/web/**"], languageOptions: { globals: globals.node } },
  { files: ["**/console/**/*.{js,mjs}"], languageOptions: { globals: globals.browser } },
  { files: ["**/!(*.*)"] }, // Scripts without an extension.
];
"#;

pub(super) fn lint(root: &Path, paths: &[&str]) -> Result<()> {
    let folder = root.join("target/lint/eslint");
    install(&folder).context("install ESLint, which needs Node.js with npm")?;
    let config = folder.join("eslint.config.mjs");
    fs::write(&config, CONFIG).with_context(|| format!("write {}", config.display()))?;
    let mut eslint = Command::new(folder.join("node_modules/.bin/eslint"));
    eslint.arg("--config").arg(config).args(["--max-warnings", "0", "--"]);
    workspace::run(eslint.args(paths).current_dir(root))?;
    let mut tsc = Command::new(folder.join("node_modules/.bin/tsc"));
    workspace::run(tsc.args(["--project", "crates/console/jsconfig.json"]).current_dir(root))
}

/// Installs the packages, unless an earlier run has completed that for the same versions.
fn install(folder: &Path) -> Result<()> {
    let marker = folder.join("installed");
    let packages = PACKAGES.join("\n");
    if fs::read_to_string(&marker).is_ok_and(|installed| installed == packages) {
        return Ok(());
    }
    fs::create_dir_all(folder).with_context(|| format!("create {}", folder.display()))?;
    let mut npm = Command::new("npm");
    npm.args(["install", "--save-exact", "--ignore-scripts", "--no-audit", "--no-fund"]);
    workspace::run(npm.arg("--prefix").arg(folder).args(PACKAGES))?;
    fs::write(&marker, packages).with_context(|| format!("write {}", marker.display()))
}
