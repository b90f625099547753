//! The clients' connections, for `cons` and `stat`.

use std::fmt;
use std::net::SocketAddr;

use serde_json::{Value, json};
use znode::Statistics;
use znode::wire::{OpCode, SessionId};

use super::report::Report;
use crate::node::Node;

pub(super) struct Connections {
    pub(super) rows: Vec<Row>,
    is_detailed: bool,
}

pub(super) struct Row {
    pub(super) peer: SocketAddr,
    pub(super) session: SessionId,
    /// Java's selection key: 1 while requests are read.
    interest: u8,
    pending_count: usize,
    opened_ms: i64,
    timeout_ms: i32,
    statistics: Statistics,
}

impl Connections {
    pub(super) fn brief(node: &Node) -> Self {
        let core = node.lock();
        let rows = core.server.connections().values().map(|connection| Row {
            peer: connection.peer,
            session: connection.session,
            interest: u8::from(connection.can_receive() && connection.session != SessionId::NONE),
            pending_count: connection.pending_count(),
            opened_ms: connection.opened_at.wall_ms,
            timeout_ms: connection.timeout_ms,
            statistics: connection.statistics,
        });
        Self { rows: rows.collect(), is_detailed: false }
    }

    pub(super) fn detailed(node: &Node) -> Self {
        Self { is_detailed: true, ..Self::brief(node) }
    }
}

impl Report for Connections {
    fn json(&self) -> Value {
        let rows = self.rows.iter().map(|row| {
            let mut object = if self.is_detailed { row.session_json() } else { json!({}) };
            object["remote_socket_address"] = row.peer.to_string().into();
            object["interest_ops"] = row.interest.into();
            object["outstanding_requests"] = row.pending_count.into();
            object["packets_received"] = row.statistics.received_count.into();
            object["packets_sent"] = row.statistics.sent_count.into();
            object
        });
        json!({ "connections": Value::from_iter(rows), "secure_connections": [] })
    }
}

impl fmt::Display for Connections {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        for row in &self.rows {
            let Statistics { received_count, sent_count, .. } = row.statistics;
            write!(out, " /{}[{}](queued={}", row.peer, row.interest, row.pending_count)?;
            write!(out, ",recved={received_count},sent={sent_count}")?;
            if self.is_detailed && row.session != SessionId::NONE {
                row.write_session(out)?;
            }
            writeln!(out, ")")?;
        }
        writeln!(out)
    }
}

impl Row {
    fn write_session(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { session, opened_ms, timeout_ms, statistics, .. } = self;
        write!(
            out,
            ",sid={session},lop={},est={opened_ms},to={timeout_ms}",
            self.last_operation()
        )?;
        if let Some(xid) = statistics.last_xid {
            write!(out, ",lcxid={xid:#x}")?;
        }
        write!(out, ",lzxid={},lresp={}", statistics.last_zxid, statistics.last_response_ms)?;
        write!(out, ",llat={},minlat={}", statistics.last_latency_ms, statistics.latency_ms_min)?;
        let mean_ms = statistics.latency_ms_mean() as u64;
        write!(out, ",avglat={mean_ms},maxlat={}", statistics.latency_ms_max)
    }

    fn session_json(&self) -> Value {
        let statistics = &self.statistics;
        json!({
            "session_id": self.session.0,
            "last_operation": self.last_operation(),
            "established": self.opened_ms,
            "session_timeout": self.timeout_ms,
            "last_cxid": statistics.last_xid.unwrap_or(-1),
            "last_zxid": statistics.last_zxid.0,
            "last_response_time": statistics.last_response_ms,
            "last_latency": statistics.last_latency_ms,
            "min_latency": statistics.latency_ms_min,
            "avg_latency": statistics.latency_ms_mean() as u64,
            "max_latency": statistics.latency_ms_max,
        })
    }

    fn last_operation(&self) -> &'static str {
        match self.statistics.last_request.map_or(OpCode::ERROR, |request| request.opcode) {
            OpCode::PING => "PING",
            OpCode::CREATE_SESSION | OpCode::RESUME_SESSION => "SESS",
            OpCode::CLOSE_SESSION => "CLOS",
            OpCode::CREATE | OpCode::CREATE2 | OpCode::CREATE_TTL | OpCode::CREATE_CONTAINER => {
                "CREA"
            }
            OpCode::DELETE | OpCode::DELETE_CONTAINER => "DELE",
            OpCode::MULTI => "MULT",
            OpCode::MULTI_READ => "MLTR",
            OpCode::SET_DATA => "SETD",
            OpCode::SET_ACL => "SETA",
            OpCode::SYNC => "SYNC",
            OpCode::EXISTS => "EXIS",
            OpCode::GET_DATA => "GETD",
            OpCode::GET_ACL => "GETA",
            OpCode::GET_CHILDREN | OpCode::GET_CHILDREN2 => "GETC",
            OpCode::GET_ALL_CHILDREN_NUMBER => "GETACN",
            OpCode::GET_EPHEMERALS => "GETE",
            OpCode::SET_WATCHES => "SETW",
            OpCode::SET_WATCHES2 => "STW2",
            OpCode::ADD_WATCH => "ADDW",
            OpCode::CHECK_WATCHES => "CHKW",
            OpCode::REMOVE_WATCHES => "REMW",
            OpCode::WHO_AM_I => "HOMI",
            _ => "NA",
        }
    }
}
