//! The network between the nodes: it delays, and if it is to, loses, doubles and reorders.

use std::collections::BTreeSet;

use protocol::ids::{LeaderEpoch, Offset};
use raft::{
    FetchAnswer, FetchPosition, LeaderAndEpoch, LogBatch, OffsetAndEpoch, SnapshotHeader,
    VoterAnswer, VoterRequest,
};

use super::random::Random;

/// A message from one node to another.
#[derive(Debug, Clone)]
pub(crate) enum Message {
    Request { call: u64, request: Request },
    Answer { call: u64, answer: Answer },
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Request {
    Voter(VoterRequest),
    Fetch {
        position: FetchPosition,
        /// Up to where the follower knows the log to be committed.
        high_watermark: Option<Offset>,
    },
    Snapshot {
        id: OffsetAndEpoch,
        epoch: LeaderEpoch,
    },
}

#[derive(Debug, Clone)]
pub(crate) enum Answer {
    Voter(VoterAnswer),
    Fetch(FetchAnswer, Vec<LogBatch>),
    /// None if this is not the leader of the epoch, or has the snapshot no more.
    Snapshot(LeaderAndEpoch, Option<SnapshotHeader>),
}

pub(crate) struct Network {
    pub(crate) random: Random,
    /// The ways that nothing gets through, each in one direction.
    pub(crate) cut: BTreeSet<(i32, i32)>,
    pub(crate) loss_percent: u64,
    pub(crate) doubling_percent: u64,
    pub(crate) delay_max_ms: u64,
}

impl Network {
    /// A network that works.
    pub(crate) const fn new(seed: u64) -> Self {
        Self {
            random: Random::from_seed(seed),
            cut: BTreeSet::new(),
            loss_percent: 0,
            doubling_percent: 0,
            delay_max_ms: 0,
        }
    }

    /// The delays after which a message arrives: none for one that is lost.
    pub(crate) fn delays(&mut self, from: i32, to: i32) -> Vec<u64> {
        let is_lost = self.cut.contains(&(from, to)) || self.random.happens(self.loss_percent);
        let count = match is_lost {
            true => 0,
            false => 1 + usize::from(self.random.happens(self.doubling_percent)),
        };
        (0..count).map(|_| 1 + self.random.below(self.delay_max_ms + 1)).collect()
    }
}
