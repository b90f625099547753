//! The servers of an ensemble (`server.N`), and the id of this server (`myid`).
//!
//! ```text
//! server.N=HOST:PORT:PORT[:participant][;[HOST:]CLIENT_PORT]
//! ```
//!
//! Unlike in ZooKeeper, only the first of several addresses (`A|B`) is used.

use std::collections::BTreeMap;
use std::fmt;
use std::io::ErrorKind;
use std::net::IpAddr;
use std::path::Path;

use java::text_file::decode_lossy;
use net::transport::Address;
use protocol::Collect;

use super::error::ConfigError;
use super::images::ID_VARIABLES;
use super::properties::Properties;
use super::sources::Sources;
use super::unsupported::OBSERVERS;

/// The addresses of a server for the other servers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Member {
    /// The first port, for elections and replication.
    pub quorum: Address,
    /// The second port, for probes and forwarded writes.
    pub election: Address,
}

impl Member {
    /// Parses `HOST:PORT:PORT[:participant]`.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (host, rest) = split_host(text.trim())?;
        let mut parts = rest.split(':').map(str::trim);
        let mut address =
            || Some(Address::new(host, parts.next()?.parse().ok().filter(|it| *it > 0)?));
        let member = Self { quorum: address()?, election: address()? };
        parts
            .all(|role| role.is_empty() || role.eq_ignore_ascii_case("participant"))
            .then_some(member)
    }

    /// Whether the host stands for all local addresses, and so means nothing to another server.
    pub(crate) fn is_wildcard(&self) -> bool {
        self.quorum.host.parse::<IpAddr>().is_ok_and(|ip| ip.is_unspecified())
    }
}

impl fmt::Display for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.quorum, self.election.port)
    }
}

/// The default is a standalone server.
#[derive(Default)]
pub(crate) struct Ensemble {
    pub(super) server_id: i32,
    pub(crate) members: BTreeMap<i32, Member>,
    /// The client addresses in `server.N`.
    pub(super) client_addresses: BTreeMap<i32, Address>,
}

impl Ensemble {
    pub(super) fn read(
        properties: &Properties,
        sources: &Sources<'_>,
        data_dir: &Path,
    ) -> Result<Self, ConfigError> {
        let mut ensemble = Self::default();
        for key in properties.keys().filter(|key| key.starts_with("server.")) {
            let value = properties.get(key).unwrap_or_default();
            ensemble.add(key, value).map_err(|reason| ConfigError::key(key, reason))?;
            if value.contains('|') {
                properties.warn(format!("{key} has several addresses; only the first is used"));
            }
        }
        match (ensemble.members.len(), properties.flag("standaloneEnabled")?) {
            (0 | 1, None | Some(true)) => {
                let own = ensemble.client_addresses.into_values().map(|address| (0, address));
                return Ok(Self { client_addresses: own.collect_map(), ..Self::default() });
            }
            // The official image defines one server by default.
            (0, _) if sources.file.is_none() => return Ok(ensemble),
            (0, _) => return Err(ConfigError::key("standaloneEnabled", "false needs a server.N")),
            (2, _) => properties.warn("an ensemble of two servers tolerates no failure"),
            _ => {}
        }
        let path = data_dir.join("myid");
        let missing = "myid file is missing; write the N of this server's server.N into it";
        let id = read_server_id(sources, &path)?.or_else(|| ensemble.container_id(sources));
        let id = id.ok_or_else(|| ConfigError::file(&path, missing))?;
        if !ensemble.members.contains_key(&id) {
            let ids = Vec::from_iter(ensemble.members.keys());
            let reason = format!("it is {id}, but there is no server.{id}; the ids are {ids:?}");
            return Err(ConfigError::key("myid", reason));
        }
        Ok(Self { server_id: id, ..ensemble })
    }

    pub(super) fn add(&mut self, key: &str, value: &str) -> Result<(), String> {
        let id = parse_id(&key["server.".len()..])?;
        let (addresses, client) = value.split_once(';').unwrap_or((value, ""));
        if addresses.split('|').any(|it| it.trim().to_ascii_lowercase().ends_with(":observer")) {
            return Err(OBSERVERS.to_owned());
        }
        let malformed = || format!("expected HOST:PORT:PORT[;[HOST:]CLIENT_PORT], not `{value}`");
        let member = addresses.split('|').next().and_then(Member::parse).ok_or_else(malformed)?;
        if member.quorum == member.election {
            return Err("its two ports must differ".to_owned());
        }
        for address in [&member.quorum, &member.election] {
            let mut others = self.members.iter();
            if let Some((id, _)) =
                others.find(|it| [&it.1.quorum, &it.1.election].contains(&address))
            {
                return Err(format!("{address} is also an address of server.{id}"));
            }
        }
        let client = client.trim().trim_end_matches(';');
        if !client.is_empty() {
            self.client_addresses.insert(id, parse_client(client).ok_or_else(malformed)?);
        }
        self.members
            .insert(id, member)
            .map_or(Ok(()), |_| Err(format!("the id {id} is a duplicate")))
    }

    /// The id of a container that was given none. Helm charts derive it from the pod's name, and
    /// the images with `ZOO_SERVERS` default to 1.
    fn container_id(&self, sources: &Sources<'_>) -> Option<i32> {
        let name = sources.variable("HOSTNAME");
        let mut named = self.members.iter().filter(|it| it.1.quorum.host.split('.').next() == name);
        match (named.next(), named.next()) {
            _ if sources.file.is_some() => None,
            (Some((id, _)), None) => Some(*id),
            _ => sources.variable("ZOO_SERVERS").map(|_| 1),
        }
    }
}

/// The `server.N` lines as ZooKeeper shows them.
pub(super) fn lines(members: &BTreeMap<i32, Member>, clients: &BTreeMap<i32, Address>) -> String {
    let lines = members.iter().map(|(id, member)| {
        let client = clients.get(id).map(|address| format!(";{address}")).unwrap_or_default();
        format!("server.{id}={member}:participant{client}\n")
    });
    lines.collect()
}

fn parse_client(text: &str) -> Option<Address> {
    let (host, port) = split_host(text).unwrap_or(("0.0.0.0", text));
    Some(Address::new(host, port.parse().ok()?))
}

fn split_host(text: &str) -> Option<(&str, &str)> {
    let parts = protocol::address::split_leading_host(text);
    parts.filter(|(host, _)| !host.is_empty() && !host.contains(char::is_whitespace))
}

pub(super) fn parse_id(text: &str) -> Result<i32, String> {
    let id = text.trim().parse().ok().filter(|id| *id >= 0);
    id.ok_or_else(|| format!("expected a server id from 0 to {}, not `{text:.40}`", i32::MAX))
}

fn read_server_id(sources: &Sources<'_>, path: &Path) -> Result<Option<i32>, ConfigError> {
    let in_file = match (sources.read)(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => None,
        Err(error) => return Err(ConfigError::file(path, error)),
        Ok(bytes) => {
            let text = decode_lossy(&bytes).map_err(|error| ConfigError::file(path, error))?;
            let id = parse_id(text.lines().next().unwrap_or_default());
            Some(id.map_err(|reason| ConfigError::file(path, reason))?)
        }
    };
    let variable = ID_VARIABLES.into_iter().find_map(|name| Some((name, sources.variable(name)?)));
    let Some((name, text)) = variable else {
        return Ok(in_file);
    };
    // Confluent's Helm chart passes the name of the pod.
    if name == "ZOOKEEPER_SERVER_ID"
        && text.contains('-')
        && Some(text) == sources.variable("HOSTNAME")
    {
        return Ok(in_file);
    }
    let id = parse_id(text).map_err(|reason| ConfigError::key(name, reason))?;
    match in_file {
        Some(other) if other != id => {
            Err(ConfigError::file(path, format!("it contains {other}, but {name} is {id}")))
        }
        _ => Ok(Some(id)),
    }
}
