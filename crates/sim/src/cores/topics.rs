//! The topics of a run, and their configurations.

use std::collections::BTreeMap;

use context::random::Random;
use metadata::controller::{ApiError, ConfigRules, UNCLEAN_LEADER_ELECTION_ENABLE};
use metadata::image::{ConfigResource, MetadataImage, ResourceKind};
use protocol::generated::create_topics_request::{
    CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};

use crate::random::{between, happens};

const MIN_INSYNC_REPLICAS: &str = "min.insync.replicas";

/// A topic as it is created, and created again.
#[derive(Debug, Clone)]
pub(super) struct TopicPlan {
    pub(super) name: String,
    pub(super) partition_count: i32,
    pub(super) replication_factor: i16,
    pub(super) min_insync_replicas: usize,
    pub(super) is_unclean_allowed: bool,
}

/// The configuration of every controller.
pub(super) struct Rules;

impl TopicPlan {
    pub(super) fn random(name: String, random: &Random) -> Self {
        let replication_factor = if happens(random, 85) { 3 } else { 2 };
        Self {
            name,
            partition_count: between(random, 1, 3) as i32,
            replication_factor,
            min_insync_replicas: if happens(random, 65) { 2 } else { 1 },
            is_unclean_allowed: happens(random, 15),
        }
    }

    pub(super) fn request(&self) -> CreateTopicsRequest<'static> {
        let config = |name: &'static str, value: String| CreatableTopicConfig {
            name: name.into(),
            value: Some(value.into()),
        };
        let topic = CreatableTopic {
            name: self.name.clone().into(),
            num_partitions: self.partition_count,
            replication_factor: self.replication_factor,
            assignments: Vec::new(),
            configs: vec![
                config(MIN_INSYNC_REPLICAS, self.min_insync_replicas.to_string()),
                config(UNCLEAN_LEADER_ELECTION_ENABLE, self.is_unclean_allowed.to_string()),
            ],
        };
        CreateTopicsRequest { topics: vec![topic], ..CreateTopicsRequest::default() }
    }
}

/// `min.insync.replicas` of a topic.
pub(super) fn min_insync_replicas(image: &MetadataImage, topic_name: &str) -> usize {
    let value = image.configs().value(&ConfigResource::topic(topic_name), MIN_INSYNC_REPLICAS);
    value.and_then(|value| value.parse().ok()).unwrap_or(1)
}

/// `unclean.leader.election.enable` of a topic.
pub(super) fn is_unclean_allowed(image: &MetadataImage, topic_name: &str) -> bool {
    let topic = ConfigResource::topic(topic_name);
    image.configs().value(&topic, UNCLEAN_LEADER_ELECTION_ENABLE) == Some("true")
}

impl ConfigRules for Rules {
    fn check(&self, _: &ConfigResource, _: &BTreeMap<String, String>) -> Result<(), ApiError> {
        Ok(())
    }

    fn is_list(&self, _: ResourceKind, _: &str) -> bool {
        false
    }

    fn default_value(&self, _: ResourceKind, name: &str) -> Option<String> {
        (name == MIN_INSYNC_REPLICAS).then(|| "1".to_owned())
    }
}
