//! One group, queried on request: its members, the lag of each partition, and its rebalances.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use client::ErrorCode;
use client::admin::{ConsumerGroupDescription, GroupType, Rebalance};
use serde::Serialize;
use tools::cluster::SILENCE;
use tools::listed_offsets::Partition;

use super::descriptions::describe_groups;
use super::{Groups, collect};
use crate::cluster::Gap;
use crate::error::{ApiError, Result};
use crate::json::Long;
use crate::lag::Lag;

const SCAN_AGE_MAX: Duration = Duration::from_secs(10);

pub(crate) struct GroupDetail {
    /// None if the coordinator returns the offsets, but does not describe the group.
    pub description: Option<ConsumerGroupDescription>,
    pub partitions: Vec<PartitionRow>,
    pub lag: Option<Lag>,
    /// Whether an age is missing because the identity may not read the topic.
    pub is_read_denied: bool,
    /// None if the coordinator keeps no history.
    pub rebalances: Option<Vec<Rebalance>>,
    pub gaps: Vec<Gap>,
}

/// A partition that is assigned or has a committed offset.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct PartitionRow {
    pub topic: String,
    pub partition: i32,
    pub committed_offset: Option<Long>,
    start_offset: Option<Long>,
    end_offset: Option<Long>,
    pub lag: Option<Lag>,
    pub member_id: Option<String>,
    pub client_id: Option<String>,
}

impl Groups {
    pub(crate) async fn describe(&self, id: &str) -> Result<GroupDetail> {
        let (admin, ids) = (&self.clients.admin.with_timeout(SILENCE), [id]);
        let topology = self.monitor.topology().await?;
        let (mut described, committed, mut histories) = tokio::join!(
            describe_groups(admin, &ids),
            admin.list_consumer_group_offsets(id),
            admin.describe_rebalances(&ids),
        );
        let description = match described.remove(id).transpose() {
            Err(error) if error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND) => None,
            described => described?.filter(|group| group.state != "Dead"),
        };
        let commits = collect::positions(committed?, &topology, &mut BTreeSet::new());
        if description.is_none() && commits.is_empty() {
            return Err(ApiError::not_found("there is no consumer group with this id"));
        }
        let mut rows = assigned(description.as_ref());
        // The input topics of a streams task may differ in their partition counts.
        if description.as_ref().is_some_and(|group| group.group_type == GroupType::Streams) {
            rows.retain(|partition, _| topology.partitions.contains_key(partition));
        }
        for (partition, offset) in &commits {
            rows.entry((**partition).clone()).or_default().committed_offset = Some(Long(*offset));
        }
        let (partitions, mut gaps) = (rows.keys().collect(), Vec::new());
        let offsets = collect::offsets(&self.clients, &topology, &partitions, &mut gaps).await;
        self.scanner.scan(&topology, &offsets, &[&commits], SCAN_AGE_MAX).await;
        let partitions = rows.into_iter().map(|(key, row)| {
            let offsets = offsets.get(&key).copied();
            let commit = row.committed_offset.map(|offset| (key.clone().into(), offset.0));
            PartitionRow {
                topic: key.0,
                partition: key.1,
                start_offset: offsets.map(|it| Long(it.start)),
                end_offset: offsets.map(|it| Long(it.end)),
                lag: commit
                    .zip(offsets)
                    .map(|(commit, offsets)| self.scanner.lag(&commit, offsets)),
                ..row
            }
        });
        let partitions = Vec::from_iter(partitions);
        let committed = partitions.iter().filter(|row| row.committed_offset.is_some());
        let lag = Lag::total(committed.map(|row| row.lag));
        self.add_sample(id, lag, &commits);
        Ok(GroupDetail {
            description,
            is_read_denied: partitions.iter().any(|row| self.scanner.is_denied(&row.topic)),
            partitions,
            lag,
            rebalances: histories.remove(id).transpose()?.flatten(),
            gaps,
        })
    }
}

fn assigned(group: Option<&ConsumerGroupDescription>) -> BTreeMap<Partition, PartitionRow> {
    let mut rows = BTreeMap::<_, PartitionRow>::new();
    for member in group.into_iter().flat_map(|group| &group.members) {
        for it in member.assignment.iter().flatten() {
            let row = rows.entry((it.topic.clone(), it.partition)).or_default();
            row.member_id = Some(member.member_id.clone());
            row.client_id = Some(member.client_id.clone());
        }
    }
    rows
}
