//! The file `ensemble.properties`: the ensemble that a server belongs to, or votes for.

use std::collections::BTreeMap;
use std::path::Path;
use std::str::FromStr;

use protocol::properties;
use storage::disk::{self, Disk};
use znode::wire::{FORMAT_VERSION, Origin, Position, Zxid};

use crate::error::Error;

const FILE_BYTES_MAX: usize = 64 << 10;

#[derive(Debug, Clone)]
pub(crate) struct Membership {
    pub(crate) ensemble: String,
    pub(crate) origin: Origin,
    /// Whether this is only a vote, which may not get a majority.
    pub(crate) is_founding: bool,
    /// Whether this server may have lost records, and must not vote yet.
    pub(crate) is_catching_up: bool,
}

/// The facts about a server that must be the same at every start.
#[derive(Debug)]
pub(crate) struct Identity {
    pub(crate) myid: i32,
    /// The ids of all servers.
    pub(crate) servers: String,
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
        let membership = Self {
            ensemble: value(entries, "ensemble.id")?,
            origin: Origin { server_id: value(entries, "origin.server")?, position },
            is_founding: value(entries, "founding")?,
            is_catching_up: value(entries, "catching.up")?,
        };
        let identity = Identity {
            myid: value(entries, "myid")?,
            servers: value(entries, "servers")?,
            apache_files: value(entries, "apache.files")?,
        };
        Ok((membership, identity))
    }

    pub(crate) fn encode(&self, identity: &Identity) -> String {
        let entries: [(&str, &dyn ToString); _] = [
            ("version", &FORMAT_VERSION),
            ("servers", &identity.servers),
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
        text
    }
}

impl Identity {
    /// Compares with the stored identity. The files of Apache ZooKeeper may have been removed.
    pub(crate) fn check(&self, stored: &Self) -> Result<(), String> {
        Err(if self.servers != stored.servers {
            format!(
                "it has servers={} instead of {}; only the addresses of servers can be changed in \
                 place, and another set of servers starts from `klamm zookeeper export`",
                stored.servers, self.servers
            )
        } else if self.myid != stored.myid {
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
