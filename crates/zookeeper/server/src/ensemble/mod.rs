//! The two ports of `server.N`, and the first contact of a new server with the other servers.

pub(crate) mod belonging;
pub(crate) mod election_port;
pub(crate) mod joining;
pub(crate) mod quorum_port;
pub(crate) mod voter_changes;
