//! A topic and its partitions, and the part of them that a filter selects. `describe` requests this
//! data from the cluster.

mod tables;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use anyhow::{Context, Result};
use client::admin::{ConfigEntry, ConfigSource, Reassignment};
use protocol::Uuid;

/// The filters of `--describe`. The topic's own line is shown only if no partition filter is set.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Filter {
    /// Partitions with replicas that are not in sync.
    pub(super) under_replicated: bool,
    /// Partitions without a live leader.
    pub(super) unavailable: bool,
    /// Partitions with fewer replicas in sync than `min.insync.replicas`.
    pub(super) under_min_isr: bool,
    /// Partitions with as many replicas in sync as `min.insync.replicas`.
    pub(super) at_min_isr: bool,
    /// Shows only topics with a non-default configuration, without their partitions.
    pub(super) overridden_topics: bool,
}

#[derive(Debug, Clone)]
pub(super) struct Topic {
    pub(super) name: String,
    pub(super) id: Uuid,
    /// Sorted by partition index.
    pub(super) partitions: Vec<Partition>,
    /// In the order of the response.
    pub(super) configs: Vec<ConfigEntry>,
}

/// A partition; brokers are given by id.
#[derive(Debug, Clone)]
pub(super) struct Partition {
    pub(super) index: i32,
    pub(super) leader: Option<i32>,
    pub(super) replicas: Vec<i32>,
    pub(super) isr: Vec<i32>,
    /// `None` if the brokers do not send this field (KIP-966).
    pub(super) eligible_leader_replicas: Option<Vec<i32>>,
    /// `None` if the brokers do not send this field (KIP-966).
    pub(super) last_known_eligible: Option<Vec<i32>>,
    pub(super) reassignment: Option<Reassignment>,
}

/// The part of a topic that a filter selects.
#[derive(Debug)]
pub(super) struct Excerpt<'a> {
    topic: &'a Topic,
    /// Whether the topic itself is shown too.
    is_with_topic: bool,
    partitions: Vec<&'a Partition>,
}

impl Filter {
    fn is_for_partitions(self) -> bool {
        self.under_replicated || self.unavailable || self.under_min_isr || self.at_min_isr
    }
}

impl Topic {
    /// Returns the part of the topic that a filter selects.
    ///
    /// # Errors
    /// Fails if the filter needs `min.insync.replicas` and that value is unknown.
    pub(super) fn through(
        &self,
        filter: Filter,
        live_brokers: &BTreeSet<i32>,
    ) -> Result<Excerpt<'_>> {
        let is_for_partitions = filter.is_for_partitions();
        let is_overridden = self.set_configs().next().is_some();
        let mut partitions = Vec::new();
        for partition in self.partitions.iter().filter(|_| !filter.overridden_topics) {
            if !is_for_partitions || self.passes(partition, filter, live_brokers)? {
                partitions.push(partition);
            }
        }
        Ok(Excerpt {
            topic: self,
            is_with_topic: !is_for_partitions && (is_overridden || !filter.overridden_topics),
            partitions,
        })
    }

    /// Returns the configurations that are set for the topic or for the brokers, without defaults.
    fn set_configs(&self) -> impl Iterator<Item = &ConfigEntry> {
        self.configs.iter().filter(|config| config.source != ConfigSource::Default)
    }

    fn replication_factor(&self) -> usize {
        let first = self.partitions.first();
        first.map_or(0, Partition::replication_factor)
    }

    fn passes(
        &self,
        partition: &Partition,
        filter: Filter,
        live_brokers: &BTreeSet<i32>,
    ) -> Result<bool> {
        if filter.under_replicated && partition.replication_factor() > partition.isr.len() {
            return Ok(true);
        }
        let lives = |leader: i32| live_brokers.contains(&leader);
        if filter.unavailable && !partition.leader.is_some_and(lives) {
            return Ok(true);
        }
        if !filter.under_min_isr && !filter.at_min_isr {
            return Ok(false);
        }
        let min_isr = self.min_isr()?;
        let is_under = partition.leader.is_none() || partition.isr.len() < min_isr;
        let is_at = partition.isr.len() == min_isr;
        Ok(filter.under_min_isr && is_under || filter.at_min_isr && is_at)
    }

    fn min_isr(&self) -> Result<usize> {
        const NAME: &str = "min.insync.replicas";
        let config = self.configs.iter().find(|config| config.name == NAME);
        let value = config.and_then(|config| config.value.as_deref()?.parse().ok());
        value.with_context(|| format!("describe topic {}: no {NAME}", self.name))
    }
}

impl Partition {
    /// Returns the intended number of replicas, without those that a running reassignment adds.
    fn replication_factor(&self) -> usize {
        match &self.reassignment {
            Some(change) if concerns(change, &self.replicas) => {
                change.replicas.len().saturating_sub(change.adding.len())
            }
            _ => self.replicas.len(),
        }
    }
}

fn concerns(change: &Reassignment, replicas: &[i32]) -> bool {
    replicas.iter().any(|id| change.adding.contains(id) || change.removing.contains(id))
}
