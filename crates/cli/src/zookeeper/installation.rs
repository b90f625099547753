//! The layout of a ZooKeeper installation around the link `bin/zkServer.sh`.
//!
//! Invariant: the scripts beside `zoo.cfg` are run or reported, never skipped, because they often
//! hold the security settings.

use std::env;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use process::environment;

use super::configuration::{Configuration, ENVIRONMENT_SCRIPTS, default_file};

/// The parent of the link's directory.
pub(super) fn home() -> PathBuf {
    let called = PathBuf::from(env::args_os().next().unwrap_or_default());
    let search_path = env::var_os("PATH").filter(|_| called.components().count() == 1);
    let directories = search_path.iter().flat_map(env::split_paths);
    let found = directories.map(|directory| directory.join(&called)).find(|link| link.exists());
    found.unwrap_or(called).with_file_name("..")
}

/// The configuration for the option `--config` and the argument after the verb.
pub(super) fn configuration(directory: Option<&str>, file: Option<&str>) -> Result<Configuration> {
    let named = directory.map(PathBuf::from).or_else(|| env::var_os("ZOOCFGDIR").map(Into::into));
    let mut installed = ["conf", "etc/zookeeper"].into_iter().map(|path| home().join(path));
    let found = named.or_else(|| installed.find(|path| path.is_dir()));
    let variables = found.as_deref().map_or_else(|| Ok(environment::variables()), run_scripts)?;
    let mut configuration = Configuration { file: None, overrides: Vec::new(), variables };
    let in_directory = |name: &str| found.clone().unwrap_or_default().join(name);
    configuration.file = match file.or(configuration.variable("ZOOCFG")) {
        Some(path) if path.contains('/') => Some(path.into()),
        Some(name) => Some(in_directory(name)),
        None if directory.is_some() || found.is_some() && in_directory("zoo.cfg").exists() => {
            Some(in_directory("zoo.cfg"))
        }
        // Only a container runs without a file. Elsewhere the server would start with no data.
        None if configuration.has_image_variables() => default_file(),
        None => default_file().or(Some(found.unwrap_or(home().join("conf")).join("zoo.cfg"))),
    };
    Ok(configuration)
}

/// The environment after the scripts, including the variables that they do not export.
fn run_scripts(directory: &Path) -> Result<Vec<(String, String)>> {
    let scripts = ENVIRONMENT_SCRIPTS.map(|name| directory.join(name));
    let scripts = Vec::from_iter(scripts.into_iter().filter(|script| script.exists()));
    if scripts.is_empty() {
        return Ok(environment::variables());
    }
    let program = r#"set -a
        for file; do "$BASH" -n "$file" || exit; . "$file" >&2; done
        command -p env -0"#;
    let context = || format!("run {scripts:?} with bash");
    let mut command = Command::new("bash");
    command.args(["-c", program, "zkServer"]).args(&scripts).stderr(Stdio::inherit());
    command.env("ZOOCFGDIR", directory).env("ZOOKEEPER_PREFIX", home());
    let output = command.env("ZOOBINDIR", home().join("bin")).output().with_context(context)?;
    ensure!(!output.stdout.is_empty(), "{}: {}", context(), output.status);
    let text = String::from_utf8_lossy(&output.stdout);
    let variables = text.split('\0').filter_map(|entry| entry.split_once('='));
    Ok(variables.map(|(name, value)| (name.to_owned(), value.to_owned())).collect())
}
