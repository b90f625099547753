//! Plans a new test cluster: the number of brokers, and their ports.

use std::fs::{self, File};
use std::path::Path;

use anyhow::{Context, Result, anyhow, bail};
use context::random::Random;
use daemon::ports;
use process::control::number;
use process::failure::message;
use process::private_files;
use terminal::arguments::{OptionSpec, Values};

use super::create::create_nodes;
use super::directory::{ClusterDirectory, lock};
use super::properties::{HOST, Properties};
use crate::credentials::NodeNames;
use crate::draft;
use crate::replicas::Replicas;

pub(super) const NODES: OptionSpec =
    OptionSpec::optional("nodes", "NUMBER", "The number of brokers in a new cluster. Default: 3.");

pub(super) const PORT: OptionSpec = OptionSpec::optional(
    "port",
    "PORT",
    "The port of the first broker of a new cluster, on 127.0.0.1. The other brokers use the ports \
     above it, and the controllers those below. Default: 9092.",
);

pub(super) const SECURE: OptionSpec = OptionSpec::flag(
    "secure",
    "Secure a new cluster with TLS, SCRAM and ACLs. Its directory gets a certificate authority \
     and the client file admin.properties.",
);

/// The highest broker id, and thus the largest number of brokers.
pub(super) const BROKERS_MAX: u16 = 99;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Plan {
    broker_count: u16,
    /// The client port of the first broker.
    port: u16,
    is_secure: bool,
}

impl Plan {
    /// Reads the plan from the options. Fails if a number is out of range.
    pub(super) fn of(values: &Values) -> Result<Self> {
        let broker_count = number(values, NODES.long, 3, 1..=BROKERS_MAX)?;
        // The controllers use the ports below the first port, and the brokers the ports above.
        let first = controller_count(broker_count) + 1;
        let port = number(values, PORT.long, 9092, first..=u16::MAX - broker_count + 1)?;
        Ok(Self { broker_count, port, is_secure: values.has(SECURE.long) })
    }

    /// Checks that the given options match an existing cluster, so that the command that created
    /// the cluster can also start it again. Fails if the number of brokers or the port differs, or
    /// if `--secure` is given for an unsecured cluster.
    pub(super) fn check_same(&self, cluster: &ClusterDirectory, values: &Values) -> Result<()> {
        if self.is_secure && !cluster.is_secure() {
            bail!(
                "the cluster in {} was created without --secure; to secure it, see \
                 docs/security/migration.md, or create another one with --data \
                 DIRECTORY",
                cluster.path.display()
            );
        }
        let broker_count = cluster.brokers().count();
        if values.has(NODES.long) && usize::from(self.broker_count) != broker_count {
            let (shown, wanted) = (cluster.path.display(), self.broker_count);
            bail!(
                "the number of brokers in {shown} is {broker_count}, not {wanted}; `klamm cluster \
                 add` adds one"
            );
        }
        if values.has(PORT.long)
            && let Some(first) = cluster.brokers().next()
            && let port = first.port()?
            && port != self.port
        {
            let file = first.config_file();
            bail!("{first} has port {port}, not {}; {} says so", self.port, file.display());
        }
        Ok(())
    }

    /// Creates the cluster in an empty or missing directory, and locks the directory. If a port is
    /// taken or the directory cannot be used, fails and leaves nothing behind.
    pub(super) fn create(&self, path: &Path) -> Result<(ClusterDirectory, File)> {
        let nodes = self.nodes();
        for node in &nodes {
            let free =
                node.listeners().try_for_each(|(name, port)| ports::check_free(name, HOST, port));
            free.map_err(|error| {
                let other = self.port.checked_add(1000).unwrap_or_else(|| self.port - 1000);
                anyhow!(
                    "{}; `klamm cluster start --port {other}` uses other ports",
                    message(&error)
                )
            })?;
        }
        let is_there = path.exists();
        let context = || format!("create cluster in {}", path.display());
        private_files::ensure_folder(path).with_context(context)?;
        let created = self.fill(path, &nodes).with_context(context);
        if created.is_err() && !is_there {
            // The failed attempt has left the directory empty.
            let _ = fs::remove_dir(path);
        }
        created
    }

    fn fill(&self, path: &Path, nodes: &[Properties]) -> Result<(ClusterDirectory, File)> {
        let lock = lock(path)?;
        if !draft::is_empty(path)? {
            bail!("the directory is not empty, and there is no cluster in it");
        }
        if self.is_secure {
            private_files::restrict_folder(path)?;
        }
        let cluster_id = Random::from_system()?.uuid().to_string();
        create_nodes(path, &cluster_id, nodes)?;
        Ok((ClusterDirectory::open(path)?, lock))
    }

    fn nodes(&self) -> Vec<Properties> {
        let quorum_ports = (1..=controller_count(self.broker_count)).map(|id| self.port - id);
        let quorum_ports: Vec<_> = quorum_ports.collect();
        let super_user_ids = (1..=i32::from(self.broker_count)).collect();
        let names = NodeNames::Own { super_user_ids };
        let nodes =
            (1..=self.broker_count).zip(self.port..=u16::MAX).map(|(id, port)| Properties {
                id,
                port,
                controller_port: quorum_ports.get(usize::from(id) - 1).copied(),
                quorum_ports: quorum_ports.clone(),
                replicas: Replicas::of_brokers(self.broker_count),
                is_secure: self.is_secure,
                names: names.clone(),
            });
        nodes.collect()
    }
}

/// Returns the number of brokers that are also controllers. Three controllers survive one failure.
/// Two controllers would both have to run, so a smaller cluster gets only one.
pub(crate) const fn controller_count(broker_count: u16) -> u16 {
    if broker_count < 3 { 1 } else { 3 }
}

#[cfg(test)]
mod tests {
    use terminal::arguments::jopt;

    use super::*;

    fn plan(line: &str) -> Result<Plan> {
        let arguments: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
        Plan::of(&jopt::parse(&[NODES, PORT], &arguments).unwrap().values)
    }

    #[test]
    fn brokers_have_ports_in_a_row_and_the_controllers_among_them_those_before() {
        let check = |line: &str, expected: &[(u16, u16, Option<u16>)], quorum_ports: &[u16]| {
            let nodes = plan(line).unwrap().nodes();
            let ports = nodes.iter().map(|node| (node.id, node.port, node.controller_port));
            assert_eq!(ports.collect::<Vec<_>>(), expected, "{line}");
            assert!(nodes.iter().all(|node| node.quorum_ports == quorum_ports));
        };
        let three = [(1, 9092, Some(9091)), (2, 9093, Some(9090)), (3, 9094, Some(9089))];
        check("", &three, &[9091, 9090, 9089]);
        let four = [&three[..], &[(4, 9095, None)]].concat();
        check("--nodes 4", &four, &[9091, 9090, 9089]);
        check("--nodes 2 --port 2", &[(1, 2, Some(1)), (2, 3, None)], &[1]);
        check("--nodes 1 --port 65535", &[(1, 65535, Some(65534))], &[65534]);
    }

    #[test]
    fn numbers_out_of_range_are_refused() {
        let check = |line: &str, message: &str| {
            assert_eq!(plan(line).unwrap_err().to_string(), message);
        };
        check("--nodes 0", "--nodes takes a number from 1 to 99, not `0`");
        check("--nodes 1000", "--nodes takes a number from 1 to 99, not `1000`");
        check("--nodes three", "--nodes takes a number from 1 to 99, not `three`");
        check("--port 0", "--port takes a number from 4 to 65533, not `0`");
        check("--port 65534", "--port takes a number from 4 to 65533, not `65534`");
    }
}
