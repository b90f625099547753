//! The watches, for `wchs`, `wchc` and `wchp`. As in ZooKeeper, watches of children are omitted.
//!
//! The watches are copied in pages between requests, so a report is not of one instant.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use protocol::Collect;
use serde_json::{Value, json};
use tokio::task::yield_now;
use znode::WatchKinds;
use znode::wire::SessionId;

use super::report::Report;
use crate::node::Node;

const PAGE_WATCH_COUNT: usize = 2048;

/// Watches, sorted by path.
type Rows = Vec<(Arc<str>, SessionId)>;

pub(super) struct WatchSummary(pub(super) Rows);
pub(super) struct ByPath(pub(super) Rows);
pub(super) struct BySession(pub(super) Rows);

pub(super) async fn copy(node: &Node) -> Rows {
    let (mut rows, mut start) = (Rows::new(), Arc::<str>::from(""));
    while let Some(next) = copy_page(node, &start, &mut rows) {
        start = next;
        yield_now().await;
    }
    rows
}

/// Returns the first path of the next page.
fn copy_page(node: &Node, start: &str, rows: &mut Rows) -> Option<Arc<str>> {
    let (server, mut count) = (&node.lock().server, 0);
    for (path, watchers) in server.watches().starting_at(start) {
        if count >= PAGE_WATCH_COUNT {
            return Some(Arc::clone(path));
        }
        count += watchers.len();
        let watchers = watchers.iter().filter(|(_, kinds)| **kinds != WatchKinds::CHILDREN);
        rows.extend(watchers.map(|(id, _)| (Arc::clone(path), server.connections()[id].session)));
    }
    None
}

fn by_path(rows: &Rows) -> impl Iterator<Item = (&str, impl Iterator<Item = SessionId>)> {
    rows.chunk_by(|a, b| a.0 == b.0).map(|rows| (&*rows[0].0, rows.iter().map(|row| row.1)))
}

fn by_session(rows: &Rows) -> BTreeMap<SessionId, Vec<&str>> {
    let mut sessions = BTreeMap::<SessionId, Vec<&str>>::new();
    rows.iter().for_each(|(path, session)| sessions.entry(*session).or_default().push(path));
    sessions
}

impl WatchSummary {
    /// The numbers of connections, paths and watches.
    fn counts(&self) -> [usize; 3] {
        let sessions = self.0.iter().map(|row| row.1).collect_set();
        [sessions.len(), by_path(&self.0).count(), self.0.len()]
    }
}

impl Report for WatchSummary {
    fn json(&self) -> Value {
        let [connections, paths, watches] = self.counts();
        json!({"num_connections": connections, "num_paths": paths, "num_total_watches": watches})
    }
}

impl fmt::Display for WatchSummary {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [connections, paths, watches] = self.counts();
        writeln!(out, "{connections} connections watching {paths} paths\nTotal watches:{watches}")
    }
}

impl Report for ByPath {
    fn json(&self) -> Value {
        let paths =
            by_path(&self.0).map(|(path, ids)| (path, Value::from_iter(ids.map(|id| id.0))));
        Value::from_iter([("path_to_session_ids", Value::from_iter(paths))])
    }
}

impl fmt::Display for ByPath {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (path, mut sessions) in by_path(&self.0) {
            writeln!(out, "{path}")?;
            sessions.try_for_each(|session| writeln!(out, "\t{session}"))?;
        }
        writeln!(out)
    }
}

impl Report for BySession {
    fn json(&self) -> Value {
        let sessions = by_session(&self.0).into_iter().map(|(id, paths)| (id.0.to_string(), paths));
        Value::from_iter([("session_id_to_watched_paths", Value::from_iter(sessions))])
    }
}

impl fmt::Display for BySession {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (session, paths) in by_session(&self.0) {
            writeln!(out, "{session}")?;
            paths.iter().try_for_each(|path| writeln!(out, "\t{path}"))?;
        }
        writeln!(out)
    }
}
