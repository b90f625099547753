//! The times after which a replica acts by itself.

use protocol::Backoff;

/// The time-outs of a quorum, in milliseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timeouts {
    /// `controller.quorum.election.timeout.ms`. Each time-out is random, and up to twice as long,
    /// so that two voters seldom stand for election together.
    pub election_ms: u64,
    /// `controller.quorum.fetch.timeout.ms`: a voter that has not fetched from its leader for so
    /// long looks for another.
    pub fetch_ms: u64,
    /// `controller.quorum.election.backoff.max.ms`: the longest wait after a lost election, and of
    /// a successor for those before it.
    pub election_backoff_max_ms: u64,
}

/// The first of these waits is random up to there, as in Kafka before pre-votes.
const BACK_OFF_MS: u64 = 200;

impl Timeouts {
    /// Kafka's defaults.
    pub const DEFAULT: Self =
        Self { election_ms: 1000, fetch_ms: 2000, election_backoff_max_ms: 1000 };

    /// The time for which a leader goes on without a majority that fetches: the fetch time-out, and
    /// some time for the way, as in Kafka.
    pub(crate) const fn check_quorum_ms(&self) -> u64 {
        self.fetch_ms.saturating_mul(3) / 2
    }

    /// The interval at which a leader announces itself to voters that do not fetch, as in Kafka.
    pub(crate) const fn begin_epoch_ms(&self) -> u64 {
        self.fetch_ms / 2
    }

    /// The longest backoff of a candidate after a number of consecutive lost elections. It grows so
    /// that two candidates do not split the vote again.
    pub(crate) fn back_off_ms(&self, loss_count: u32) -> u64 {
        Backoff::from_millis(BACK_OFF_MS, self.election_backoff_max_ms).delay_ms(loss_count)
    }

    /// The wait of a successor at this position among `count`: the first stands for election at
    /// once, each later one waits twice as long as the one before it, as in Kafka.
    pub fn succession_ms(&self, position: usize, count: usize) -> u64 {
        match position {
            0 => 0,
            _ if position >= count => self.election_backoff_max_ms,
            _ => self.election_backoff_max_ms >> (count - position).min(63),
        }
    }
}
