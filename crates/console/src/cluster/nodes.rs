//! Brokers, their disks and the controller quorum: a pure function of the topology and the details.

use inspection::findings::out_of_sync;
use inspection::quorum::{QuorumReplica, QuorumState};
use inspection::{LogDir, Topology};
use protocol::Collect;
use serde::Serialize;

use super::Details;
use crate::json::Long;

#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct BrokerRow<'a> {
    pub id: i32,
    address: Option<String>,
    pub rack: Option<String>,
    pub state: BrokerState,
    leader_count: usize,
    replica_count: usize,
    out_of_sync_count: usize,
    /// None if the broker did not describe them.
    disks: Option<Vec<Disk<'a>>>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum BrokerState {
    Up,
    Unreachable,
    Fenced,
    /// It has replicas, but the cluster does not list it.
    #[default]
    Missing,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Disk<'a> {
    path: &'a str,
    is_offline: bool,
    log_bytes: u64,
    total_bytes: Option<u64>,
    usable_bytes: Option<u64>,
}

#[derive(Debug, Serialize)]
#[serde(untagged)]
pub(crate) enum QuorumSummary<'a> {
    Active { epoch: i32, members: Vec<QuorumMember> },
    Unknown { error: &'a str },
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct QuorumMember {
    id: i32,
    role: &'static str,
    is_down: bool,
    lag: Option<Long>,
    silent_ms: Option<i64>,
}

/// All brokers that are registered or have replicas, by id.
pub(crate) fn brokers<'a>(topology: &Topology, details: &'a Details) -> Vec<BrokerRow<'a>> {
    let registered = topology.brokers.iter().map(|(&id, broker)| {
        let state = match details.snapshot.reports.get(&id) {
            _ if broker.is_fenced => BrokerState::Fenced,
            Some(Err(_)) => BrokerState::Unreachable,
            _ => BrokerState::Up,
        };
        let address = Some(broker.address.to_string());
        let disks = details.log_dirs.get(&id).map(|all| all.iter().map(Disk::of).collect());
        (id, BrokerRow { id, address, state, disks, ..BrokerRow::default() })
    });
    let mut rows = registered.collect_map();
    for (partition, state) in &topology.partitions {
        for &id in &state.replicas {
            let row = rows.entry(id).or_insert_with(|| BrokerRow { id, ..BrokerRow::default() });
            row.replica_count += 1;
            row.leader_count += usize::from(state.leader == Some(id));
        }
        for id in out_of_sync(&details.snapshot, partition, state) {
            rows.entry(id).and_modify(|row| row.out_of_sync_count += 1);
        }
    }
    rows.into_values().collect()
}

impl<'a> Disk<'a> {
    fn of(directory: &'a LogDir) -> Self {
        let sizes = directory.sizes.values().chain(directory.future_sizes.values());
        Self {
            path: &directory.path,
            is_offline: directory.is_offline,
            log_bytes: sizes.copied().fold(0, u64::saturating_add),
            total_bytes: directory.total_bytes,
            usable_bytes: directory.usable_bytes,
        }
    }
}

impl<'a> QuorumSummary<'a> {
    pub(crate) fn of(state: &'a QuorumState) -> Self {
        let quorum = match state {
            QuorumState::Active(quorum) => quorum,
            QuorumState::Missing => {
                return Self::Unknown { error: "there is no active controller" };
            }
            QuorumState::Unknown(error) => return Self::Unknown { error },
        };
        let member = |replica: &QuorumReplica, role| QuorumMember {
            id: replica.id,
            role,
            is_down: replica.is_down(),
            lag: replica.lag.map(Long),
            silent_ms: replica.silent_ms,
        };
        let voters = quorum.voters.iter().map(|voter| {
            member(voter, if voter.id == quorum.leader_id { "Leader" } else { "Follower" })
        });
        let observers = quorum.observers.iter().map(|observer| member(observer, "Observer"));
        Self::Active { epoch: quorum.leader_epoch, members: voters.chain(observers).collect() }
    }
}
