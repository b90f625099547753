//! The layout of a cluster of real machines. The file `setup.conf` records the layout, so that a
//! later run can add nodes even if the folders of the installed nodes have been deleted.

use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use config::parse_properties;
use net::transport::Address;
use protocol::Uuid;

use super::machine::Machine;
use crate::credentials::{
    CLIENT_LISTENER, CONTROLLER_LISTENER, INTERNAL_LISTENER, NodeNames, node_settings,
};
use crate::replicas::Replicas;

pub(super) const LAYOUT_FILE: &str = "setup.conf";
const SUPER_USERS: &str = "super.user.ids";

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Layout {
    pub(super) cluster_id: Uuid,
    /// The directory on each machine into which its node's folder is copied.
    pub(super) install_dir: String,
    /// The directory on each machine that contains its node's log directory.
    pub(super) data_dir: String,
    /// The client port of nodes that specify no port.
    pub(super) port: u16,
    /// The number of nodes that the cluster began with, which decides its replication factor.
    pub(super) first_node_count: u16,
    /// The ids of the initial nodes, except for nodes that the operator has revoked. `None` if an
    /// earlier release has given all nodes the same certificate name.
    pub(super) super_user_ids: Option<Vec<i32>>,
    /// The nodes, in the order in which they were added.
    pub(super) machines: Vec<Machine>,
}

impl Layout {
    /// Reads the content of [`LAYOUT_FILE`].
    pub(super) fn parse(bytes: &[u8]) -> Result<Self> {
        let values = parse_properties(bytes)?;
        let value = |key: &str| values.get(key).with_context(|| format!("{key} is missing"));
        let ids = values.get(SUPER_USERS).map(|it| parse_ids(it)).transpose()?;
        let mut layout = Self {
            cluster_id: value("cluster.id")?.parse()?,
            install_dir: directory(value("install.dir")?)?,
            data_dir: directory(value("data.dir")?)?,
            port: value("port")?.parse()?,
            first_node_count: value("first.node.count")?.parse()?,
            super_user_ids: ids,
            machines: Vec::new(),
        };
        for text in value("nodes")?.split(' ') {
            let machine = Machine::parse(text, layout.port)?;
            let voter_id = values.get(&format!("directory.id.{}", machine.id));
            let voter_id = voter_id.map(|id| id.parse()).transpose()?;
            layout.add(Machine { voter_id, ..machine })?;
        }
        Ok(layout)
    }

    pub(super) fn text(&self) -> String {
        let Self { cluster_id, install_dir, data_dir, port, first_node_count, machines, .. } = self;
        let nodes = machines.iter().map(Machine::to_string).collect::<Vec<_>>().join(" ");
        let voters = self.voters().map(|(it, id)| format!("directory.id.{}={id}\n", it.id));
        let ids = self.super_user_ids.as_ref();
        let super_users = ids.map(|ids| format!("{SUPER_USERS}={}\n", list(ids.iter())));
        format!(
            "# Written by `klamm security setup`, which reads it to add nodes.\n\
             cluster.id={cluster_id}\ninstall.dir={install_dir}\ndata.dir={data_dir}\n\
             port={port}\nfirst.node.count={first_node_count}\nnodes={nodes}\n{}{}",
            super_users.unwrap_or_default(),
            voters.collect::<String>()
        )
    }

    /// Adds a node, and returns false if the layout already has that node. Fails if another node
    /// has the same id or one of the same ports.
    pub(super) fn add(&mut self, new: Machine) -> Result<bool> {
        if let Some(old) = self.machines.iter().find(|old| old.id == new.id) {
            let is_same = (&old.hosts, old.port) == (&new.hosts, new.port);
            ensure!(is_same, "add node {new}: its id belongs to node {old}");
            return Ok(false);
        }
        if let Some(old) = self.machines.iter().find(|old| old.shares_ports_with(&new)) {
            bail!("add node {new}: its ports overlap those of node {old}; each node needs three");
        }
        self.machines.push(new);
        Ok(true)
    }

    /// The value of `--bootstrap-server`.
    pub(super) fn servers(&self) -> String {
        list(self.machines.iter().map(Machine::client_address))
    }

    /// The value of `--initial-controllers`.
    pub(super) fn initial_controllers(&self) -> String {
        list(self.voters().map(|(it, id)| format!("{}@{}:{id}", it.id, it.controller_address())))
    }

    /// The folder of a node on its machine.
    pub(super) fn installed(&self, machine: &Machine) -> String {
        format!("{}/{}", self.install_dir, machine.folder_name())
    }

    pub(super) fn log_dir(&self, machine: &Machine) -> String {
        format!("{}/{}", self.data_dir, machine.folder_name())
    }

    pub(super) fn properties(&self, machine: &Machine) -> String {
        let mut listeners = vec![
            (CLIENT_LISTENER, machine.client_address()),
            (INTERNAL_LISTENER, machine.internal_address()),
        ];
        let mut roles = "broker";
        if machine.voter_id.is_some() {
            listeners.push((CONTROLLER_LISTENER, machine.controller_address()));
            roles = "broker,controller";
        }
        let advertised = list(listeners.iter().map(|(name, at)| format!("{name}://{at}")));
        // On its own machine, a name may resolve to loopback, or to the address of a gateway.
        let bound = match machine.host().is_loopback() {
            true => advertised.clone(),
            false => list(listeners.iter().map(|(name, at)| format!("{name}://:{}", at.port))),
        };
        let quorum: Vec<Address> = self.voters().map(|(it, _)| it.controller_address()).collect();
        format!(
            "# All configuration keys: docs/reference/configuration.md\n\n\
             process.roles={roles}\n\
             node.id={id}\n\
             log.dirs={log_dir}\n\n\
             # {CLIENT_LISTENER} is for clients, {INTERNAL_LISTENER} for other brokers, and \
             {CONTROLLER_LISTENER} for the controller quorum.\n\
             listeners={bound}\n\
             # The certificate must be valid for the advertised host.\n\
             advertised.listeners={advertised}\n\
             controller.quorum.bootstrap.servers={quorum}\n\
             controller.listener.names={CONTROLLER_LISTENER}\n\n\
             {security}\n\
             {replicas}",
            id = machine.id,
            log_dir = self.log_dir(machine),
            quorum = list(quorum.iter()),
            security = node_settings(Path::new(&self.installed(machine)), &self.names()),
            replicas = Replicas::of_brokers(self.first_node_count).text(),
        )
    }

    pub(super) fn names(&self) -> NodeNames {
        match self.super_user_ids.clone() {
            Some(super_user_ids) => NodeNames::Own { super_user_ids },
            None => NodeNames::Shared,
        }
    }

    fn voters(&self) -> impl Iterator<Item = (&Machine, Uuid)> {
        self.machines.iter().filter_map(|machine| Some((machine, machine.voter_id?)))
    }
}

/// Validates a directory on the nodes' machines, and removes its final slash. Fails if the path is
/// relative, or would need escaping in a properties file or a command.
pub(super) fn directory(text: &str) -> Result<String> {
    let is_plain = |each: char| each.is_ascii_alphanumeric() || "/._-+@".contains(each);
    let path = text.trim_end_matches('/');
    ensure!(
        path.starts_with('/') && path.chars().all(is_plain),
        "{text:?} is not an absolute path of letters, digits and / . _ - + @"
    );
    Ok(path.to_owned())
}

fn parse_ids(text: &str) -> Result<Vec<i32>> {
    let ids = text.split(',').map(str::trim).filter(|id| !id.is_empty());
    ids.map(|id| id.parse().with_context(|| format!("{SUPER_USERS}: {id:?} is no id"))).collect()
}

fn list(items: impl Iterator<Item = impl ToString>) -> String {
    items.map(|item| item.to_string()).collect::<Vec<_>>().join(",")
}

#[cfg(test)]
mod tests {
    use config::{Base, BrokerConfig, Sources};

    use super::*;

    fn layout() -> Layout {
        let text = "cluster.id=JEXY6aqzQY-32P5TStzaFg\ninstall.dir=/etc/klamm/\ndata.dir=/data\n\
                    port=9092\nfirst.node.count=2\nnodes=1@first.example,10.0.0.1 7@2001:db8::7\n\
                    directory.id.1=M_4pO07FQ_OOITAWxiVSxA";
        Layout::parse(text.as_bytes()).unwrap()
    }

    #[test]
    fn a_layout_is_read_back_from_its_file() {
        assert_eq!(Layout::parse(layout().text().as_bytes()).unwrap(), layout());
        assert_eq!(layout().servers(), "first.example:9092,[2001:db8::7]:9092");
        assert_eq!(layout().initial_controllers(), "1@first.example:9093:M_4pO07FQ_OOITAWxiVSxA");
    }

    #[test]
    fn nodes_accept_their_files_without_a_warning_and_secure_every_listener() {
        let layout = layout();
        for machine in &layout.machines {
            let text = layout.properties(machine);
            let base = Base::File(text.as_bytes());
            let sources = Sources { base, environment: &[], overrides: &[] };
            let (config, warnings) = BrokerConfig::load(&sources).unwrap();
            assert!(warnings.is_empty(), "{warnings:?}");
            assert_eq!(config.node.roles.controller, machine.id == 1);
            assert_eq!(config.security.listeners.len(), 3);
            assert!(!config.authorizer.unwrap().allow_everyone_if_no_acl_found);
        }
    }

    #[test]
    fn the_listed_nodes_are_super_users_by_name_and_clients_log_in_again() {
        for (super_user_ids, nodes) in [
            (Some(vec![1, 7]), "User:CN=klamm-node-1;User:CN=klamm-node-7;"),
            (Some(vec![7]), "User:CN=klamm-node-7;"),
            (Some(vec![]), ""),
            (None, "User:CN=klamm-node;"),
        ] {
            let mut layout = Layout { super_user_ids, ..layout() };
            layout.add(Machine::parse("8@added.example", 9092).unwrap()).unwrap();
            let layout = Layout::parse(layout.text().as_bytes()).unwrap();
            let values =
                parse_properties(layout.properties(&layout.machines[2]).as_bytes()).unwrap();
            assert_eq!(values["super.users"], format!("{nodes}User:admin"));
            assert_eq!(values["connections.max.reauth.ms"], "600000");
        }
    }

    #[test]
    fn ids_and_ports_belong_to_one_node() {
        let add = |text| layout().add(Machine::parse(text, 9092).unwrap());
        assert!(!add("1@first.example,10.0.0.1").unwrap());
        assert!(add("2@first.example:9095").unwrap());
        assert!(add("1@second.example").unwrap_err().to_string().contains("its id belongs to"));
        assert!(add("2@first.example:9094").unwrap_err().to_string().contains("ports overlap"));
    }

    #[test]
    fn a_directory_cannot_add_a_property() {
        for text in ["", "/", "etc", "/a\nb=c", "/a,/b", "/a b", "/${a}", "/a\\"] {
            assert!(directory(text).is_err(), "{text}");
        }
    }
}
