//! Decides from the brokers in ZooKeeper whether a broker starts a cluster, joins one, or waits.
//! Pure: no I/O and no clock.
//!
//! Invariants:
//! - A new cluster gets a new id, and an existing id is only ever joined. So two quorums never
//!   share an id, whatever ZooKeeper holds.
//! - A formatted volume keeps its cluster.
//! - A peer counts as live once it has acknowledged this process, because its znode may have
//!   outlived it.
//! - Only the wait for the brokers of a replicated cluster is unlimited.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use container::discovery::{Start, TIMEOUT_VARIABLE};
use java::text::comma_list;

/// The time for brokers that start together to find each other, because one of them may have data.
const SETTLE_TIME: Duration = Duration::from_secs(2);
/// A new broker that cannot reach ZooKeeper for this long starts without it.
const SINGLE_BROKER_TIMEOUT: Duration = Duration::from_secs(20);
/// The limit of a new broker's wait if there is a sign of other brokers.
const PEER_TIMEOUT: Duration = Duration::from_secs(120);
/// The minimum wait for ZooKeeper, so that even a timeout of zero does not skip a running server.
const CONNECT_TIME: Duration = Duration::from_secs(2);

/// A broker's process, as it describes itself to the others.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Member {
    /// A random value that identifies the process.
    pub(super) token: String,
    /// None until an id is generated.
    pub(super) id: Option<i32>,
    /// None until a broker with an empty volume has decided.
    pub(super) cluster: Option<String>,
    /// The advertised inter-broker address, if it has a host name; otherwise empty.
    pub(super) name: String,
    /// The address of the broker's controller, or an empty string until the broker has an id.
    pub(super) controller: String,
    /// The reason why the broker cannot share a quorum, with the remedy.
    pub(super) obstacle: Option<String>,
    pub(super) is_ready: bool,
    /// The tokens of the members that this broker has seen.
    pub(super) seen: Vec<String>,
}

/// The content of ZooKeeper.
#[derive(Debug, Default)]
pub(super) struct View {
    /// All members, including this broker, in the order of their arrival.
    pub(super) members: Vec<Member>,
    /// The [names](Member::name) of the brokers that have been ready, by id.
    pub(super) known: BTreeMap<i32, String>,
}

pub(super) struct Situation<'a> {
    pub(super) own: &'a Member,
    /// The ids of the voters in the volume's metadata log.
    pub(super) voters: &'a BTreeSet<i32>,
    /// Whether a replication factor above 1 is configured.
    pub(super) needs_peers: bool,
    /// The value of [`TIMEOUT_VARIABLE`].
    pub(super) timeout: Option<Duration>,
    /// None while ZooKeeper is unavailable.
    pub(super) view: Option<&'a View>,
    /// Whether an earlier view [showed a cluster](View::shows_cluster).
    pub(super) has_seen_cluster: bool,
    /// The time since the members or the availability of ZooKeeper last changed.
    pub(super) unchanged_for: Duration,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Decision {
    Start(Start),
    /// Starts a new cluster, because the wait for the given reason has timed out.
    StartAfterTimeout(Start, String),
    Wait(String),
    Refuse(String),
    /// Like `StartAfterTimeout`, but only if ZooKeeper accepts no connection. A ZooKeeper that
    /// accepts connections is rejecting this broker, which would therefore never find its peers.
    StartIfZooKeeperIsDown(Start, String),
}

impl Situation<'_> {
    fn wait_or_start(&self, default_timeout: Duration, reason: String, start: Start) -> Decision {
        let timeout = self.timeout.unwrap_or(default_timeout);
        let timeout = if self.view.is_some() { timeout } else { timeout.max(CONNECT_TIME) };
        if self.unchanged_for >= timeout {
            return Decision::StartAfterTimeout(start, reason);
        }
        Decision::Wait(format!(
            "{reason}; this broker starts a new cluster after {timeout:?} ({TIMEOUT_VARIABLE})"
        ))
    }
}

impl View {
    /// Whether a member has data, or several brokers have been ready before. The caller remembers
    /// this fact during an outage of ZooKeeper.
    pub(super) fn shows_cluster(&self) -> bool {
        self.known.len() > 1 || self.members.iter().any(|it| it.cluster.is_some())
    }

    /// The ready member with the lowest id. If there are several clusters, new brokers join the
    /// cluster of this member.
    pub(super) fn first_ready(&self) -> Option<&Member> {
        self.members.iter().filter(|it| it.is_ready).min_by_key(|it| it.id)
    }
}

impl Member {
    fn has_seen(&self, other: &Self) -> bool {
        self.seen.contains(&other.token)
    }

    fn has_name_of(&self, other: &Self) -> bool {
        !self.name.is_empty() && self.name == other.name
    }
}

pub(super) fn decide(situation: &Situation<'_>) -> Decision {
    let own = situation.own;
    match (own.id.filter(|_| own.cluster.is_some()), situation.view) {
        (Some(id), _) => restart(situation, id),
        (None, Some(view)) => first_start(situation, view),
        (None, None) if situation.has_seen_cluster => {
            Decision::Wait("ZooKeeper, which has listed the brokers of a cluster".to_owned())
        }
        (None, None) => {
            let id = own.id.unwrap_or(1);
            let expects_peers = id > 1 || situation.needs_peers;
            let timeout = if expects_peers { PEER_TIMEOUT } else { SINGLE_BROKER_TIMEOUT };
            let reason = "ZooKeeper, where brokers with one KAFKA_ZOOKEEPER_CONNECT meet";
            match situation.wait_or_start(timeout, reason.to_owned(), Start::alone(id)) {
                Decision::StartAfterTimeout(start, reason) if expects_peers => {
                    Decision::StartIfZooKeeperIsDown(start, reason)
                }
                decision => decision,
            }
        }
    }
}

/// Decides for a broker with a formatted volume. A node reads the addresses of its peers only at
/// startup, and all addresses may have changed. The broker therefore waits for enough peers to
/// elect a leader, and never relies on the addresses in its log.
fn restart(situation: &Situation<'_>, id: i32) -> Decision {
    let Situation { own, voters, view, .. } = *situation;
    let start = |peers| Decision::Start(Start { id, cluster: own.cluster.clone(), peers });
    if voters.iter().all(|voter| *voter == id) && (!voters.is_empty() || own.obstacle.is_some()) {
        return start(Vec::new());
    }
    if let Some(obstacle) = &own.obstacle {
        return Decision::Refuse(format!("it shares a quorum with other brokers, but {obstacle}"));
    }
    let Some(view) = view else {
        return Decision::Wait(
            "ZooKeeper, which has the addresses of the other brokers".to_owned(),
        );
    };
    let is_peer = |it: &&Member| it.id != own.id && it.cluster == own.cluster && it.has_seen(own);
    let peers = Vec::from_iter(view.members.iter().filter(is_peer));
    if peers.iter().any(|it| it.is_ready) || peers.len() >= (voters.len() / 2).max(1) {
        return start(peers.iter().map(|it| it.controller.clone()).collect());
    }
    Decision::Wait(format!(
        "a majority of the brokers that hold this cluster's metadata ({}); start them with their \
         volumes, and do not let one broker depend on the health of another",
        comma_list(voters.iter())
    ))
}

fn first_start(situation: &Situation<'_>, view: &View) -> Decision {
    let own = situation.own;
    let peers = Vec::from_iter(view.members.iter().filter(|it| it.token != own.token));
    let position = view.members.iter().position(|it| it.token == own.token);
    let Some(position) = position.filter(|_| peers.iter().all(|it| it.has_seen(own))) else {
        return Decision::Wait("the ZooKeeper sessions of stopped brokers to expire".to_owned());
    };
    // One broker decides at a time, so only one starts a cluster, and generated ids differ.
    if view.members[..position].iter().any(|it| it.cluster.is_none()) {
        return Decision::Wait("a broker that has started earlier".to_owned());
    }
    let formatted = Vec::from_iter(peers.iter().copied().filter(|it| it.cluster.is_some()));
    let new_id = own.id.unwrap_or_else(|| next_id(peers.iter().filter_map(|it| it.id)));
    if let Some(predecessor) = formatted.iter().find(|it| it.has_name_of(own)) {
        return replace(situation, view, predecessor, new_id);
    }
    if let Some(id) = own.id
        && formatted.iter().any(|it| it.id == own.id)
    {
        return Decision::Refuse(format!(
            "another broker has the id {id}; give each its own KAFKA_BROKER_ID"
        ));
    }
    if let Some(ready) = view.first_ready() {
        return join(own, view, ready);
    }
    if !formatted.is_empty() {
        return Decision::Wait("the brokers that have data to become ready".to_owned());
    }
    let start = Start::alone(new_id);
    let is_missing = |id: &&i32| view.members.iter().all(|it| it.id != Some(**id));
    let missing = Vec::from_iter(view.known.keys().filter(is_missing));
    // A member without an id may be any of the missing brokers.
    if missing.len() > view.members.iter().filter(|it| it.id.is_none()).count() {
        let ids = comma_list(missing.iter());
        let reason = format!("the brokers {ids}, which may have the cluster's data");
        if view.known.len() > 1 && situation.timeout.is_none() {
            return Decision::Wait(format!(
                "{reason}; if their volumes are gone, {TIMEOUT_VARIABLE}=10000 starts a new cluster"
            ));
        }
        return situation.wait_or_start(PEER_TIMEOUT, reason, start);
    }
    if situation.unchanged_for < SETTLE_TIME.min(situation.timeout.unwrap_or(SETTLE_TIME)) {
        return Decision::Wait("other brokers that are starting".to_owned());
    }
    Decision::Start(start)
}

/// Decides for a broker whose name another broker already has. In a rolling update, the predecessor
/// stops once this broker is ready, and the predecessor's vote is lost. This broker therefore never
/// joins while the predecessor runs. If the predecessor is the only broker, its data ends with it,
/// and this broker starts a new cluster.
fn replace(situation: &Situation<'_>, view: &View, predecessor: &Member, new_id: i32) -> Decision {
    let own = situation.own;
    let is_other = |it: &&Member| it.cluster.is_some() && it.token != predecessor.token;
    let others = Vec::from_iter(view.members.iter().filter(is_other));
    let is_single = others.is_empty() && view.known.keys().all(|id| predecessor.id == Some(*id));
    if let Some(id) = predecessor.id
        && is_single
        && predecessor.is_ready
        && own.id.is_none_or(|own| own == id)
    {
        return Decision::Start(Start::alone(id));
    }
    let reason = format!(
        "the other broker that advertises {} to stop; give each broker its own address, and stop a \
         broker before you start its replacement",
        own.name
    );
    let is_running = |id: &i32| view.members.iter().any(|it| it.id == Some(*id));
    if others.iter().all(|it| it.cluster != predecessor.cluster)
        && view.known.keys().all(is_running)
    {
        return situation.wait_or_start(PEER_TIMEOUT, reason, Start::alone(new_id));
    }
    // Successors that became ready would replace a replicated cluster with empty ones.
    let timeout = situation.timeout.unwrap_or(PEER_TIMEOUT);
    if situation.unchanged_for >= timeout {
        return Decision::Refuse(format!("timed out waiting for {reason}"));
    }
    Decision::Wait(format!("{reason}; this broker exits after {timeout:?} ({TIMEOUT_VARIABLE})"))
}

fn join(own: &Member, view: &View, ready: &Member) -> Decision {
    let other = ready.id.unwrap_or_default();
    if let Some(obstacle) = own.obstacle.as_ref().or(ready.obstacle.as_ref()) {
        let whose = if own.obstacle.is_some() { "this" } else { "that" };
        return Decision::Refuse(format!(
            "broker {other} names the same ZooKeeper, but {whose} broker cannot share a quorum: \
             {obstacle}"
        ));
    }
    let taken = Vec::from_iter(view.members.iter().filter_map(|it| it.id));
    // With the id of another stopped broker, this broker would get partitions but not their data.
    let mut named = view.known.iter().filter(|(_, name)| !name.is_empty() && **name == own.name);
    let former = named.find(|(id, _)| !taken.contains(id)).map(|(id, _)| *id);
    let unused = next_id(taken.iter().chain(view.known.keys()).copied());
    let peers = view.members.iter().filter(|it| it.cluster == ready.cluster);
    Decision::Start(Start {
        id: own.id.or(former).unwrap_or(unused),
        cluster: ready.cluster.clone(),
        peers: peers.map(|it| it.controller.clone()).collect(),
    })
}

/// The message for live brokers whose volumes belong to different clusters.
pub(super) fn separate_clusters(own: &Member, view: &View) -> Option<String> {
    let is_live = |it: &&Member| it.token == own.token || it.has_seen(own);
    let members = view.members.iter().filter(is_live);
    let mut all = Vec::from_iter(members.filter_map(|it| Some((it.id?, it.cluster.as_ref()?))));
    all.sort_unstable();
    all.iter().any(|(_, cluster)| Some(*cluster) != own.cluster.as_ref()).then(|| {
        format!(
            "the brokers name the same ZooKeeper, but their volumes hold separate clusters ({}), \
             which cannot be merged; each keeps its data; to form one cluster, copy the records \
             that you need, keep the volumes of one cluster, stop all other brokers, and start \
             them on empty volumes",
            comma_list(all.iter().map(|(id, cluster)| format!("broker {id}: {cluster}")))
        )
    })
}

fn next_id(used: impl Iterator<Item = i32>) -> i32 {
    used.max().unwrap_or(0).saturating_add(1)
}

#[cfg(test)]
mod tests;
