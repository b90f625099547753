//! One group, queried on request: its members, the lag of each partition, and its rebalances.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use client::admin::{ConsumerGroupDescription, GroupType, Rebalance};
use client::{ErrorCode, TopicPartition};
use inspection::SILENCE;
use protocol::sync::lock;
use serde::Serialize;

use super::descriptions::describe_groups;
use super::drawing::{Drawing, drawings};
use super::positions::Positions;
use super::windows::{Window, windows};
use super::{Groups, collect, partitions_of};
use crate::cluster::{Gap, Offsets};
use crate::error::{ApiError, Result};
use crate::json::Long;
use crate::lag::{Forecast, Lag, NO_COMMIT, Reading};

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
    /// Empty unless it is a streams group.
    pub topology: Vec<Drawing>,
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
    forecast: Option<Forecast>,
    pub member_id: Option<String>,
    pub client_id: Option<String>,
    /// Only of a share group, while its members fetch the partition.
    pub window: Option<Window>,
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
        let names = &mut BTreeSet::new();
        let is_queue = description.as_ref().is_some_and(|it| it.group_type == GroupType::Share);
        let positions = if is_queue {
            Positions::of_share_group(&admin.list_share_group_offsets(id).await?, &topology, names)
        } else {
            collect::positions(committed?, description.as_ref(), &topology, names)
        };
        if description.is_none() && positions.all.is_empty() {
            return Err(ApiError::not_found("there is no consumer group with this id"));
        }
        let (partitions, mut gaps) = (partitions_of(&[&positions.all]), Vec::new());
        let offsets = collect::offsets(&self.clients, &topology, &partitions, &mut gaps).await;
        let mut rows = assigned(description.as_ref());
        if is_queue {
            for (partition, window) in
                windows(&self.clients.probe, &topology, id, &partitions).await
            {
                rows.insert(partition, queue_row(window, description.as_ref()));
            }
        }
        self.scanner.scan(&topology, &offsets, &[&positions.all], SCAN_AGE_MAX).await;
        let readings = self.readings(positions, &offsets);
        let has_members = description.as_ref().is_some_and(|group| !group.members.is_empty());
        self.add_sample(id, &readings, has_members);
        let lag = Lag::total(readings.iter().map(|it| it.lag));
        let partitions = self.rows(id, rows, &readings, &offsets);
        let mut drawn = Vec::new();
        if description.as_ref().is_some_and(|it| it.group_type == GroupType::Streams) {
            for described in admin.describe_streams_topologies(&ids).await.into_values() {
                drawn = drawings(described?.topology);
            }
        }
        Ok(GroupDetail {
            topology: drawn,
            description,
            is_read_denied: partitions.iter().any(|row| self.scanner.is_denied(&row.topic)),
            partitions,
            lag,
            rebalances: histories.remove(id).filter(|_| !is_queue).transpose()?.flatten(),
            gaps,
        })
    }

    fn rows(
        &self,
        id: &str,
        mut assigned: BTreeMap<TopicPartition, PartitionRow>,
        readings: &[Reading],
        offsets: &BTreeMap<TopicPartition, Offsets>,
    ) -> Vec<PartitionRow> {
        let curves = lock(&self.curves);
        let rows = readings.iter().map(|reading| {
            let (key, committed) = (&*reading.position.0, reading.position.1);
            let curve = curves.get(id).filter(|_| reading.lag.is_none_or(|it| it.records.0 > 0));
            PartitionRow {
                topic: key.topic.clone(),
                partition: key.partition,
                committed_offset: (committed != NO_COMMIT).then_some(Long(committed)),
                start_offset: offsets.get(key).map(|it| Long(it.start)),
                end_offset: offsets.get(key).map(|it| Long(it.end)),
                lag: reading.lag,
                forecast: curve.and_then(|curve| curve.forecast_of(key)),
                ..assigned.remove(key).unwrap_or_default()
            }
        });
        rows.collect()
    }
}

/// Its member is the holder of the blocking record.
fn queue_row(window: Window, group: Option<&ConsumerGroupDescription>) -> PartitionRow {
    let member_id = window.blocking_member_id.clone();
    let mut members = group.into_iter().flat_map(|group| &group.members);
    let holder = members.find(|member| Some(&member.member_id) == member_id.as_ref());
    let client_id = holder.map(|member| member.client_id.clone());
    PartitionRow { member_id, client_id, window: Some(window), ..PartitionRow::default() }
}

fn assigned(group: Option<&ConsumerGroupDescription>) -> BTreeMap<TopicPartition, PartitionRow> {
    let mut rows = BTreeMap::<_, PartitionRow>::new();
    for member in group.into_iter().flat_map(|group| &group.members) {
        for it in member.assignment.iter().flatten() {
            let row = rows.entry(it.clone()).or_default();
            row.member_id = Some(member.member_id.clone());
            row.client_id = Some(member.client_id.clone());
        }
    }
    rows
}
