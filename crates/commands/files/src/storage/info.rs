//! `klamm storage info`: the log directories, their `meta.properties`, and problems with them.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::Result;
use broker::node::NodeDirectories;
use daemon::node_files;
use process::runtime;
use storage::checkpoint::{MetaProperties, MetaPropertiesVersion};
use storage::directories::read_meta_properties;
use storage::disk::{self, Disk};
use terminal::json_line::Object;
use terminal::output::Output;

/// The result of reading the directories.
#[derive(Debug, Default)]
struct Findings {
    directories: Vec<Directory>,
    problems: Vec<String>,
}

/// A log directory that exists.
#[derive(Debug)]
struct Directory {
    path: PathBuf,
    /// None if it is not formatted.
    meta: Option<MetaProperties>,
}

/// Prints the state of the log directories of this configuration. Fails if there are problems.
pub(super) fn run(config: &Path, out: &mut dyn Output) -> Result<ExitCode> {
    let config = node_files::configuration(config)?;
    let directories = node_files::directories(&config);
    let disk = disk::for_command();
    let findings = runtime::block_on(async {
        let mut findings = inspect(disk.as_ref(), &directories).await;
        if findings.problems.is_empty() {
            let location = NodeDirectories::check_location(disk.as_ref(), &config);
            let problem = location.await.err().map(|error| error.to_string());
            findings.problems.extend(problem);
        }
        findings
    })?;
    out.rows(findings.objects(), || findings.text())?;
    Ok(match findings.problems.is_empty() {
        true => ExitCode::SUCCESS,
        false => ExitCode::FAILURE,
    })
}

async fn inspect(disk: &dyn Disk, directories: &[PathBuf]) -> Findings {
    let mut findings = Findings::default();
    for path in directories {
        if let Err(problem) = findings.inspect(disk, path).await {
            findings.problems.push(problem);
        }
    }
    let version = findings.meta().map(|meta| meta.version);
    if version == Some(MetaPropertiesVersion::Zero) {
        findings.problems.push(
            "The kafka configuration file appears to be for a cluster in KRaft mode, but the \
             directories are formatted for legacy mode."
                .to_owned(),
        );
    }
    findings
}

impl Findings {
    async fn inspect(&mut self, disk: &dyn Disk, path: &Path) -> Result<(), String> {
        let shown = path.display();
        match fs::metadata(path) {
            Err(_) => return Err(format!("{shown} does not exist")),
            Ok(found) if !found.is_dir() => return Err(format!("{shown} is not a directory")),
            Ok(_) => {}
        }
        self.directories.push(Directory { path: path.to_owned(), meta: None });
        let file = path.join(MetaProperties::FILE_NAME);
        let loaded = read_meta_properties(disk, path).await;
        let loaded =
            loaded.map_err(|error| format!("Error loading {}: {error}", file.display()))?;
        let meta = loaded.ok_or_else(|| format!("{shown} is not formatted."))?;
        let mismatch = match self.meta() {
            Some(first) if first.cluster_id != meta.cluster_id => Some("cluster"),
            Some(first) if first.node_id != meta.node_id => Some("node"),
            _ => None,
        };
        if let Some(directory) = self.directories.last_mut() {
            directory.meta = Some(meta);
        }
        match mismatch {
            Some(what) => Err(format!("Mismatched {what} IDs between storage directories.")),
            None => Ok(()),
        }
    }

    /// The properties of the first formatted directory.
    fn meta(&self) -> Option<&MetaProperties> {
        self.directories.iter().find_map(|each| each.meta.as_ref())
    }

    /// An object for each directory, and one for each problem.
    fn objects(&self) -> impl Iterator<Item = Object> {
        let problems = self.problems.iter();
        let problems = problems.map(|problem| Object::new().with("error", problem.as_str()));
        self.directories.iter().map(Directory::object).chain(problems)
    }

    fn text(&self) -> String {
        let directories = self.directories.iter();
        let directories: Vec<_> = directories.map(|each| each.path.display()).collect();
        let mut text = match directories.len() {
            0 => String::new(),
            1 => list("Found log directory:", &directories),
            _ => list("Found log directories:", &directories),
        };
        if let Some(meta) = self.meta() {
            text.push_str(&format!("Found metadata: {{{}}}\n\n", properties_of(meta)));
        }
        text.push_str(&match self.problems.len() {
            0 => String::new(),
            1 => list("Found problem:", &self.problems),
            _ => list("Found problems:", &self.problems),
        });
        text
    }
}

impl Directory {
    fn object(&self) -> Object {
        let meta = self.meta.as_ref();
        let directory_id = meta.and_then(|meta| meta.directory_id);
        Object::new()
            .with("logDir", self.path.display().to_string())
            .with("isFormatted", meta.is_some())
            .with("nodeId", meta.and_then(|meta| meta.node_id))
            .with("clusterId", meta.and_then(|meta| meta.cluster_id.clone()))
            .with("directoryId", directory_id.map(|id| id.to_string()))
    }
}

fn list<T: std::fmt::Display>(title: &str, items: &[T]) -> String {
    let items = items.iter().map(|item| format!("  {item}\n"));
    format!("{title}\n{}\n", items.collect::<String>())
}

/// The properties ordered by name, in the notation of Java's maps.
fn properties_of(meta: &MetaProperties) -> String {
    let (version, node_id) = match meta.version {
        MetaPropertiesVersion::Zero => ("0", "broker.id"),
        MetaPropertiesVersion::One => ("1", "node.id"),
    };
    let properties = BTreeMap::from([
        ("version", Some(version.to_owned())),
        (node_id, meta.node_id.map(|id| id.to_string())),
        ("cluster.id", meta.cluster_id.clone()),
        ("directory.id", meta.directory_id.map(|id| id.to_string())),
    ]);
    let present = properties.into_iter();
    let present = present.filter_map(|(key, value)| Some(format!("{key}={}", value?)));
    present.collect::<Vec<_>>().join(", ")
}
