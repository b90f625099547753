//! Defines how fast an order may copy, and how far it may fill a disk.

use balance::{Scope, Settings};
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Limits {
    /// The range in which the throttle adapts, in bytes per second for each broker.
    pub rate_min: u64,
    pub rate_max: u64,
    /// The share of a disk that no move may exceed.
    pub disk_share: f64,
}

impl Default for Limits {
    fn default() -> Self {
        Self { rate_min: 10 << 20, rate_max: 200 << 20, disk_share: Settings::default().disk_limit }
    }
}

impl Limits {
    pub(super) fn settings(self, scope: Scope) -> Settings {
        let defaults = Settings::default();
        let healing_disk_limit = defaults.healing_disk_limit.max(self.disk_share);
        Settings { scope, disk_limit: self.disk_share, healing_disk_limit, ..defaults }
    }
}
