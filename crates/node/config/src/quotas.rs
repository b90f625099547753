//! Time windows in which the use of quotas is measured.

use crate::error::ConfigError;
use crate::settings::Settings;

/// The samples of a rate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Windows {
    /// At least 1.
    pub count: u32,
    /// At least a second.
    pub size_ms: u64,
}

/// Samples for each kind of quota.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct QuotaSettings {
    /// `quota.window.num` and `quota.window.size.seconds`.
    pub client: Windows,
    /// `controller.quota.window.num` and `controller.quota.window.size.seconds`.
    pub controller: Windows,
    /// `replication.quota.window.num` and `replication.quota.window.size.seconds`.
    pub replication: Windows,
}

impl Default for Windows {
    fn default() -> Self {
        Self { count: 11, size_ms: 1000 }
    }
}

impl Windows {
    /// The whole time that is looked back at.
    pub fn span_ms(self) -> u64 {
        u64::from(self.count) * self.size_ms
    }
}

pub(super) fn quotas(settings: &Settings) -> Result<QuotaSettings, ConfigError> {
    let windows = |count, size_seconds| -> Result<Windows, ConfigError> {
        let seconds: u32 = settings.number(size_seconds)?;
        Ok(Windows { count: settings.number(count)?, size_ms: u64::from(seconds) * 1000 })
    };
    Ok(QuotaSettings {
        client: windows("quota.window.num", "quota.window.size.seconds")?,
        controller: windows("controller.quota.window.num", "controller.quota.window.size.seconds")?,
        replication: windows(
            "replication.quota.window.num",
            "replication.quota.window.size.seconds",
        )?,
    })
}
