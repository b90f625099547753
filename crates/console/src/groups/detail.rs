//! One group, queried on request: its members, the lag of each partition, and its rebalances.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use client::admin::{ConsumerGroupDescription, Rebalance};
use client::{ErrorCode, TopicPartition};
use inspection::SILENCE;
use protocol::sync::lock;
use serde::Serialize;

use super::descriptions::describe_groups;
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
        let positions = collect::positions(committed?, description.as_ref(), &topology, names);
        if description.is_none() && positions.all.is_empty() {
            return Err(ApiError::not_found("there is no consumer group with this id"));
        }
        let (partitions, mut gaps) = (partitions_of(&[&positions.all]), Vec::new());
        let offsets = collect::offsets(&self.clients, &topology, &partitions, &mut gaps).await;
        self.scanner.scan(&topology, &offsets, &[&positions.all], SCAN_AGE_MAX).await;
        let readings = self.readings(positions, &offsets);
        let has_members = description.as_ref().is_some_and(|group| !group.members.is_empty());
        self.add_sample(id, &readings, has_members);
        let lag = Lag::total(readings.iter().map(|it| it.lag));
        let partitions = self.rows(id, assigned(description.as_ref()), &readings, &offsets);
        Ok(GroupDetail {
            description,
            is_read_denied: partitions.iter().any(|row| self.scanner.is_denied(&row.topic)),
            partitions,
            lag,
            rebalances: histories.remove(id).transpose()?.flatten(),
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
