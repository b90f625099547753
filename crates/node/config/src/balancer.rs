//! The settings of the automatic balancer.
//!
//! Invariant: a key of Confluent applies only if the corresponding key of Klamm is not set.

use std::str::FromStr;

use crate::error::ConfigError;
use crate::settings::Settings;

const MODE: &str = "klamm.balancer.mode";
const THRESHOLD: &str = "klamm.balancer.failure.threshold.ms";
const THROTTLE: &str = "klamm.balancer.throttle.bytes.per.second";
const DISK_LOAD: &str = "klamm.balancer.disk.max.load";
const DISK_LOAD_MAX: f64 = 0.9;

/// The values of `klamm.balancer.mode`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BalancerMode {
    Off,
    Advise,
    Heal,
    Continuous,
}

#[derive(Debug, Clone, PartialEq)]
pub struct BalancerSettings {
    pub mode: BalancerMode,
    /// True if the mode comes from Confluent's keys. Confluent's own balancer may then still run.
    pub is_mode_inherited: bool,
    pub failure_threshold_ms: Option<u64>,
    pub bytes_per_second: u64,
    pub disk_share: f64,
    /// Names of topics, and prefixes that end with `*`.
    pub excluded_topics: Vec<String>,
}

impl BalancerSettings {
    pub(crate) fn new(settings: &Settings) -> Result<Self, ConfigError> {
        let is = |name, value: &str| {
            inherited::<String>(settings, MODE, name)
                .is_some_and(|it| it.eq_ignore_ascii_case(value))
        };
        let is_mode_inherited = is("enable", "true");
        let mode = match settings.text(MODE)?.as_deref() {
            _ if is_mode_inherited && is("heal.uneven.load.trigger", "ANY_UNEVEN_LOAD") => {
                BalancerMode::Continuous
            }
            _ if is_mode_inherited => BalancerMode::Heal,
            Some("continuous") => BalancerMode::Continuous,
            Some("heal") => BalancerMode::Heal,
            Some("advise") => BalancerMode::Advise,
            _ => BalancerMode::Off,
        };
        let threshold_ms = inherited(settings, THRESHOLD, "heal.broker.failure.threshold.ms");
        let threshold_ms: i64 = threshold_ms.unwrap_or(settings.number(THRESHOLD)?);
        let bytes_per_second = inherited(settings, THROTTLE, "throttle.bytes.per.second");
        let disk_share = inherited(settings, DISK_LOAD, "disk.max.load").filter(|it| *it > 0.0);
        let mut excluded_topics =
            settings.list("klamm.balancer.exclude.topics")?.unwrap_or_default();
        for (name, suffix) in [("names", ""), ("prefixes", "*")] {
            let list = settings.given(&format!("confluent.balancer.exclude.topic.{name}"));
            let entries = list.unwrap_or_default().split(',').map(str::trim);
            excluded_topics
                .extend(entries.filter(|it| !it.is_empty()).map(|it| format!("{it}{suffix}")));
        }
        Ok(Self {
            mode,
            is_mode_inherited,
            failure_threshold_ms: threshold_ms.try_into().ok(),
            bytes_per_second: bytes_per_second
                .filter(|it| *it > 0)
                .unwrap_or(settings.number(THROTTLE)?),
            disk_share: disk_share.unwrap_or(settings.double(DISK_LOAD)?).min(DISK_LOAD_MAX),
            excluded_topics,
        })
    }
}

/// Returns the value of `confluent.balancer.NAME`, unless the key `own` is set.
fn inherited<T: FromStr>(settings: &Settings, own: &str, name: &str) -> Option<T> {
    let text = settings.given(&format!("confluent.balancer.{name}"))?;
    text.trim().parse().ok().filter(|_| settings.given(own).is_none())
}
