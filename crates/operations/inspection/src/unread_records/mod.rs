//! The health check `unread-records-expiring`: finds the groups that are about to lose unread
//! records to retention. It covers all share groups, and other groups while they have members.
//!
//! The check narrows the positions of the groups in steps, so that a healthy cluster pays only for
//! the first steps:
//! 1. It drops the positions that are at the end of their partitions.
//! 2. It asks the leaders where the endangered part of each remaining partition ends, and drops the
//!    positions after that part.
//! 3. It drops the positions in partitions that are not assigned to a member, because a group keeps
//!    its offsets for a topic that it no longer reads.
//! 4. It fetches the first unread batch, because the offsets in between may belong to transaction
//!    markers or aborted records.
//!
//! Invariants:
//! - Each request covers all groups or partitions of one broker. The number of requests grows only
//!   with the brokers and with the distinct values of `retention.ms`.
//! - Brokers that did not respond to the snapshot get no request. Other checks report them.

mod positions;
mod retention;

use std::collections::{BTreeMap, BTreeSet};

use client::admin::{ConfigResource, OffsetSpec};
use client::probe::{Probe, join_all};
use client::{Address, Admin, TopicPartition};
use protocol::{Collect, health_checks};

use crate::findings::{Finding, Severity};
use crate::listed_offsets::{self, some_names};
use crate::{Snapshot, describe_log_dirs, first_batches};
use positions::{Position, Positions};
use retention::{Danger, Extent, Retention};

/// The number of groups that get a finding of their own.
const REPORTED_GROUP_COUNT_MAX: usize = 10;

type Offsets = BTreeMap<TopicPartition, i64>;

struct Check<'a> {
    admin: &'a Admin,
    probe: &'a Probe,
    snapshot: &'a Snapshot,
    now_ms: i64,
    /// The first failure that has left a group or a partition unchecked.
    failure: Option<String>,
}

/// The endangered records of one group, with the danger in its first partition.
type Endangered = (Danger, Vec<TopicPartition>);

/// Runs the check at the time `now_ms`.
pub async fn check(admin: &Admin, probe: &Probe, snapshot: &Snapshot, now_ms: i64) -> Vec<Finding> {
    let mut check = Check { admin, probe, snapshot, now_ms, failure: None };
    let mut findings = findings_of(Box::pin(check.endangered_groups()).await);
    findings.extend(check.failure.map(|reason| {
        let message = format!("The unread records of groups could not be checked: {reason}");
        let next_step = "Check the permissions of this client, or raise --timeout.";
        finding(health_checks::NOT_CHECKED, message, next_step, Vec::new())
    }));
    findings
}

impl<'a> Check<'a> {
    async fn endangered_groups(&mut self) -> BTreeMap<String, Endangered> {
        let mut positions = self.positions().await;
        let ends = self.offsets(positions.keys(), OffsetSpec::Latest).await;
        retain(&mut positions, |partition, it| {
            ends.get(partition).is_some_and(|end| it.offset < *end)
        });
        let retentions = self.retentions(&positions).await;
        positions.retain(|partition, _| retentions.contains_key(&partition.topic));
        let extents = self.extents(&positions, &retentions, &ends).await;
        retain(&mut positions, |partition, position| {
            extents.get(partition).is_some_and(|extent| {
                position.offset = position.offset.max(extent.start);
                retentions[&partition.topic].may_endanger(extent, position.offset)
            })
        });
        self.retain_assigned(&mut positions).await;
        let mut groups = BTreeMap::new();
        let leader_of = |partition: &_| self.responding_leader(partition).map(|(id, _)| id);
        let (found, failure) = first_batches::find(self.admin, positions, leader_of).await;
        self.succeeded(failure.map_or(Ok(()), Err));
        for (partition, group, batch) in found {
            let Some(batch) = batch else { continue };
            let age_ms = batch.timestamp_ms.map(|it| self.now_ms.saturating_sub(it));
            let extent = &extents[&partition];
            if let Some(danger) = retentions[&partition.topic].danger(extent, batch.offset, age_ms)
            {
                let group = groups.entry(group.id.clone());
                group.or_insert((danger, Vec::new())).1.push(partition);
            }
        }
        groups
    }

    /// Returns the retention of those topics that delete records by age or size.
    async fn retentions(&mut self, positions: &Positions) -> BTreeMap<String, Retention> {
        let topics = positions.keys().map(|partition| &partition.topic).collect_set();
        let resources = Vec::from_iter(topics.into_iter().map(ConfigResource::topic));
        let described = self.admin.describe_configs(&resources, false).await.into_iter();
        let retentions = described.filter_map(|(topic, entries)| {
            Some((topic.name, Retention::of(&self.succeeded(entries)?)?))
        });
        retentions.collect_map()
    }

    async fn extents(
        &mut self,
        positions: &Positions,
        retentions: &BTreeMap<String, Retention>,
        ends: &Offsets,
    ) -> BTreeMap<TopicPartition, Extent> {
        let retention = |partition: &TopicPartition| &retentions[&partition.topic];
        let starts = self.offsets(positions.keys(), OffsetSpec::Earliest).await;
        let limited = Vec::from_iter(positions.keys().filter(|it| retention(it).bytes.is_some()));
        let tiered = limited.iter().copied().filter(|it| retention(it).is_tiered);
        let local_starts = self.offsets(tiered, OffsetSpec::EarliestLocal).await;
        let sizes = self.sizes(&limited).await;
        let mut by_age = BTreeMap::<_, Vec<_>>::new();
        for partition in positions.keys() {
            if let Some(age_ms) = retention(partition).warning_age_ms() {
                by_age.entry(age_ms).or_default().push(partition);
            }
        }
        let lookups = by_age.into_iter().map(|(age_ms, partitions)| {
            let spec = OffsetSpec::Timestamp(self.now_ms.saturating_sub(age_ms).max(0));
            listed_offsets::list(self.admin, partitions, spec)
        });
        let mut old_ends = Offsets::new();
        for (partition, first_young) in join_all(lookups).await.into_iter().flatten() {
            if let Some(first_young) = self.succeeded(first_young) {
                let old_end = first_young.unwrap_or(ends[&partition]);
                old_ends.insert(partition, old_end);
            }
        }
        let extents = starts.into_iter().map(|(partition, start)| {
            let extent = Extent {
                start,
                end: ends[&partition],
                old_end: old_ends.get(&partition).copied().unwrap_or(start),
                local_start: local_starts.get(&partition).copied().unwrap_or(start),
                local_bytes: sizes.get(&partition).copied().unwrap_or(0),
            };
            (partition, extent)
        });
        extents.collect_map()
    }

    async fn offsets(
        &mut self,
        partitions: impl IntoIterator<Item = &TopicPartition>,
        spec: OffsetSpec,
    ) -> Offsets {
        let listed = listed_offsets::list(self.admin, partitions, spec).await.into_iter();
        listed.filter_map(|(it, offset)| Some((it, self.succeeded(offset)??))).collect_map()
    }

    /// Returns the size of each partition on its leader's disk.
    async fn sizes(&mut self, partitions: &[&TopicPartition]) -> BTreeMap<TopicPartition, u64> {
        let (probe, mut requests) = (self.probe, Vec::new());
        for (address, led) in self.by_leader(partitions.iter().copied()).into_values() {
            requests.push(async move { describe_log_dirs(probe, address, &led).await });
        }
        let mut sizes = BTreeMap::new();
        for described in join_all(requests).await {
            let described = self.succeeded(described).into_iter();
            let described =
                described.map(|it| it.map_err(|code| client::Error::broker(code, None)));
            let directories = described.filter_map(|it| self.succeeded(it)).flatten();
            sizes.extend(directories.flat_map(|directory| directory.sizes));
        }
        sizes
    }

    /// Returns the value of a result, or remembers its error.
    fn succeeded<T>(&mut self, result: Result<T, impl Into<anyhow::Error>>) -> Option<T> {
        let remember = |error| {
            self.failure.get_or_insert_with(|| crate::failure::words_of(&Into::into(error)));
        };
        result.map_err(remember).ok()
    }

    /// Groups partitions by the id of their leader, and adds the leader's address.
    fn by_leader<'p>(
        &self,
        partitions: impl Iterator<Item = &'p TopicPartition>,
    ) -> BTreeMap<i32, (&'a Address, BTreeSet<&'p TopicPartition>)> {
        let mut leaders = BTreeMap::new();
        for partition in partitions {
            if let Some((id, address)) = self.responding_leader(partition) {
                leaders.entry(id).or_insert((address, BTreeSet::new())).1.insert(partition);
            }
        }
        leaders
    }

    fn responding_leader(&self, partition: &TopicPartition) -> Option<(i32, &'a Address)> {
        let id = self.snapshot.topology.partitions.get(partition)?.leader?;
        Some((id, self.responding_address(id)?))
    }

    fn responding_address(&self, broker_id: i32) -> Option<&'a Address> {
        self.snapshot.reports.get(&broker_id)?.as_ref().ok()?;
        Some(&self.snapshot.topology.brokers.get(&broker_id)?.address)
    }
}

/// Keeps the positions that `is_kept` accepts, and the partitions that still have a position.
fn retain(
    positions: &mut Positions,
    mut is_kept: impl FnMut(&TopicPartition, &mut Position) -> bool,
) {
    positions.retain(|partition, positions| {
        positions.retain_mut(|position| is_kept(partition, position));
        !positions.is_empty()
    });
}

fn findings_of(groups: BTreeMap<String, Endangered>) -> Vec<Finding> {
    let omitted_count = groups.len().saturating_sub(REPORTED_GROUP_COUNT_MAX);
    let reported = groups.into_iter().take(REPORTED_GROUP_COUNT_MAX);
    let findings = reported.map(|(group, (danger, partitions))| {
        let message = format!(
            "Group {group:?} is about to lose unread records of {} to retention. In {}, {danger}.",
            some_names(&partitions),
            partitions[0]
        );
        // Any finite `retention.ms` of the topic would end the protection of late records.
        let next_step = format!(
            "Set {}=forever on the topic with `klamm topics set`, and restore the previous setting \
             once the group has caught up. `klamm groups describe` shows its lag and members.",
            danger.key()
        );
        finding(health_checks::UNREAD_RECORDS_EXPIRING, message, &next_step, partitions)
    });
    let mut findings: Vec<Finding> = findings.collect();
    if let Some(last) = findings.last_mut().filter(|_| omitted_count > 0) {
        last.message += &format!(" Further groups with this problem: {omitted_count}.");
    }
    findings
}

fn finding(
    check: &str,
    message: String,
    next_step: &str,
    partitions: Vec<TopicPartition>,
) -> Finding {
    Finding {
        severity: Severity::of(check),
        check: check.to_owned(),
        message,
        next_step: next_step.to_owned(),
        command: None,
        nodes: Vec::new(),
        partitions,
    }
}
