//! Validates the options of `klamm security setup` before anything is written.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use context::random::Random;
use process::control::{Control, number};
use terminal::arguments::{OptionSpec, Values};

use super::layout::{Layout, directory};
use super::machine::{Machine, PORTS};
use crate::credentials::{Authority, User};
use crate::test_cluster::controller_count;

pub const CONTROL: Control = Control {
    about: "Writes the files of a new secured cluster: a certificate authority, a folder for each \
            node with its key, certificate and configuration, and the client file of an admin \
            user. Prints the commands that install and start the nodes. Run again on the same \
            DIRECTORY, it adds brokers or users, or renews certificates. It never replaces a key.",
    options: &[NODE, CONTROLLERS, PORT, INSTALL_DIR, DATA_DIR, DAYS, RENEW, USER, OptionSpec::HELP],
    operand: "DIRECTORY",
};

pub(super) const NODE: OptionSpec = OptionSpec::optional(
    "node",
    "ID@HOST[:PORT][,HOST]...",
    "A node, with the host name or IP address that it advertises, and any others for its \
     certificate. Can be repeated.",
);
const CONTROLLERS: OptionSpec = OptionSpec::optional(
    "controllers",
    "NUMBER",
    "How many of the first nodes are also controllers. Default: 3, or 1 with fewer nodes.",
);
const PORT: OptionSpec = OptionSpec::optional(
    "port",
    "PORT",
    "The client port of nodes that name none. The next port is for the controller quorum, and the \
     one after it for replication. Default: 9092.",
);
const INSTALL_DIR: OptionSpec = OptionSpec::optional(
    "install-dir",
    "DIRECTORY",
    "The directory on each machine into which its node's folder is copied. Default: /etc/klamm.",
);
const DATA_DIR: OptionSpec = OptionSpec::optional(
    "data-dir",
    "DIRECTORY",
    "The directory on each machine that contains its node's log directory. Default: \
     /var/lib/klamm.",
);
const DAYS: OptionSpec = OptionSpec::optional(
    "days",
    "DAYS",
    "The validity of new and renewed node certificates. Default: 730.",
);
const RENEW: OptionSpec =
    OptionSpec::flag("renew", "Issue new certificates for the keys of the existing nodes.");
const USER: OptionSpec = OptionSpec::optional(
    "user",
    "NAME",
    "Write a client file with a random password for this user. Can be repeated.",
);

pub(super) struct Request<'a> {
    values: &'a Values,
    pub(super) days: u16,
    pub(super) renews: bool,
    pub(super) users: BTreeSet<User>,
}

impl<'a> Request<'a> {
    pub(super) fn of(values: &'a Values) -> Result<Self> {
        Ok(Self {
            values,
            days: number(values, DAYS.long, 730, 1..=Authority::DAYS)?,
            renews: values.has(RENEW.long),
            users: values.all(USER.long).map(User::named).collect::<Result<_>>()?,
        })
    }

    pub(super) fn has_nodes(&self) -> bool {
        self.values.has(NODE.long)
    }

    pub(super) fn machines(&self, default_port: u16) -> Result<Vec<Machine>> {
        self.values.all(NODE.long).map(|text| Machine::parse(text, default_port)).collect()
    }

    pub(super) fn layout(&self) -> Result<Layout> {
        let (values, random) = (self.values, Random::from_system()?);
        let port = number(values, PORT.long, 9092, PORTS)?;
        let machines = self.machines(port)?;
        let count = u16::try_from(machines.len())?;
        let controllers = number(values, CONTROLLERS.long, controller_count(count), 1..=count)?;
        let mut layout = Layout {
            cluster_id: random.uuid(),
            install_dir: directory(values.last(INSTALL_DIR.long).unwrap_or("/etc/klamm"))?,
            data_dir: directory(values.last(DATA_DIR.long).unwrap_or("/var/lib/klamm"))?,
            port,
            first_node_count: count,
            super_user_ids: Some(machines.iter().map(|machine| machine.id).collect()),
            machines: Vec::new(),
        };
        for (index, machine) in (0..count).zip(machines) {
            let (id, voter_id) = (machine.id, (index < controllers).then(|| random.uuid()));
            ensure!(layout.add(Machine { voter_id, ..machine })?, "node {id} is named twice");
        }
        Ok(layout)
    }

    /// Checks that any options for a new cluster have the same values as in the existing cluster.
    pub(super) fn check_same(&self, layout: &Layout) -> Result<()> {
        let controllers = layout.machines.iter().filter(|it| it.voter_id.is_some()).count();
        for (option, existing) in [
            (CONTROLLERS.long, &controllers.to_string()),
            (PORT.long, &layout.port.to_string()),
            (INSTALL_DIR.long, &layout.install_dir),
            (DATA_DIR.long, &layout.data_dir),
        ] {
            ensure!(
                self.values.last(option).is_none_or(|it| it.trim_end_matches('/') == existing),
                "the cluster was set up with --{option} {existing}, which cannot be changed"
            );
        }
        Ok(())
    }
}
