//! Faults that a node survives and that its operator should see: offline log directories, a
//! controller without a vote, and a quorum without a leader.
//!
//! Invariant: nothing is polled; a watch wakes when the quorum changes or a directory fails.

use super::Node;
use quorum::{Quorum, QuorumStatus};
use std::future::{pending, poll_fn};
use std::path::PathBuf;
use std::sync::Arc;
use std::task::Poll;
use storage::directories::LogDirectory;
use tokio::sync::watch;

/// The condition of a running node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Condition {
    /// The failed directories of `log.dirs`, as configured.
    pub offline_log_dirs: Vec<PathBuf>,
    /// Whether the node is in the voter set; none if it is not a controller.
    pub is_voter: Option<bool>,
    /// Whether the node knows a leader of the quorum.
    pub has_active_controller: bool,
}

/// Follows the condition of a node. Drop it before the node stops.
#[derive(Debug)]
pub struct ConditionWatch {
    directories: Vec<Arc<LogDirectory>>,
    quorum: Arc<Quorum>,
    status: watch::Receiver<QuorumStatus>,
    is_controller: bool,
    last: Option<Condition>,
}

impl Node {
    pub fn watch_condition(&self) -> ConditionWatch {
        let directories =
            self.broker.iter().flat_map(|it| it.broker.partitions.logs().directories());
        let quorum = self.metadata_log.quorum();
        ConditionWatch {
            directories: directories.cloned().collect(),
            quorum: Arc::clone(quorum),
            status: quorum.status(),
            is_controller: self.controller.is_some(),
            last: None,
        }
    }
}

impl ConditionWatch {
    /// The condition: at once on the first call, and after that when it has changed.
    pub async fn next(&mut self) -> Condition {
        loop {
            let has_active_controller = self.status.borrow_and_update().leader.is_some();
            let (online, offline): (Vec<_>, Vec<_>) =
                self.directories.iter().partition(|directory| directory.is_online());
            let condition = Condition {
                offline_log_dirs: offline.iter().map(|it| it.path().to_owned()).collect(),
                is_voter: self.is_controller.then(|| self.quorum.is_voter()),
                has_active_controller,
            };
            if self.last.as_ref() != Some(&condition) {
                return self.last.insert(condition).clone();
            }
            tokio::select! {
                biased;
                () = any_failure(&online) => {}
                // A change of the voters moves the high watermark when it is committed.
                changed = self.status.changed() => {
                    if changed.is_err() {
                        pending::<()>().await;
                    }
                }
            }
        }
    }
}

async fn any_failure(directories: &[&Arc<LogDirectory>]) {
    let mut failures: Vec<_> =
        directories.iter().map(|it| Box::pin(it.health().failed())).collect();
    poll_fn(|context| {
        let has_failed = failures.iter_mut().any(|it| it.as_mut().poll(context).is_ready());
        if has_failed { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
}
