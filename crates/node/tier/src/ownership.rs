//! Decides whether this cluster owns the objects in its prefix.
//!
//! A cluster that is started from a copy of another's disks has the same ids and records, so only
//! a second writer reveals it. The prefix therefore has a [`Marker`] with a random token. A broker
//! records a new token in `__remote_log_metadata` as a [`Claim`], and then replaces the marker with
//! a conditional write. A token without a claim comes from another cluster, and starts a dispute.
//!
//! A write-once store keeps the first marker forever. That marker still reveals a cluster that has
//! never claimed its token, but not a copy of this cluster. Deletions continue in such a store,
//! because retention is a promise too.
//!
//! Invariants:
//! - Only an operator ends a dispute. Time never transfers the ownership.
//! - After its start, a broker deletes nothing until a running original has had time to notice it.

use std::collections::VecDeque;

use protocol::Uuid;
use protocol::generated::remote_log::remote_partition_delete_metadata_record::TopicIdPartitionEntry;
use protocol::generated::remote_log::{RemoteLogRecord, RemotePartitionDeleteMetadataRecord};
use protocol::ids::BrokerId;
use serde_json::{Value, json};

use crate::Malformed;

/// The partition of `__remote_log_metadata` that has the claims.
pub const CLAIMS_PARTITION: usize = 0;
/// A claim is a record about a partition of this name, which no broker of Kafka has and which all
/// therefore skip. The name ends with the version.
const CLAIMS_NAME: &str = "__klamm_owner_1";
const TOKEN_COUNT_MAX: usize = 4096;
const MARKER_VERSION: i64 = 1;

// These times are in units of `remote.log.manager.task.interval.ms`.
/// The time after which some broker of the cluster renews the marker.
const RENEWAL_INTERVALS: u64 = 4;
/// The time after which each broker does, in case the others have another store.
const OWN_RENEWAL_INTERVALS: u64 = 100;
/// The time from a broker's first renewal to its first deletion.
const PROBATION_INTERVALS: u64 = RENEWAL_INTERVALS + 2;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Marker {
    pub token: Uuid,
    /// The id of the latest dispute.
    pub dispute: Option<Uuid>,
    pub is_disputed: bool,
    /// The wall time at which an operator ended that dispute.
    pub settled_ms: Option<i64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Claim {
    /// This cluster is about to write this token.
    Token(Uuid),
    /// An operator has named this cluster as the owner in this dispute.
    Won(Uuid),
}

/// The latest claims of this cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Claims {
    pub(crate) tokens: VecDeque<Uuid>,
    pub(crate) won: Option<Uuid>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Standing {
    /// The broker has not renewed the marker since its start.
    #[default]
    Unknown,
    Owner,
    /// Nobody deletes until an operator names the owner in this dispute.
    Disputed(Uuid),
    /// An operator has named another cluster in this dispute.
    Foreign(Uuid),
}

/// The next thing that a renewal does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Step {
    /// Record this claim, wait for its replay, and ask again with the same marker.
    Record(Claim),
    /// Replace the marker, and call [`Ownership::on_written`] if that succeeds, or
    /// [`Ownership::on_forbidden`] if the store does not allow it.
    Write(Marker),
    Done,
}

/// The inputs of one step of a renewal.
#[derive(Debug, Clone, Copy)]
pub struct Renewal<'a> {
    /// The marker that the store had at the start of the renewal.
    pub marker: Option<Marker>,
    pub claims: &'a Claims,
    /// The time at which this broker has replayed the latest claim.
    pub claimed_ms: u64,
    /// `klamm.remote.storage.owner`: the dispute in which an operator names this cluster.
    pub named_in: Option<Uuid>,
    pub random_id: Uuid,
    pub wall_ms: i64,
}

/// The monotonic time, and `remote.log.manager.task.interval.ms`.
#[derive(Debug, Clone, Copy)]
pub struct Time {
    pub now_ms: u64,
    pub interval_ms: u64,
}

/// One broker's knowledge of the ownership.
#[derive(Debug, Clone, Default)]
pub struct Ownership {
    standing: Standing,
    /// The times of the first and the latest confirmation that this cluster is the owner.
    confirmed_ms: (u64, u64),
    settled_ms: Option<i64>,
    pending: Option<Pending>,
    /// Whether the store has refused to overwrite the marker at the latest renewal.
    is_frozen: bool,
}

/// A write that has not succeeded yet. The next attempt repeats it, so an outage adds no claims.
#[derive(Debug, Clone)]
struct Pending {
    replaced: Option<Marker>,
    token: Uuid,
    /// It is decided once the token's claim has been replayed.
    successor: Option<Marker>,
}

impl Time {
    pub(crate) const fn has_passed(self, intervals: u64, since_ms: u64) -> bool {
        self.now_ms.saturating_sub(since_ms) >= self.interval_ms.saturating_mul(intervals)
    }
}

impl Ownership {
    pub const fn standing(&self) -> Standing {
        self.standing
    }

    /// Whether the periodic renewal is due. A broker asks once in each interval.
    pub fn is_due(&self, claimed_ms: u64, time: Time) -> bool {
        let renewed_ms = if self.is_frozen { self.confirmed_ms.1 } else { claimed_ms };
        self.standing != Standing::Owner
            || time.has_passed(RENEWAL_INTERVALS, renewed_ms)
            || time.has_passed(OWN_RENEWAL_INTERVALS, self.confirmed_ms.1)
    }

    /// Decides the next step of a renewal.
    pub fn next(&mut self, renewal: &Renewal<'_>, time: Time) -> Step {
        let Renewal { marker, claims, .. } = *renewal;
        let is_fresh = marker
            .is_some_and(|it| !it.is_disputed && claims.latest() == Some(it.token))
            && !time.has_passed(1, renewal.claimed_ms);
        // Some stores accept only one write of an object per second, so brokers share a renewal.
        if is_fresh && self.standing == Standing::Owner {
            self.confirmed_ms.1 = time.now_ms;
            return Step::Done;
        }
        self.pending.take_if(|pending| pending.replaced != marker);
        let new = Pending { replaced: marker, token: renewal.random_id, successor: None };
        let Pending { token, successor, .. } = self.pending.get_or_insert(new);
        let next = match successor.map_or_else(|| renewal.successor(*token), Ok) {
            Ok(next) => next,
            Err(standing) => {
                self.standing = standing;
                return Step::Done;
            }
        };
        // The replay of this claim includes the claim of any marker that this cluster has written.
        if !claims.tokens.contains(token) {
            return Step::Record(Claim::Token(*token));
        }
        *successor = Some(next);
        match next.dispute.filter(|id| !next.is_disputed && claims.won != Some(*id)) {
            Some(id) => Step::Record(Claim::Won(id)),
            None => Step::Write(next),
        }
    }

    pub fn on_written(&mut self, marker: Marker, time: Time) {
        let since_ms =
            if self.standing == Standing::Owner { self.confirmed_ms.0 } else { time.now_ms };
        self.standing = match marker.dispute {
            Some(id) if marker.is_disputed => Standing::Disputed(id),
            _ => Standing::Owner,
        };
        (self.confirmed_ms, self.settled_ms) = ((since_ms, time.now_ms), marker.settled_ms);
        (self.pending, self.is_frozen) = (None, false);
    }

    /// Takes the store's refusal to replace the marker of `renewal` with `next`. The write stays
    /// pending, so further attempts add no claims that would displace the marker's own claim.
    pub fn on_forbidden(&mut self, renewal: &Renewal<'_>, mut next: Marker, time: Time) {
        // A dispute cannot be written, so the marker's token is the only id that all brokers share.
        if let Some(Marker { token, .. }) = renewal.marker.filter(|_| next.is_disputed) {
            (next.dispute, next.is_disputed) = (Some(token), renewal.named_in != Some(token));
        }
        let pending = self.pending.take();
        self.on_written(next, time);
        (self.pending, self.is_frozen) = (pending, true);
    }

    pub const fn is_frozen(&self) -> bool {
        self.is_frozen
    }

    /// Whether the marker is known to be another cluster's too.
    pub const fn is_contested(&self) -> bool {
        matches!(self.standing, Standing::Disputed(_) | Standing::Foreign(_))
    }

    /// Whether the marker must be renewed before a write that only the owner may make.
    pub fn needs_renewal(&self, time: Time) -> bool {
        self.standing == Standing::Unknown || !self.is_contested() && !self.is_current(time)
    }

    pub(crate) fn is_established(&self, time: Time) -> bool {
        self.standing == Standing::Owner
            && time.has_passed(PROBATION_INTERVALS, self.confirmed_ms.0)
    }

    pub(crate) const fn is_current(&self, time: Time) -> bool {
        !time.has_passed(1, self.confirmed_ms.1)
    }

    pub(crate) const fn settled_ms(&self) -> Option<i64> {
        self.settled_ms
    }
}

impl Renewal<'_> {
    /// The marker to write, or the reason why this cluster writes none.
    fn successor(&self, token: Uuid) -> Result<Marker, Standing> {
        let Some(marker) = self.marker else { return Ok(Marker { token, ..Marker::default() }) };
        let is_own = self.claims.tokens.contains(&marker.token);
        let is_open = |id| marker.is_disputed || !is_own && self.claims.won != Some(id);
        match marker.dispute.filter(|id| is_open(*id)) {
            Some(id) if self.named_in == Some(id) => Ok(Marker {
                token,
                dispute: Some(id),
                is_disputed: false,
                settled_ms: Some(self.wall_ms),
            }),
            Some(id) if marker.is_disputed => Err(Standing::Disputed(id)),
            Some(id) => Err(Standing::Foreign(id)),
            None if is_own => Ok(Marker { token, ..marker }),
            None => Ok(Marker { token, dispute: Some(token), is_disputed: true, settled_ms: None }),
        }
    }
}

impl Marker {
    pub fn encode(&self) -> Vec<u8> {
        let marker = json!({
            "version": MARKER_VERSION,
            "token": self.token.to_string(),
            "dispute": self.dispute.map(|id| id.to_string()),
            "isDisputed": self.is_disputed,
            "settledMs": self.settled_ms,
        });
        marker.to_string().into_bytes()
    }

    /// # Errors
    /// When the bytes are no marker, or one of a later version.
    pub fn decode(bytes: &[u8]) -> Result<Self, Malformed> {
        let marker: Value = serde_json::from_slice(bytes).unwrap_or_default();
        let id = |name: &str| marker[name].as_str()?.parse().ok();
        let (dispute, is_disputed) = (id("dispute"), marker["isDisputed"] != false);
        let is_valid = marker["version"] == MARKER_VERSION && (dispute.is_some() || !is_disputed);
        let token = id("token").filter(|_| is_valid);
        let token = token.ok_or(Malformed::new("it is malformed, or from a later version"))?;
        Ok(Self { token, dispute, is_disputed, settled_ms: marker["settledMs"].as_i64() })
    }
}

impl Claim {
    pub fn record(self, broker: BrokerId, wall_ms: i64) -> RemoteLogRecord {
        let (partition, id) = match self {
            Self::Token(token) => (0, token),
            Self::Won(dispute) => (1, dispute),
        };
        RemoteLogRecord::RemotePartitionDeleteMetadata(RemotePartitionDeleteMetadataRecord {
            topic_id_partition: TopicIdPartitionEntry { name: CLAIMS_NAME.into(), id, partition },
            broker_id: broker.0,
            event_timestamp_ms: wall_ms,
            remote_partition_delete_state: 0,
        })
    }
}

impl Claims {
    pub fn latest(&self) -> Option<Uuid> {
        self.tokens.back().copied()
    }

    pub(crate) fn apply(&mut self, record: &RemotePartitionDeleteMetadataRecord) {
        let TopicIdPartitionEntry { name, id, partition } = &record.topic_id_partition;
        match (name.as_str(), partition) {
            (CLAIMS_NAME, 0) => self.tokens.push_back(*id),
            (CLAIMS_NAME, 1) => self.won = Some(*id),
            _ => {}
        }
        if self.tokens.len() > TOKEN_COUNT_MAX {
            self.tokens.pop_front();
        }
    }
}
