//! Runs the script of a scenario, as the header of `.ci/checks.txt` defines it.

use std::path::Path;

use anyhow::{Context, Result};

use super::{fetch_kafka, python_check};
use crate::workspace;

/// One run of `tests/compat/FOLDER/main.py`.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Run<'a> {
    pub(crate) folder: &'a str,
    arguments: Vec<&'a str>,
    kafka_version: Option<&'a str>,
}

/// Reads the runs of a script.
///
/// # Errors
/// When a run is empty.
pub(crate) fn parse(script: &str) -> Result<Vec<Run<'_>>> {
    let chosen = script.strip_prefix("KAFKA_VERSION=").and_then(|rest| rest.split_once(' '));
    let (kafka_version, runs) =
        chosen.map_or((None, script), |(version, runs)| (Some(version), runs));
    let runs = runs.split(';').map(|run| {
        let mut words = run.split_whitespace();
        let folder = words.next().with_context(|| format!("read `{script}`: a run is empty"))?;
        Ok(Run { folder, arguments: words.collect(), kafka_version })
    });
    runs.collect()
}

pub(super) fn run(root: &Path, script: &str) -> Result<()> {
    for Run { folder, arguments, kafka_version } in parse(script)? {
        if folder.starts_with("connect-") {
            fetch_kafka(root)?;
        }
        let mut command = python_check(root, folder)?;
        for argument in arguments {
            match argument.strip_prefix("example:") {
                Some(name) => command.arg(workspace::built_example(root, name)?),
                None => command.arg(argument),
            };
        }
        workspace::run(command.envs(kafka_version.map(|version| ("KAFKA_VERSION", version))))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_release_of_kafka_applies_to_every_run() {
        let run = |arguments| Run { folder: "tls", arguments, kafka_version: Some("4.4.0") };
        let runs = parse("KAFKA_VERSION=4.4.0 tls a b; tls").unwrap();
        assert_eq!(runs, [run(vec!["a", "b"]), run(Vec::new())]);
        assert!(parse("tls;").is_err());
    }
}
