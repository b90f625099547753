//! The windows of a share group, from the leaders of its partitions. Only Klamm reports them.

use std::collections::{BTreeMap, BTreeSet};

use client::probe::{Probe, join_all};
use client::{Address, TopicPartition};
use inspection::Topology;
use protocol::Collect;
use protocol::generated::{DescribeShareGroupOffsetsRequest, describe_share_group_offsets_request};
use serde::Serialize;

use crate::json::Long;

/// The totals count from the time at which the leader began to serve the group.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Window {
    pub in_flight: Long,
    pub redeliveries: Long,
    pub dead_letters: Long,
    /// The record that keeps a full window from advancing.
    blocking_offset: Option<Long>,
    /// Its holder, if it has one.
    pub blocking_member_id: Option<String>,
}

/// The windows of the leaders that respond. The query of their offsets reports the others.
pub(super) async fn windows(
    probe: &Probe,
    topology: &Topology,
    group: &str,
    partitions: &BTreeSet<&TopicPartition>,
) -> BTreeMap<TopicPartition, Window> {
    let leaders = partitions.iter().filter_map(|it| topology.partitions.get(*it)?.leader);
    let (leaders, mut requests) = (BTreeSet::from_iter(leaders), Vec::new());
    for (_, address) in topology.unfenced().filter(|(id, _)| leaders.contains(id)) {
        requests.push(windows_at(probe, address, group));
    }
    join_all(requests).await.into_iter().flatten().flatten().collect_map()
}

async fn windows_at(
    probe: &Probe,
    address: &Address,
    group: &str,
) -> Option<Vec<(TopicPartition, Window)>> {
    let group = describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup {
        group_id: group.into(),
        topics: Some(Vec::new()),
        only_windows: true,
    };
    let request = DescribeShareGroupOffsetsRequest { groups: vec![group] };
    let response = probe.send(address, &request).await.ok()?;
    let windows = response.decode().ok()?.groups.pop()?.windows.into_iter().map(|it| {
        let window = Window {
            in_flight: Long(it.locked_count),
            redeliveries: Long(it.redelivery_count),
            dead_letters: Long(it.dead_letter_count),
            blocking_offset: (it.blocking_offset >= 0).then_some(Long(it.blocking_offset)),
            blocking_member_id: it.blocking_member_id.map(Into::into),
        };
        (TopicPartition::new(it.topic_name, it.partition_index), window)
    });
    Some(windows.collect())
}
