//! `klamm links`: symbolic links to the program with the names of Apache Kafka's tools.
//!
//! Invariant: no file is replaced, and no link is created if any of the names is taken.

use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::{env, fs};

use anyhow::{Context, Result, bail, ensure};
use process::Control;
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::json_line::Object;
use terminal::output::Output;

use super::commands::{self, APACHE_ZOOKEEPER_SHELL};
use super::other_tools::ZOOKEEPER_TOOLS;
use super::run_class;

const TARGET: OptionSpec = OptionSpec::optional(
    "target",
    "PATH",
    "The target of the links, absolute or relative to DIRECTORY. Default: this program.",
);
const SUFFIX: OptionSpec =
    OptionSpec::optional("suffix", "SUFFIX", "Pass .sh for names such as kafka-topics.sh.");
const ZOOKEEPER: OptionSpec =
    OptionSpec::flag("zookeeper", "Include Apache ZooKeeper's zkServer and zkCli.");

pub(super) const CONTROL: Control = Control {
    about: "Creates links to this program with the names of Apache Kafka's tools. It never \
            replaces a file. Without DIRECTORY, it prints the names.",
    options: &[TARGET, SUFFIX, ZOOKEEPER, OptionSpec::HELP],
    operand: "[DIRECTORY]",
};

pub(super) fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let Some((values, directories)) = CONTROL.read_with_operands(call, out)? else {
        return Ok(ExitCode::SUCCESS);
    };
    let suffix = values.last(SUFFIX.long).unwrap_or_default();
    ensure!(["", ".sh"].contains(&suffix), "--suffix takes only .sh");
    let names = tool_names(values.has(ZOOKEEPER.long));
    let names = Vec::from_iter(names.iter().map(|name| format!("{name}{suffix}")));
    if let Some(directory) = directories.first() {
        let target = values.last(TARGET.long).map(PathBuf::from);
        let target = target.map_or_else(env::current_exe, Ok).context("find program")?;
        create(Path::new(directory), &names, &target)?;
    } else {
        let rows = names.iter().map(|name| Object::new().with("name", name.as_str()));
        out.rows(rows, || names.join("\n") + "\n")?;
    }
    Ok(ExitCode::SUCCESS)
}

fn tool_names(includes_zookeeper: bool) -> Vec<&'static str> {
    let commands = commands::all().filter(|command| match command.words {
        ["completions" | "console" | "links" | "man"] => false,
        ["apply" | "consume" | "export" | "produce"] => false,
        [_]
        | ["server", "start" | "stop"]
        | ["schema-registry", "stop"]
        | ["zookeeper", "shell"] => true,
        ["zookeeper", "server"] => includes_zookeeper,
        _ => false,
    });
    let mut names = Vec::from_iter(commands.map(|command| command.tool).chain(ZOOKEEPER_TOOLS));
    names.push(run_class::TOOL);
    names.extend(includes_zookeeper.then_some(APACHE_ZOOKEEPER_SHELL));
    names.sort_unstable();
    names
}

fn create(directory: &Path, names: &[String], target: &Path) -> Result<()> {
    fs::create_dir_all(directory).with_context(|| format!("create {}", directory.display()))?;
    let mut missing = Vec::from_iter(names.iter().map(|name| directory.join(name)));
    missing.retain(|path| !path.read_link().is_ok_and(|found| found == target));
    if let Some(taken) = missing.iter().find(|path| path.symlink_metadata().is_ok()) {
        bail!("create {}: it exists and is not a link to {}", taken.display(), target.display());
    }
    for path in missing {
        symlink(target, &path).with_context(|| format!("create {}", path.display()))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_names_of_apaches_tools_are_linked() {
        let names = tool_names(false);
        assert!(names.contains(&"kafka-topics") && names.contains(&"kafka-server-start"));
        assert!(!names.contains(&"kafka-man") && !names.contains(&"zkCli"));
        assert!(tool_names(true).contains(&"zkCli"));
    }

    #[test]
    fn linking_is_repeatable_and_replaces_nothing() {
        let scratch = tempfile::tempdir().unwrap();
        let directory = scratch.path().join("bin");
        let names = ["a", "b", "c"].map(str::to_owned);
        let link = |names| create(&directory, names, Path::new("klamm"));
        link(&names[..1]).unwrap();
        link(&names[..1]).unwrap();
        fs::write(directory.join("c"), "").unwrap();
        link(&names).unwrap_err();
        assert_eq!(fs::read_dir(&directory).unwrap().count(), 2);
    }
}
