//! The planner's settings: which moves it may make, and its limits.

#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Settings {
    pub scope: Scope,
    /// The share of the mean by which a broker's load may differ from the mean.
    pub tolerance: f64,
    /// The share of a volume that no move may exceed.
    pub disk_limit: f64,
    /// The share of a volume that a move may reach if it restores a missing replica.
    pub healing_disk_limit: f64,
    /// Differences between brokers up to this size are not worth a copy.
    pub negligible_bytes: u64,
    pub negligible_bytes_per_second: u64,
}

/// The kinds of moves that a plan may have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// The rules and all goals.
    All,
    /// The rules, but no goal.
    Rules,
    /// Only changes of leaders, which copy nothing.
    Leaders,
    /// Only the changes of leaders that maintenance requires.
    Maintenance,
    /// Only the replicas that are missing, lost or being drained. A partition whose replication
    /// factor changes may also get another preferred leader.
    Replacements,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            scope: Scope::All,
            tolerance: 0.1,
            disk_limit: 0.8,
            healing_disk_limit: 0.9,
            negligible_bytes: 16 << 20,
            negligible_bytes_per_second: 64 << 10,
        }
    }
}
