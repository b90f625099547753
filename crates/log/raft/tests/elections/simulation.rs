//! Random runs of three and five voters, with further controllers that get a vote and lose it:
//! messages are lost, late, doubled and out of order, ways are cut in one direction, nodes crash
//! between any two effects and lose what they have not flushed, disks end no flush, and static
//! voters lose their disks. Then everything works again, and the quorum has to get on.
//! [`Scene::has_voter_change_left_no_majority`] states the one exception.
//!
//! A run that fails names its seed and prints the end of its story.

use protocol::ids::Offset;
use raft::{KraftVersion, LogView, VoterChange};

use crate::cluster::{Cluster, Node, Random};
use crate::seeds::for_each_seed;

/// The number of seeds in a default run.
const SEED_COUNT: u64 = 150;
/// The time of the faults.
const FAULTS_MS: u64 = 20_000;
/// The time in which everything has to work again.
const HEALING_MS: u64 = 15_000;

/// The events of runs, so that runs in which nothing happened do not pass for good ones.
#[derive(Debug, Default, Clone, Copy)]
struct Counters {
    records: u64,
    crashes: u64,
    voter_changes: u64,
    emptied_disks: u64,
    epochs: u64,
}

#[test]
fn no_fault_breaks_a_quorum_for_good() {
    let (mut count, mut total) = (0, Counters::default());
    for_each_seed(SEED_COUNT, |seed| {
        let Ok(counters) = run(seed, false) else {
            panic!("{}", run(seed, true).expect_err("the same seed gives the same run"));
        };
        count += 1;
        total.records += counters.records;
        total.crashes += counters.crashes;
        total.voter_changes += counters.voter_changes;
        total.emptied_disks += counters.emptied_disks;
        total.epochs += counters.epochs;
    });
    // The limits below are averages, which the replay of a few seeds need not reach.
    if count < SEED_COUNT {
        return;
    }
    let Counters { records, crashes, voter_changes, emptied_disks, epochs } = total;
    assert!(records > 10 * count && epochs > 3 * count, "{total:?}");
    assert!(crashes > 3 * count && voter_changes > count / 4, "{total:?}");
    assert!(emptied_disks > count / 10, "{total:?}");
}

/// Each flush begins with other records on each voter.
#[test]
fn a_quorum_on_equally_slow_disks_keeps_its_leader() {
    for_each_seed(20, |seed| {
        let voters = [1, 2, 3];
        let mut cluster = Cluster::new(seed, KraftVersion::One, &voters);
        voters.iter().for_each(|id| cluster.start(*id));
        cluster.run(5_000);
        let leader = cluster.leader().expect("there is one");
        (cluster.flush_min_ms, cluster.flush_max_ms) = (4_000, 4_200);
        for _ in 0..300 {
            cluster.append(leader, "r").expect("the leader keeps its leadership");
            cluster.run(2_100);
        }
    });
}

/// Runs a seed; returns the end of its story if it fails.
fn run(seed: u64, is_told: bool) -> Result<Counters, String> {
    let mut random = Random::from_seed(seed.wrapping_add(77));
    let version = match random.happens(25) {
        true => KraftVersion::Zero,
        false => KraftVersion::One,
    };
    let voters: &[i32] = if random.happens(50) { &[1, 2, 3] } else { &[1, 2, 3, 4, 5] };
    let mut cluster = Cluster::new(seed, version, voters);
    cluster.trace = is_told.then(Vec::new);
    if version == KraftVersion::One {
        for id in [6, 7] {
            let mut node = Node::new(id, version, &[]);
            node.joins = random.happens(30);
            cluster.nodes.insert(id, node);
        }
    }
    let mut scene = Scene { cluster, version, random, counters: Counters::default() };
    scene.have_faults();
    scene.heal().map_err(|error| {
        let story = scene.cluster.trace.unwrap_or_default();
        let shown = story.len().saturating_sub(400);
        format!("{}\n{error}", story[shown..].join("\n"))
    })?;
    Ok(scene.counters)
}

struct Scene {
    cluster: Cluster,
    version: KraftVersion,
    random: Random,
    counters: Counters,
}

impl Scene {
    fn have_faults(&mut self) {
        self.cluster.flush_max_ms = self.random.below(30);
        self.cluster.network.delay_max_ms = [2, 20, 300][self.choice(3)];
        self.cluster.network.loss_percent = [0, 2, 20][self.choice(3)];
        self.cluster.network.doubling_percent = [0, 5][self.choice(2)];
        for id in self.ids() {
            self.cluster.start(id);
        }
        while self.cluster.now_ms < FAULTS_MS && self.cluster.invariants.violation.is_none() {
            self.act();
            let wait_ms = [5, 100, 1500][self.choice(3)];
            let wait_ms = self.random.below(wait_ms);
            self.cluster.run(wait_ms);
        }
    }

    /// Has the client, the administrator or a fault do something.
    fn act(&mut self) {
        let id = self.random.one_of(&self.ids()).unwrap();
        match self.random.below(100) {
            0..45 => self.append(),
            45..53 => {
                self.cluster.crash(id);
                self.counters.crashes += 1;
            }
            53..70 => self.cluster.start(id),
            70..74 => {
                self.cluster.effects_until_crash = Some(self.random.below(6));
                self.counters.crashes += 1;
            }
            74..80 => self.cut(id),
            80..86 => self.cluster.network.cut.clear(),
            86..88 => self.cluster.act(id, |raft, context| raft.resign(context)),
            88..91 => self.take_snapshot(id),
            91..94 => drop(self.cluster.hung.insert(id)),
            94..96 => self.cluster.go_on(),
            _ if self.version == KraftVersion::Zero => self.empty_disk(id),
            _ => self.change_voters(id),
        }
    }

    /// Formats a static voter again, if all others have records and vote.
    fn empty_disk(&mut self, id: i32) {
        let is_intact = |node: &Node| {
            node.log.durable_end_offset() > Offset::ZERO && !node.election.is_recovering
        };
        if !self.cluster.nodes.values().all(|it| it.key.id == id || is_intact(it)) {
            return;
        }
        self.cluster.crash(id);
        self.cluster.tell(|| format!("{id} loses its disk"));
        let node = self.cluster.nodes.get_mut(&id).unwrap();
        node.empty();
        self.cluster.invariants.forget_epoch(node.key);
        self.counters.emptied_disks += 1;
    }

    fn append(&mut self) {
        self.counters.records += 1;
        let value = format!("r{}", self.counters.records);
        // Each node that believes to lead takes records.
        for id in self.ids() {
            self.cluster.append(id, &value);
        }
    }

    /// Cuts some ways from a node and to it.
    fn cut(&mut self, id: i32) {
        for other in self.ids().into_iter().filter(|other| *other != id) {
            if self.random.happens(70) {
                self.cluster.network.cut.insert((id, other));
            }
            if self.random.happens(70) {
                self.cluster.network.cut.insert((other, id));
            }
        }
    }

    fn take_snapshot(&mut self, id: i32) {
        if self.cluster.take_snapshot(id) && self.random.happens(70) {
            self.cluster.nodes.get_mut(&id).unwrap().log.delete_before_snapshot();
        }
    }

    fn change_voters(&mut self, id: i32) {
        let Some(leader) = self.cluster.leader() else {
            return;
        };
        let voter = self.cluster.nodes[&id].description();
        let change = match self.random.happens(50) {
            true => VoterChange::Add(voter),
            false => VoterChange::Remove(voter.key),
        };
        let changed = self.cluster.change(leader, &change);
        self.counters.voter_changes += u64::from(changed.is_ok());
    }

    /// Ends the faults, and checks that all voters get the next record.
    fn heal(&mut self) -> Result<(), String> {
        let cluster = &mut self.cluster;
        cluster.effects_until_crash = None;
        cluster.network.cut.clear();
        (cluster.network.loss_percent, cluster.network.doubling_percent) = (0, 0);
        cluster.network.delay_max_ms = 5;
        cluster.tell(|| "--- no more faults".to_owned());
        cluster.go_on();
        for id in self.ids() {
            self.cluster.start(id);
        }
        let end_ms = self.cluster.now_ms + HEALING_MS;
        let mut last = None;
        while self.cluster.now_ms < end_ms && !last.is_some_and(|last| self.have_all(last)) {
            // A leader may lose the lead before its record is committed.
            if let Some(leader) = self.cluster.leader() {
                last = self.cluster.append(leader, "last");
            }
            let until_ms = self.cluster.now_ms + 500;
            self.cluster.run_until(until_ms, |_| false);
            self.cluster.now_ms = until_ms;
        }
        if let Some(violation) = self.cluster.invariants.violation.take() {
            return Err(violation);
        }
        let epochs = self.ids().into_iter().map(|id| self.cluster.nodes[&id].election.epoch.0);
        self.counters.epochs = epochs.max().map_or(0, |epoch| u64::try_from(epoch).unwrap());
        match last.is_some_and(|last| self.have_all(last)) {
            true => Ok(()),
            false if self.has_voter_change_left_no_majority() => Ok(()),
            false => Err(format!("no progress after {HEALING_MS} ms without faults")),
        }
    }

    /// Whether the most complete log ends with an uncommitted voter change, and so many of the new
    /// voters abstain that the rest are no majority.
    ///
    /// A controller that starts after the first election abstains until it has the log durably.
    /// During the last fetches of that recovery it looks like any other replica, because no request
    /// has a field for abstention. The leader can therefore accept a change that depends on this
    /// controller. If the recovery is then interrupted, the quorum stops and loses no record. "A
    /// controller without its log" in `docs/operate/replacement.md` states this limit.
    fn has_voter_change_left_no_majority(&self) -> bool {
        let nodes = &self.cluster.nodes;
        let history = nodes.values().max_by_key(|node| node.log.end()).unwrap().voter_history();
        let Some((changed_at, voters)) = history.voters() else {
            return false;
        };
        let voting = voters.iter().filter(|voter| !nodes[&voter.key.id].election.is_recovering);
        changed_at >= self.cluster.invariants.committed_end()
            && history.voters_before(changed_at).is_some_and(|before| before != voters)
            && voting.count() < voters.majority()
    }

    /// Whether every node knows that everything below `end` is committed.
    fn have_all(&self, end: Offset) -> bool {
        self.cluster.nodes.values().all(|node| {
            let life = node.life.as_ref();
            life.is_some_and(|life| life.raft.high_watermark() >= Some(end))
        })
    }

    fn ids(&self) -> Vec<i32> {
        self.cluster.nodes.keys().copied().collect()
    }

    fn choice(&mut self, count: u64) -> usize {
        usize::try_from(self.random.below(count)).unwrap()
    }
}
