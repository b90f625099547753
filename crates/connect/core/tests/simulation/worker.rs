//! The state of one worker process: the real cores, and the models of what surrounds them.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use connect_core::TargetState;
use connect_core::herder::{HerderCore, HerderSettings, RunId, SessionKeySettings};
use connect_core::membership::{GroupEvent, Membership, MembershipSettings};
use connect_core::status::StatusRecord;
use protocol::Backoff;
use protocol::time::Now;
use security::ConfigMap;

use crate::coordinator::{GroupError, REBALANCE_TIMEOUT_MS, SESSION_TIMEOUT_MS};

pub(crate) const KEY_ALGORITHM: &str = "HmacSHA256";
pub(crate) const KEY_BYTES: usize = 32;

pub(crate) struct Worker {
    /// The worker id, which is also its URL.
    pub id: String,
    pub plugins: BTreeSet<String>,
    pub herder: HerderCore,
    pub membership: Membership,
    pub member: Member,
    pub logs: Logs,
    /// On their way from the membership to the herder.
    pub group_events: VecDeque<GroupEvent>,
    pub runs: BTreeMap<RunId, Run>,
    pub herder_deadline_ms: Option<u64>,
    pub is_alive: bool,
    pub is_shutting_down: bool,
    pub paused_until_ms: u64,
    pub cut_until_ms: u64,
}

/// The client's member of a classic group.
#[derive(Default)]
pub(crate) struct Member {
    /// The second part of the member id.
    pub id_count: u32,
    pub is_registered: bool,
    pub phase: MemberPhase,
    pub generation: i32,
    pub has_assignment: bool,
    pub synced_at_ms: u64,
    /// The assignment that the membership has yet to receive.
    pub assignment: Option<Vec<u8>>,
    /// The reason why the generation is over.
    pub end: Option<GroupError>,
    pub deadline_ms: Option<u64>,
}

#[derive(Default, PartialEq)]
pub(crate) enum MemberPhase {
    #[default]
    ReadyToJoin,
    Joining,
    Serving,
}

/// The readers and writers of the internal topics.
#[derive(Default)]
pub(crate) struct Logs {
    pub config_position: usize,
    pub status_position: usize,
    pub config_stalled_until_ms: u64,
    pub is_writing_configs: bool,
    pub is_writing_statuses: bool,
    pub unwritten_statuses: BTreeMap<String, StatusRecord>,
}

/// A connector instance or a source task.
pub(crate) struct Run {
    pub config: ConfigMap,
    pub target_state: TargetState,
    pub has_started: bool,
    pub has_failed: bool,
    pub producer_epoch: u32,
    /// The next offset of each source partition.
    pub positions: BTreeMap<(String, i32), u64>,
}

impl Worker {
    pub(crate) fn new(id: String, plugins: BTreeSet<String>, delay_ms: u64, join_id: i64) -> Self {
        let algorithm = KEY_ALGORITHM.into();
        let settings = HerderSettings {
            worker_id: id.clone(),
            restart_backoff: Some(Backoff::from_millis(1000, 16_000)),
            is_topic_tracking_enabled: true,
            session_keys: SessionKeySettings { algorithm, size_bytes: KEY_BYTES, ttl_ms: 0 },
        };
        let herder = HerderCore::new(settings, Now::default());
        let settings = MembershipSettings {
            url: id.clone(),
            plugins: Some(plugins.clone()),
            session_timeout_ms: SESSION_TIMEOUT_MS,
            rebalance_timeout_ms: REBALANCE_TIMEOUT_MS,
            sync_timeout_ms: 3000,
            unsync_backoff_ms: 300_000,
            rebalance_delay_ms: delay_ms,
            first_join_id: join_id,
        };
        Self {
            membership: Membership::new(settings, herder.config().workload()),
            member: Member::default(),
            logs: Logs::default(),
            group_events: VecDeque::new(),
            runs: BTreeMap::new(),
            herder_deadline_ms: None,
            is_alive: true,
            is_shutting_down: false,
            paused_until_ms: 0,
            cut_until_ms: 0,
            id,
            plugins,
            herder,
        }
    }
}
