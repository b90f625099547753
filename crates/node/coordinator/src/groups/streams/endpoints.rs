//! The partitions of each member with an endpoint, with which applications route their queries.
//!
//! A member gets them when its endpoint epoch differs from the group's. Departs from Kafka in that
//! the epoch is a hash of them. Kafka's counter restarts when the coordinator moves, so it may come
//! back to a member's epoch with other partitions.

use std::collections::BTreeMap;

use protocol::generated::streams_group_heartbeat_response::{
    Endpoint, EndpointToPartitions, TopicPartition,
};
use twox_hash::XxHash3_64;

use super::tasks::Role;
use super::topology::inputs;
use super::{Member, StreamsGroup};
use crate::groups::topics::Topics;
use crate::names::MemberId;

impl StreamsGroup {
    /// Not negative; 0 while no member has an endpoint.
    pub(super) const fn endpoints_epoch(&self) -> i32 {
        (self.endpoints_hash >> 33) as i32
    }

    pub(super) fn endpoints(&self, topics: &Topics) -> Vec<EndpointToPartitions<'static>> {
        let endpoints = self.members.values().filter_map(|member| {
            let endpoint = member.details.user_endpoint.as_ref()?;
            Some(EndpointToPartitions {
                user_endpoint: Endpoint { host: endpoint.host.clone().into(), port: endpoint.port },
                active_partitions: self.input_partitions(member, true, topics),
                standby_partitions: self.input_partitions(member, false, topics),
            })
        });
        endpoints.collect()
    }

    /// The partitions that a member's active tasks read, or its other tasks.
    fn input_partitions(
        &self,
        member: &Member,
        is_active: bool,
        topics: &Topics,
    ) -> Vec<TopicPartition<'static>> {
        let mut partitions = BTreeMap::<&str, Vec<i32>>::new();
        for (_, task) in
            member.current.assigned.iter().filter(|it| (it.0 == Role::Active) == is_active)
        {
            let subtopology =
                self.topology.as_ref().and_then(|it| it.subtopology(task.subtopology.as_str()));
            for name in subtopology.into_iter().flat_map(inputs) {
                if topics.with_name(name).is_some_and(|it| task.partition < it.partition_count) {
                    partitions.entry(name).or_default().push(task.partition);
                }
            }
        }
        let topic = |(name, partitions): (&str, _)| TopicPartition {
            topic: name.to_owned().into(),
            partitions,
        };
        partitions.into_iter().map(topic).collect()
    }
}

impl Member {
    /// 0 for a member without an endpoint.
    pub(super) fn endpoint_hash(&self, id: &MemberId) -> u64 {
        let Some(endpoint) = &self.details.user_endpoint else {
            return 0;
        };
        let mut bytes = [id.as_str().as_bytes(), endpoint.host.as_bytes()].concat();
        bytes.extend(endpoint.port.to_be_bytes());
        for (role, task) in &self.current.assigned {
            bytes.push(*role as u8);
            bytes.extend(task.subtopology.as_str().as_bytes());
            bytes.extend(task.partition.to_be_bytes());
        }
        XxHash3_64::oneshot(&bytes)
    }
}
