//! The file `ensemble.properties`: the ensemble that a server belongs to, or votes for.
//!
//! `servers` has the voters with which the ensemble started, and never changes; the log has later
//! changes. Each `server.N` is the last configured address of a voter.

use std::collections::BTreeMap;
use std::path::Path;
use std::str::FromStr;

use java::properties;
use storage::disk::{self, Disk};
use znode::wire::{FORMAT_VERSION, Origin, Position, Zxid};

use crate::config::{Config, Member};
use crate::error::Error;

const FILE_BYTES_MAX: usize = 64 << 10;

#[derive(Debug, Clone)]
pub(crate) struct Membership {
    pub(crate) ensemble: String,
    pub(crate) origin: Origin,
    /// The voters until the log names others.
    pub(crate) initial_voters: Vec<i32>,
    /// Keeps a voter reachable after its `server.N` is deleted, until the voters have changed.
    pub(crate) addresses: BTreeMap<i32, Member>,
    /// Whether this is only a vote, which may not get a majority.
    pub(crate) is_founding: bool,
    /// Whether this server may have lost records, and must not vote yet.
    pub(crate) is_catching_up: bool,
}

/// The facts about a server that must be the same at every start, unless it was standalone.
#[derive(Debug)]
pub(crate) struct Identity {
    pub(crate) myid: i32,
    /// The fingerprint of the files of Apache ZooKeeper; empty if there are none.
    pub(crate) apache_files: String,
}

impl Membership {
    pub(crate) async fn load(
        disk: &dyn Disk,
        path: &Path,
    ) -> Result<Option<(Self, Identity)>, Error> {
        let bytes = disk::read_whole(disk, path, FILE_BYTES_MAX).await?;
        let parsed = bytes.map(|bytes| Self::parse(&bytes)).transpose();
        parsed.map_err(|reason| Error::directory(path, reason))
    }

    fn parse(bytes: &[u8]) -> Result<(Self, Identity), String> {
        let entries = &properties::parse_config(bytes).map_err(|error| error.to_string())?;
        let version: i32 = value(entries, "version")?;
        if version != FORMAT_VERSION {
            return Err(format!("it has version={version}; a newer version of Klamm wrote it"));
        }
        let (epoch, zxid) = (value(entries, "origin.epoch")?, Zxid(value(entries, "origin.zxid")?));
        let position = Position { epoch, zxid };
        let servers: String = value(entries, "servers")?;
        let initial_voters = servers.split(',').map(|id| id.parse().ok()).collect::<Option<_>>();
        let lines = entries.iter().filter_map(|it| Some((it.0.strip_prefix("server.")?, it.1)));
        let addresses = lines.map(|(id, text)| id.parse().ok().zip(Member::parse(text)));
        let membership = Self {
            initial_voters: initial_voters.ok_or("it has no valid servers")?,
            addresses: addresses.collect::<Option<_>>().ok_or("it has an invalid server.N")?,
            ensemble: value(entries, "ensemble.id")?,
            origin: Origin { server_id: value(entries, "origin.server")?, position },
            is_founding: value(entries, "founding")?,
            is_catching_up: value(entries, "catching.up")?,
        };
        let identity = Identity {
            myid: value(entries, "myid")?,
            apache_files: value(entries, "apache.files")?,
        };
        Ok((membership, identity))
    }

    pub(crate) fn encode(&self, identity: &Identity) -> String {
        let servers = Vec::from_iter(self.initial_voters.iter().map(i32::to_string)).join(",");
        let entries: [(&str, &dyn ToString); _] = [
            ("version", &FORMAT_VERSION),
            ("servers", &servers),
            ("myid", &identity.myid),
            ("apache.files", &identity.apache_files),
            ("ensemble.id", &self.ensemble),
            ("origin.server", &self.origin.server_id),
            ("origin.epoch", &self.origin.position.epoch),
            ("origin.zxid", &self.origin.position.zxid.0),
            ("founding", &self.is_founding),
            ("catching.up", &self.is_catching_up),
        ];
        let mut text = String::new();
        for (key, value) in entries {
            properties::append(&mut text, key, &value.to_string());
        }
        for (id, member) in &self.addresses {
            properties::append(&mut text, &format!("server.{id}"), &member.to_string());
        }
        text
    }

    /// The addresses of the voters that `config` no longer lists.
    pub(crate) fn former_members(&self, config: &Config) -> BTreeMap<i32, Member> {
        let mut former = self.addresses.clone();
        former.retain(|id, _| !config.members.is_empty() && !config.members.contains_key(id));
        former
    }

    /// Whether the data is a standalone server's, and `config` makes it part of an ensemble.
    pub(crate) fn is_growing(&self, config: &Config) -> bool {
        let was_standalone = self.initial_voters == [0] && self.addresses.is_empty();
        was_standalone && !self.is_founding && !config.members.is_empty()
    }
}

impl Identity {
    /// Compares with the stored identity. The files of Apache ZooKeeper may have been removed.
    pub(crate) fn check(
        &self,
        stored: &Self,
        membership: &Membership,
        config: &Config,
    ) -> Result<(), String> {
        Err(if membership.is_founding && membership.initial_voters != config.server_ids() {
            format!(
                "its first start with the servers {:?} did not finish; finish it with those \
                 server.N lines, or move the klamm directories away to start over",
                membership.initial_voters
            )
        } else if self.myid != stored.myid && !membership.is_growing(config) {
            format!("it has myid={} instead of {}; restore the file myid", stored.myid, self.myid)
        } else if !self.apache_files.is_empty() && self.apache_files != stored.apache_files {
            "the files of Apache ZooKeeper in version-2 have changed since Klamm first started \
             here, so each side may have writes that the other lacks. In dataDir and dataLogDir \
             of every server, move klamm away to import those files, or move version-2 away to \
             keep Klamm's data"
                .to_owned()
        } else {
            return Ok(());
        })
    }
}

fn value<T: FromStr>(entries: &BTreeMap<String, String>, key: &str) -> Result<T, String> {
    let parsed = entries.get(key).and_then(|text| text.parse().ok());
    parsed.ok_or_else(|| format!("it has no valid {key}"))
}
