//! Quotas. The limits of `/a` are in `/zookeeper/quota/a/zookeeper_limits`, and the server keeps
//! its usage in `zookeeper_stats` beside them. Only the innermost quota of a path applies.

use std::fmt;

use super::{Tree, Znode};
use crate::path;

pub const LIMITS_NAME: &str = "zookeeper_limits";
pub const USAGE_NAME: &str = "zookeeper_stats";

/// The data of either znode. A negative number is no limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Quota {
    pub count: i64,
    pub bytes: i64,
    pub hard_count: Option<i64>,
    pub hard_bytes: Option<i64>,
}

/// A limit that a write would exceed.
#[derive(Debug)]
pub(crate) struct Excess {
    pub(crate) is_hard: bool,
    pub(crate) message: String,
}

impl Quota {
    /// Ignores malformed entries.
    pub fn parse(data: &[u8]) -> Self {
        let text = String::from_utf8_lossy(data);
        let number = |name: &str| {
            let mut entries = text.rsplit([',', ';']).filter_map(|entry| entry.split_once('='));
            entries.find(|entry| entry.0 == name)?.1.trim_end_matches('=').parse().ok()
        };
        Self {
            count: number("count").unwrap_or(-1),
            bytes: number("bytes").unwrap_or(-1),
            hard_count: number("countHardLimit"),
            hard_bytes: number("byteHardLimit"),
        }
    }
}

impl fmt::Display for Quota {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "count={},bytes={}", self.count, self.bytes)?;
        // The extra sign ends the number for ZooKeeper before 3.7.
        let mut separator = "=;";
        for (name, limit) in [("byte", self.hard_bytes), ("count", self.hard_count)] {
            if let Some(limit) = limit {
                write!(formatter, "{separator}{name}HardLimit={limit}")?;
                separator = ";";
            }
        }
        Ok(())
    }
}

impl Tree {
    /// Updates the usage after a change at `path` by `count` znodes and `bytes` bytes.
    pub(crate) fn charge(&mut self, path: &str, count: i64, bytes: i64) {
        if count > 0
            && let Some(subject) = subject(path, USAGE_NAME)
        {
            let subtree = || self.get(subject).into_iter().chain(self.descendants(subject));
            let (count, bytes) = (subtree().count(), subtree().map(Znode::data_size).sum());
            self.set_usage(subject, Quota { count: count as i64, bytes, ..Quota::parse(&[]) });
        }
        if let Some((subject, usage)) = self.usage_after(path, count, bytes) {
            self.set_usage(subject, usage);
        }
    }

    fn set_usage(&mut self, subject: &str, usage: Quota) {
        let path = quota_path(subject, USAGE_NAME);
        if let Ok(znode) = self.get(&path) {
            self.put(&path, Some(usage.to_string().as_bytes()), znode.attributes().clone());
        }
    }

    /// The path, the limits and the usage of each quota.
    pub fn quotas(&self) -> impl Iterator<Item = (&str, Quota, Quota)> {
        self.limited.iter().filter_map(|path| {
            Some((&**path, self.quota(path, LIMITS_NAME)?, self.quota(path, USAGE_NAME)?))
        })
    }

    /// The limit that such a change would exceed; a hard limit if there are several.
    pub(crate) fn excess(&self, path: &str, count: i64, bytes: i64) -> Option<Excess> {
        let (subject, usage) = self.usage_after(path, count, bytes)?;
        let limits = self.quota(subject, LIMITS_NAME)?;
        let checks = [
            ("znodes", count, usage.count, limits.count, limits.hard_count),
            ("bytes", bytes, usage.bytes, limits.bytes, limits.hard_bytes),
        ];
        let exceeded = checks.into_iter().filter_map(|(unit, change, usage, soft, hard)| {
            let hard = hard.filter(|limit| *limit >= 0);
            let (kind, limit) = hard.map_or(("soft", soft), |limit| ("hard", limit));
            (change != 0 && (0..usage).contains(&limit)).then(|| Excess {
                is_hard: hard.is_some(),
                message: format!("Quota exceeded: {subject}: {usage} {unit}, {kind} limit {limit}"),
            })
        });
        exceeded.max_by_key(|excess| excess.is_hard)
    }

    fn usage_after<'a>(&self, path: &'a str, count: i64, bytes: i64) -> Option<(&'a str, Quota)> {
        let subject = path::ancestry(path).find(|path| self.limited.contains(*path))?;
        let usage = self.quota(subject, USAGE_NAME)?;
        let (count, bytes) = (usage.count.wrapping_add(count), usage.bytes.wrapping_add(bytes));
        Some((subject, Quota { count, bytes, ..usage }))
    }

    fn quota(&self, subject: &str, name: &str) -> Option<Quota> {
        self.get(&quota_path(subject, name)).ok()?.data().map(Quota::parse)
    }
}

/// The path that a quota znode named `name` is about.
pub(super) fn subject<'a>(path: &'a str, name: &str) -> Option<&'a str> {
    let subject = path.strip_prefix(path::QUOTA)?.strip_suffix(name)?.strip_suffix('/')?;
    subject.starts_with('/').then_some(subject)
}

/// The path of the quota znode named `name` for `subject`.
pub fn quota_path(subject: &str, name: &str) -> String {
    format!("{}{subject}/{name}", path::QUOTA)
}
