//! The sessions and their ephemerals, for `dump`. Only the leader knows the deadlines.

use std::collections::BTreeMap;
use std::fmt;

use java::date_to_string;
use serde_json::{Value, json};
use znode::State;
use znode::wire::SessionId;

use super::connections::Connections;
use super::report::Report;
use crate::node::Node;

pub(super) struct Sessions {
    state: State,
    /// By their deadline in milliseconds since 1970, rounded down to seconds.
    deadlines: Option<BTreeMap<i64, Vec<SessionId>>>,
    connections: Connections,
}

impl Sessions {
    pub(super) fn of(node: &Node) -> Self {
        let (leadership, now) = (node.leadership.borrow().clone(), node.now());
        let deadlines = leadership.map(|leadership| {
            let mut deadlines = BTreeMap::<i64, Vec<SessionId>>::new();
            for (deadline_ms, session) in leadership.lock().session_deadlines() {
                let wall_ms = now.wall_ms + deadline_ms as i64 - now.monotonic_ms as i64;
                deadlines.entry(wall_ms / 1000 * 1000).or_default().push(session);
            }
            deadlines
        });
        let state = node.lock().server.state().clone();
        Self { state, deadlines, connections: Connections::brief(node) }
    }

    fn owners(&self) -> impl Iterator<Item = SessionId> {
        let sessions = self.state.sessions().keys().copied();
        sessions.filter(|session| self.state.tree().ephemerals(*session).next().is_some())
    }

    fn write_sessions(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sessions = self.state.sessions();
        let Some(deadlines) = &self.deadlines else {
            writeln!(out, "Global Sessions({}):", sessions.len())?;
            return sessions
                .iter()
                .try_for_each(|it| writeln!(out, "{}\t{}ms", it.0, it.1.timeout_ms));
        };
        writeln!(out, "Session Sets ({})/({}):", deadlines.len(), sessions.len())?;
        for (wall_ms, sessions) in deadlines {
            writeln!(out, "{} expire at {}:", sessions.len(), date_to_string(*wall_ms))?;
            sessions.iter().try_for_each(|session| writeln!(out, "\t{session}"))?;
        }
        Ok(())
    }
}

impl Report for Sessions {
    fn json(&self) -> Value {
        let deadlines = self.deadlines.iter().flatten().map(|(wall_ms, sessions)| {
            (wall_ms.to_string(), Value::from_iter(sessions.iter().map(|session| session.0)))
        });
        let ephemerals = self.owners().map(|session| {
            let paths = self.state.tree().ephemerals(session).map(|path| &path[..]);
            (session.0.to_string(), Value::from_iter(paths))
        });
        json!({
            "expiry_time_to_session_ids": Value::from_iter(deadlines),
            "session_id_to_ephemeral_paths": Value::from_iter(ephemerals),
        })
    }
}

impl fmt::Display for Sessions {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(out, "SessionTracker dump:")?;
        self.write_sessions(out)?;
        writeln!(out, "ephemeral nodes dump:")?;
        writeln!(out, "Sessions with Ephemerals ({}):", self.owners().count())?;
        for session in self.owners() {
            writeln!(out, "{session}:")?;
            self.state.tree().ephemerals(session).try_for_each(|path| writeln!(out, "\t{path}"))?;
        }
        let rows = &self.connections.rows;
        writeln!(out, "Connections dump:\nConnections Sets (1)/({}):", rows.len())?;
        rows.iter()
            .try_for_each(|row| writeln!(out, "\tip: /{} sessionId: {}", row.peer, row.session))
    }
}
