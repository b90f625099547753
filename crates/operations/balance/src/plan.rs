//! Builds a plan from waves of moves.
//!
//! A wave can only use the disk space that is free when the wave begins. The planner therefore
//! plans again on the result of each wave, until a wave is empty. Most plans have one wave.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::layout::Layout;
use crate::{Cluster, Move, Settings, Shortfall, Usage};
use crate::{goals, rules, shortfalls};

/// The most waves of a plan. Only a cluster with almost no free space needs more than a few.
const WAVE_COUNT_MAX: usize = 32;

#[derive(Debug, Clone, PartialEq)]
pub struct Plan {
    /// The moves by wave. Within a wave, the most urgent moves come first.
    pub moves: Vec<Move>,
    /// The rules and goals that are still not met after the moves.
    pub shortfalls: Vec<Shortfall>,
    pub before: BTreeMap<i32, Usage>,
    pub after: BTreeMap<i32, Usage>,
}

/// Plans the moves that satisfy the rules and approach the goals.
pub fn plan(mut cluster: Cluster, settings: &Settings) -> Plan {
    let (before, mut moves) = (cluster.usage(), Vec::new());
    for wave in 0..WAVE_COUNT_MAX {
        let mut layout = Layout::new(&cluster, settings);
        rules::place_replicas(&mut layout);
        goals::pursue(&mut layout);
        let planned = layout.moves(wave);
        if planned.is_empty() {
            break;
        }
        cluster.apply(&planned);
        moves.extend(planned);
    }
    let shortfalls = shortfalls::find(&Layout::new(&cluster, settings));
    Plan { moves, shortfalls, before, after: cluster.usage() }
}

impl Plan {
    /// Returns the bytes that are copied between brokers or between directories.
    pub fn copied_bytes(&self) -> u64 {
        self.moves.iter().map(Move::copied_bytes).sum()
    }

    /// Returns the time that the copies take if each broker sends and receives at most
    /// `bytes_per_second`. The busiest broker of each wave determines that wave's time.
    pub fn duration(&self, bytes_per_second: u64) -> Duration {
        let mut total = 0;
        for wave in self.moves.chunk_by(|first, second| first.wave == second.wave) {
            let (mut sent, mut received) = (BTreeMap::new(), BTreeMap::new());
            for step in wave {
                for copy in step.to.iter().filter(|it| it.copied_to.is_some()) {
                    *received.entry(Some(copy.broker)).or_insert(0) += step.size_bytes;
                }
                *sent.entry(step.leader).or_insert(0) +=
                    step.added().count() as u64 * step.size_bytes;
            }
            total += sent.into_values().chain(received.into_values()).max().unwrap_or(0);
        }
        Duration::from_secs(total.div_ceil(bytes_per_second.max(1)))
    }
}
