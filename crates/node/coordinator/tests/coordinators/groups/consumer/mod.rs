//! Consumer groups (KIP-848), with members that behave as Java's consumer does.

mod compaction;
mod errors;
mod joining;
mod leaving;
mod migration;
mod mixed_simulation;
mod offsets;
mod patterns;
mod replacing;
mod simulation;
mod static_members;
mod transcript;

use std::collections::BTreeSet;

use coordinator::{Response, Topic, Topics};
use protocol::generated::consumer_group_describe_response::DescribedGroup;
use protocol::generated::consumer_group_heartbeat_request::{
    ConsumerGroupHeartbeatRequest, TopicPartitions,
};
use protocol::generated::consumer_group_heartbeat_response::{
    Assignment, ConsumerGroupHeartbeatResponse,
};
use protocol::{ErrorCode, Uuid};

use crate::groups::harness::{GROUP, Harness};

/// A member as it sees itself.
#[derive(Debug, Clone)]
pub(crate) struct Consumer {
    pub(crate) id: String,
    pub(crate) instance_id: Option<&'static str>,
    pub(crate) epoch: i32,
    pub(crate) topics: Vec<&'static str>,
    pub(crate) pattern: Option<&'static str>,
    pub(crate) assignor: Option<&'static str>,
    /// The partitions that it reads.
    pub(crate) owned: BTreeSet<(Uuid, i32)>,
    /// The next request says everything: it joins, or has missed a response.
    pub(crate) says_everything: bool,
    /// The coordinator has not been told what it reads now.
    pub(crate) has_news: bool,
}

/// The id of a topic in these tests.
pub(crate) fn topic_id(name: &str) -> Uuid {
    let number =
        name.bytes().fold(0, |number: u128, byte| number.rotate_left(8) ^ u128::from(byte));
    Uuid::from_u128(number)
}

pub(crate) fn topics(each: &[(&str, i32)], version: i64) -> Topics {
    let mut topics = Topics::default();
    for (name, partition_count) in each {
        let topic = Topic { id: topic_id(name), partition_count: *partition_count };
        topics.put((*name).into(), topic, version);
    }
    topics
}

/// A group of which the topic `t` has as many partitions.
pub(crate) fn harness_with(partition_count: i32) -> Harness {
    let mut harness = Harness::new();
    harness.api_version = 1;
    harness.coordinator.on_topics_changed(topics(&[("t", partition_count)], 1));
    harness
}

impl Consumer {
    pub(crate) fn new(id: &str) -> Self {
        Self {
            id: id.to_owned(),
            instance_id: None,
            epoch: 0,
            topics: vec!["t"],
            pattern: None,
            assignor: None,
            owned: BTreeSet::new(),
            says_everything: true,
            has_news: false,
        }
    }

    pub(crate) fn with_instance(id: &str, instance_id: &'static str) -> Self {
        Self { instance_id: Some(instance_id), ..Self::new(id) }
    }

    pub(crate) fn request(&self) -> ConsumerGroupHeartbeatRequest<'static> {
        let mut request = ConsumerGroupHeartbeatRequest {
            group_id: GROUP.into(),
            member_id: self.id.clone().into(),
            member_epoch: self.epoch,
            instance_id: self.instance_id.map(Into::into),
            ..ConsumerGroupHeartbeatRequest::default()
        };
        if self.says_everything {
            request.rebalance_timeout_ms = 60_000;
            request.subscribed_topic_names =
                Some(self.topics.iter().map(|topic| (*topic).into()).collect());
            request.subscribed_topic_regex = self.pattern.map(Into::into);
            request.server_assignor = self.assignor.map(Into::into);
        }
        if self.says_everything || self.has_news {
            let owned = self.owned.iter().map(|(topic_id, partition)| TopicPartitions {
                topic_id: *topic_id,
                partitions: vec![*partition],
            });
            request.topic_partitions = Some(owned.collect());
        }
        request
    }

    /// Sends a heartbeat and does what the answer says.
    pub(crate) fn beat(&mut self, harness: &mut Harness) -> ErrorCode {
        let response = harness.consumer_heartbeat(&self.request());
        self.has_news = false;
        self.says_everything = false;
        self.obey(&response);
        response.error_code
    }

    pub(crate) fn obey(&mut self, response: &ConsumerGroupHeartbeatResponse<'_>) {
        match response.error_code {
            ErrorCode::NONE => {
                self.epoch = response.member_epoch;
                if let Some(assignment) = &response.assignment {
                    self.owned = partitions(assignment);
                    self.has_news = true;
                }
            }
            ErrorCode::FENCED_MEMBER_EPOCH | ErrorCode::UNKNOWN_MEMBER_ID => {
                self.epoch = 0;
                self.owned.clear();
                self.says_everything = true;
            }
            _ => self.says_everything = true,
        }
    }

    /// Sends the last heartbeat; a static member says whether it will be back.
    pub(crate) fn leave(&mut self, harness: &mut Harness, epoch: i32) -> ErrorCode {
        let request = ConsumerGroupHeartbeatRequest {
            group_id: GROUP.into(),
            member_id: self.id.clone().into(),
            member_epoch: epoch,
            instance_id: self.instance_id.map(Into::into),
            ..ConsumerGroupHeartbeatRequest::default()
        };
        self.owned.clear();
        harness.consumer_heartbeat(&request).error_code
    }

    /// The partitions that it reads, such as `t0 t1`.
    pub(crate) fn reads(&self) -> String {
        let owned = self.owned.iter().map(|(id, partition)| {
            let name: String = id
                .as_bytes()
                .iter()
                .filter(|byte| **byte != 0)
                .map(|byte| char::from(*byte))
                .collect();
            format!("{name}{partition}")
        });
        owned.collect::<Vec<_>>().join(" ")
    }
}

fn partitions(assignment: &Assignment) -> BTreeSet<(Uuid, i32)> {
    let topics = assignment.topic_partitions.iter();
    topics.flat_map(|topic| topic.partitions.iter().map(|it| (topic.topic_id, *it))).collect()
}

impl Harness {
    pub(crate) fn ask_consumer_heartbeat(
        &mut self,
        request: &ConsumerGroupHeartbeatRequest<'_>,
    ) -> u64 {
        let member_id = Uuid::from_u128(u128::from(self.asked) + 1);
        let denied_topic = self.denied_topic;
        self.ask(|coordinator, now, caller| {
            let may_describe = |name: &coordinator::TopicName| name.as_str() != denied_topic;
            coordinator.handle_consumer_heartbeat(now, caller, request, member_id, &may_describe)
        })
    }

    pub(crate) fn consumer_heartbeat(
        &mut self,
        request: &ConsumerGroupHeartbeatRequest<'_>,
    ) -> ConsumerGroupHeartbeatResponse<'static> {
        let asked = self.ask_consumer_heartbeat(request);
        match self.answers.get(&asked) {
            Some(Response::ConsumerHeartbeat(response)) => response.clone(),
            other => panic!("no answer to a heartbeat: {other:?}"),
        }
    }

    pub(crate) fn described(&self) -> DescribedGroup<'static> {
        self.coordinator.describe_consumer_group(GROUP)
    }

    /// State, group epoch and epoch of the target assignment.
    pub(crate) fn group_state(&self) -> (String, i32, i32) {
        let described = self.described();
        (described.group_state.into_owned(), described.group_epoch, described.assignment_epoch)
    }

    /// Members with an assignment each, all in the same epoch.
    pub(crate) fn settle(&mut self, consumers: &mut [&mut Consumer]) {
        for _ in 0..6 {
            self.pass(1_000);
            for consumer in &mut *consumers {
                assert_eq!(consumer.beat(self), ErrorCode::NONE);
            }
        }
        assert_eq!(self.group_state().0, "Stable");
    }
}
