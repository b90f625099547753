//! The commands of a server program, and the settings with which its nodes are run.

use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result};

use crate::workspace;

/// The script that runs Apache Kafka's programs.
pub(crate) const RUN_KAFKA: &str = "tests/compat/kafka/run";

const CLUSTER_ID: &str = "iykqZaBdSNekMPfftoQUpg";
const CONFIGURATION: &str = "server.properties";

/// The differences between the nodes of compatibility tests and those of benchmarks.
pub(crate) struct Profile {
    /// Environment variables of all programs of Apache Kafka.
    pub(crate) kafka_variables: &'static [(&'static str, &'static str)],
    /// Additional variables of its server.
    pub(crate) kafka_server_variables: &'static [(&'static str, &'static str)],
    /// Succeeds once the node at this address is ready.
    pub(crate) probe: fn(SocketAddr) -> Result<()>,
    pub(crate) poll_interval: Duration,
    pub(crate) start_timeout: Duration,
    pub(crate) stop_timeout: Duration,
    /// The exit code that is required after SIGTERM, if any.
    pub(crate) exit_code: Option<i32>,
}

/// The command line that a program understands.
#[derive(Clone)]
pub(crate) enum Product {
    Klamm,
    /// Without a version, the default release of [`RUN_KAFKA`].
    Kafka {
        version: Option<&'static str>,
    },
    /// `benches/null-server`, which has no tools and reads no configuration.
    Null {
        partitions: u32,
        /// Further arguments.
        arguments: Vec<String>,
    },
}

#[derive(Clone)]
pub(crate) struct Program {
    pub(super) profile: &'static Profile,
    product: Product,
    path: PathBuf,
    wrapper: Vec<String>,
    /// The lines that the configuration of a single node has in addition to the usual lines.
    pub(super) single_node_properties: &'static str,
}

impl Program {
    pub(crate) const fn new(product: Product, path: PathBuf, profile: &'static Profile) -> Self {
        Self { profile, product, path, wrapper: Vec::new(), single_node_properties: "" }
    }

    pub(crate) fn with_single_node_properties(&self, properties: &'static str) -> Self {
        Self { single_node_properties: properties, ..self.clone() }
    }

    /// The program with a command, such as `env`, that executes its server in the same process.
    pub(crate) fn with_wrapper(&self, wrapper: Vec<String>) -> Self {
        Self { wrapper, ..self.clone() }
    }

    pub(crate) fn with_product(&self, product: Product, profile: &'static Profile) -> Self {
        Self { profile, product, ..self.clone() }
    }

    pub(crate) const fn is_java(&self) -> bool {
        matches!(self.product, Product::Kafka { .. })
    }

    pub(crate) const fn is_null(&self) -> bool {
        matches!(self.product, Product::Null { .. })
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// A tool, by the words of Klamm's command: `["server", "start"]` is Kafka's
    /// `kafka-server-start`.
    pub(crate) fn tool(&self, words: &[&str]) -> Command {
        let mut command = Command::new(&self.path);
        if let Product::Kafka { version } = self.product {
            command.arg(format!("kafka-{}", words.join("-")));
            command.envs(self.profile.kafka_variables.iter().copied());
            command.envs(version.map(|version| ("KAFKA_VERSION", version)));
        } else {
            command.args(words);
        }
        command
    }

    /// Writes the configuration of a node into `folder`, and formats its log directories with
    /// these options of the storage tool.
    ///
    /// # Errors
    /// When the disk or the tool fails.
    pub(crate) fn format(&self, folder: &Path, properties: &str, options: &[&str]) -> Result<()> {
        fs::create_dir_all(folder).context("create a folder for a node")?;
        let configuration = folder.join(CONFIGURATION);
        fs::write(&configuration, properties).context("write server.properties")?;
        if self.is_null() {
            return fs::create_dir_all(folder.join("data")).context("create a folder for data");
        }
        let mut storage = self.tool(&["storage"]);
        storage.args(["format", "--cluster-id", CLUSTER_ID]).args(options);
        workspace::output(storage.arg("--config").arg(configuration))?;
        Ok(())
    }

    /// The command that runs the formatted node in `folder`.
    pub(super) fn server(&self, folder: &Path, port: u16) -> Command {
        let server = self.unwrapped_server(folder, port);
        let Some((wrapper, arguments)) = self.wrapper.split_first() else {
            return server;
        };
        let mut command = Command::new(wrapper);
        command.args(arguments).arg(server.get_program()).args(server.get_args());
        command.envs(server.get_envs().filter_map(|(name, value)| Some((name, value?))));
        command
    }

    fn unwrapped_server(&self, folder: &Path, port: u16) -> Command {
        if let Product::Null { partitions, arguments } = &self.product {
            let mut command = Command::new(&self.path);
            command.args(["--port", &port.to_string(), "--data"]).arg(folder.join("data"));
            command.args(["--partitions", &partitions.to_string()]).args(arguments);
            return command;
        }
        let mut command = self.tool(&["server", "start"]);
        command.arg(folder.join(CONFIGURATION));
        if self.is_java() {
            command.envs(self.profile.kafka_server_variables.iter().copied());
        }
        command
    }
}
