//! The events that the herder receives from the group.

use std::collections::{BTreeMap, BTreeSet};

use crate::job::Job;
use crate::protocol::ConnectProtocol;

/// A change of the membership. The herder releases each revoked or lost job once it has stopped.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum GroupEvent {
    /// A rebalance has completed, or the membership is certain again after [`Self::Lost`].
    Assigned(Generation),
    /// A rebalance has started. All jobs keep running.
    Rebalancing,
    /// Other workers may soon run these jobs, and lead the group.
    Lost(BTreeSet<Job>),
}

/// The result of a rebalance for one worker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Generation {
    pub id: i32,
    pub protocol: ConnectProtocol,
    pub leader_url: String,
    /// The offset up to which the worker must read the config topic before it starts a job.
    pub config_offset: i64,
    /// All jobs that the worker owns. Some may no longer be configured.
    pub jobs: BTreeSet<Job>,
    /// The jobs that the worker must stop.
    pub revoked: BTreeSet<Job>,
    /// Present on the leader.
    pub leadership: Option<Leadership>,
}

/// The owners of the jobs in a generation, which only its leader knows.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Leadership {
    /// Moving or deleted, and possibly running until the next rebalance. A worker that misses the
    /// revocation may keep its job instead.
    pub revoked_jobs: BTreeSet<Job>,
    /// Lacks the jobs that are moving or wait for a scheduled rebalance.
    pub owner_urls: BTreeMap<Job, String>,
}
