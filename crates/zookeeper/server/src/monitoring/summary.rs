//! The role and the counters of a server, for `srvr`, `stat` and `hash`.
//!
//! Invariant: a summary does not wait for the disk, because probes ask for it.

use std::fmt;

use serde_json::{Value, json};
use znode::wire::Zxid;
use znode::{RecordSizes, Statistics};

use super::connections::Connections;
use super::report::{Report, Small, VERSION};
use crate::node::Node;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Mode {
    Standalone,
    Leader,
    Follower,
}

pub(super) struct Summary {
    mode: Mode,
    clients: Option<Connections>,
    statistics: Statistics,
    record_sizes: RecordSizes,
    connection_count: usize,
    pending_count: usize,
    zxid: Zxid,
    znode_count: usize,
    uptime_ms: u64,
}

pub(super) fn leader_id(node: &Node) -> Option<i32> {
    node.quorum.get()?.status().borrow().leader.map(|leader| leader.id)
}

pub(super) fn digests(node: &Node) -> Small {
    let digests = node.lock().server.digests().clone();
    let lines = digests.iter().map(|(zxid, digest)| format!("{:x}: {digest}\n", zxid.0));
    let objects =
        digests.iter().map(|it| json!({"zxid": it.0.0, "digest": it.1, "digest_version": 2}));
    Small(lines.collect(), json!({ "digests": Value::from_iter(objects) }))
}

impl Mode {
    /// `None` while the server has no leader or has not caught up.
    pub(super) fn of(node: &Node) -> Option<Self> {
        Some(match leader_id(node).filter(|_| node.is_serving())? {
            _ if node.config.members.is_empty() => Self::Standalone,
            id if id == node.config.server_id => Self::Leader,
            _ => Self::Follower,
        })
    }

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Standalone => "standalone",
            Self::Leader => "leader",
            Self::Follower => "follower",
        }
    }
}

impl Summary {
    pub(super) fn of(node: &Node, mode: Mode, clients: Option<Connections>) -> Self {
        let server = &node.lock().server;
        Self {
            mode,
            clients,
            statistics: *server.statistics(),
            record_sizes: server.record_sizes(),
            connection_count: server.connections().len(),
            pending_count: server.pending_count(),
            zxid: server.state().zxid(),
            znode_count: server.reported_znode_count(),
            uptime_ms: node.now().monotonic_ms,
        }
    }
}

impl Report for Summary {
    fn json(&self) -> Value {
        let statistics = &self.statistics;
        let mut object = self.clients.as_ref().map_or_else(|| json!({}), Report::json);
        object["version"] = VERSION.into();
        object["read_only"] = false.into();
        object["node_count"] = self.znode_count.into();
        object["server_stats"] = json!({
            "server_state": self.mode.name(),
            "packets_sent": statistics.sent_count,
            "packets_received": statistics.received_count,
            "min_latency": statistics.latency_ms_min,
            "avg_latency": statistics.latency_ms_mean(),
            "max_latency": statistics.latency_ms_max,
            "auth_failed_count": statistics.auth_failure_count,
            "outstanding_requests": self.pending_count,
            "last_processed_zxid": self.zxid.0,
            "num_alive_client_connections": self.connection_count,
            "uptime": self.uptime_ms,
        });
        if self.mode == Mode::Leader {
            let RecordSizes { last, min, max } = self.record_sizes;
            object["proposal_stats"] =
                json!({"last_buffer_size": last, "min_buffer_size": min, "max_buffer_size": max});
        }
        object
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Statistics { latency_ms_min, latency_ms_max, .. } = self.statistics;
        writeln!(out, "Zookeeper version: {VERSION}")?;
        if let Some(clients) = &self.clients {
            write!(out, "Clients:\n{clients}")?;
        }
        let mean_ms = self.statistics.latency_ms_mean();
        writeln!(out, "Latency min/avg/max: {latency_ms_min}/{mean_ms:?}/{latency_ms_max}")?;
        writeln!(out, "Received: {}", self.statistics.received_count)?;
        writeln!(out, "Sent: {}", self.statistics.sent_count)?;
        writeln!(out, "Connections: {}", self.connection_count)?;
        writeln!(out, "Outstanding: {}", self.pending_count)?;
        writeln!(out, "Zxid: {}", self.zxid)?;
        writeln!(out, "Mode: {}", self.mode.name())?;
        writeln!(out, "Node count: {}", self.znode_count)?;
        if self.mode == Mode::Leader {
            let RecordSizes { last, min, max } = self.record_sizes;
            writeln!(out, "Proposal sizes last/min/max: {last}/{min}/{max}")?;
        }
        Ok(())
    }
}
