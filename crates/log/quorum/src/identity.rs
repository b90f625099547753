//! The identity of a quorum's log on the wire, on disk and in error messages.

use std::path::{Path, PathBuf};

use protocol::Uuid;
use protocol::topic::TopicPartition;

/// Distinguishes the log of one product from the logs of others. Each log is partition 0 of its
/// topic.
#[derive(Debug)]
pub struct LogIdentity {
    /// A valid topic name.
    pub topic: &'static str,
    pub topic_id: Uuid,
    /// The log's content in messages, as in "open metadata log".
    pub content: &'static str,
    pub advice: Advice,
}

/// The next step for an operator, which ends the message of an error.
#[derive(Debug, Clone, Copy)]
pub struct Advice {
    /// The command that prints the segments whose paths follow it.
    pub dump_command: &'static str,
    /// The local log has lost records.
    pub repair: &'static str,
    /// The leader has lost committed records that this node still has.
    pub leader_lacks_records: &'static str,
    /// A node responds with CLUSTER_AUTHORIZATION_FAILED.
    pub unauthorised: &'static str,
    /// A node responds with INCONSISTENT_CLUSTER_ID.
    pub other_cluster: &'static str,
    /// A node does not serve this log.
    pub other_log: &'static str,
}

impl LogIdentity {
    /// The directory of the log, its snapshots and its election state.
    pub fn directory(&self, log_dir: &Path) -> PathBuf {
        log_dir.join(self.partition().to_string())
    }

    pub(crate) fn partition(&self) -> TopicPartition {
        TopicPartition { topic: self.topic.parse().expect("a valid topic name"), partition: 0 }
    }
}
