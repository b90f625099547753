//! The members of the metadata quorum as configurations spell them.

use protocol::ids::BrokerId;

use crate::endpoint::HostPort;
use crate::error::ConfigError;

/// One fixed voter of the quorum.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Voter {
    /// Its `node.id`.
    pub id: BrokerId,
    pub address: HostPort,
}

/// Reads `id@host:port` texts.
pub(super) fn parse_voters(texts: &[String]) -> Result<Vec<Voter>, ConfigError> {
    let parse = |text: &String| {
        let failed = || {
            let reason = "Each entry should be in the form `{id}@{host}:{port}`.";
            ConfigError::value("controller.quorum.voters", text, reason)
        };
        let (id, address) = text.split_once('@').ok_or_else(failed)?;
        let id: i32 = id.parse().ok().filter(|id| *id >= 0).ok_or_else(failed)?;
        Ok(Voter { id: BrokerId(id), address: HostPort::parse(address).ok_or_else(failed)? })
    };
    texts.iter().map(parse).collect()
}

/// Reads `host:port` texts.
pub(super) fn parse_bootstrap_servers(texts: &[String]) -> Result<Vec<HostPort>, ConfigError> {
    let parse = |text: &String| {
        let reason = "Each entry should be in the form \"{host}:{port}\"";
        let failed = || ConfigError::value("controller.quorum.bootstrap.servers", text, reason);
        HostPort::parse(text).ok_or_else(failed)
    };
    texts.iter().map(parse).collect()
}
