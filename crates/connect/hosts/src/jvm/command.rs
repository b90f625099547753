//! The command that starts a JVM with the embedded host.
//!
//! Options are passed in a private file, because `KAFKA_OPTS` often contains passwords.

use std::io::{self, Write};
use std::path::Path;

use connect_api::ConfigMap;
use tempfile::TempPath;
use tokio::process::Command;

use super::installation::Installation;
use crate::parent::Launch;
use crate::wire::Setup;

/// Built by `java/build`, and committed so that building Klamm needs no JDK.
const HOST_JAR: &[u8] = include_bytes!("../../java/host.jar");
const MAIN_CLASS: &str = "klamm.connect.Main";
/// The limit of Kafka's scripts, so a plugin that fits into a Java worker fits here.
const DEFAULT_HEAP: &str = "-Xmx2G";
/// Without shared performance data, a killed JVM leaves no file behind.
const BASE_OPTIONS: &str =
    "-XX:+ExitOnOutOfMemoryError -XX:+PerfDisableSharedMem -Djava.awt.headless=true";

pub(super) struct JavaCommand {
    installation: Installation,
    options: Vec<String>,
    extra_classpath: Option<String>,
}

impl JavaCommand {
    pub(super) fn new(
        installation: Installation,
        worker: &ConfigMap,
        environment: &ConfigMap,
    ) -> Self {
        let variable = |name| environment.get(name).filter(|value| !value.trim().is_empty());
        let heap = worker.get("klamm.java.heap.opts").or(variable("KAFKA_HEAP_OPTS"));
        let lists = [
            Some(BASE_OPTIONS),
            heap.or(Some(DEFAULT_HEAP)),
            variable("KAFKA_JVM_PERFORMANCE_OPTS"),
            variable("KAFKA_OPTS"),
        ];
        let options = lists.into_iter().flatten().flat_map(str::split_whitespace);
        let options = options.map(str::to_owned).collect();
        Self { installation, options, extra_classpath: variable("CLASSPATH").map(str::to_owned) }
    }

    /// `label` identifies the JVM in a list of processes.
    pub(super) fn launch(&self, label: &str, setup: Setup) -> io::Result<Launch> {
        let jar = private_file(".jar", HOST_JAR)?;
        let options: String = self.options.iter().map(|option| quoted_line(option)).collect();
        let options = private_file(".options", options.as_bytes())?;
        let mut command = Command::new(&self.installation.java);
        if setup.java_plugins.is_none() {
            // A scan ends before optimized code would pay off.
            command.arg("-XX:TieredStopAtLevel=1");
        }
        command.arg(format!("@{}", options.display()));
        command.args(["-cp", &self.classpath(&jar), MAIN_CLASS, label]);
        Ok(Launch { command, setup, startup_files: vec![jar, options] })
    }

    fn classpath(&self, jar: &Path) -> String {
        let extra = self.extra_classpath.as_ref().map(|extra| format!("{extra}:"));
        let libs = self.installation.libs.display();
        format!("{}:{}{libs}/*", jar.display(), extra.unwrap_or_default())
    }
}

fn private_file(suffix: &str, content: &[u8]) -> io::Result<TempPath> {
    let mut file = tempfile::Builder::new().prefix("klamm-connect-").suffix(suffix).tempfile()?;
    file.write_all(content)?;
    Ok(file.into_temp_path())
}

fn quoted_line(option: &str) -> String {
    format!("\"{}\"\n", option.replace('\\', r"\\").replace('"', "\\\""))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::fs;

    use aws_lc_rs::digest::{SHA256, digest};
    use base64::prelude::{BASE64_STANDARD, Engine};

    use super::*;

    /// The comment at the end of the jar is the digest of its sources.
    #[test]
    fn the_jar_was_built_from_the_current_sources() {
        let files = fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/java/src")).unwrap();
        let files: BTreeSet<_> = files.map(|file| file.unwrap().path()).collect();
        let sources: Vec<u8> = files.iter().flat_map(|file| fs::read(file).unwrap()).collect();
        let expected = BASE64_STANDARD.encode(digest(&SHA256, &sources));
        assert!(HOST_JAR.ends_with(expected.as_bytes()), "run crates/connect/hosts/java/build");
    }
}
