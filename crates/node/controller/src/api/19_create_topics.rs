//! Handles CreateTopics (key 19), versions 0 to 7, which creates topics and returns their resulting
//! settings.
//!
//! - If a name occurs more than once in the request, that topic is not created.
//! - The client needs CREATE on the cluster or on the topic. The response includes the topic's
//!   configuration only if the client has DESCRIBE_CONFIGS on the topic, and has
//!   TOPIC_AUTHORIZATION_FAILED in its place otherwise (KIP-525).
//! - Restoring a topic from the object store also needs ALTER on the cluster, because a restore
//!   revives deleted records and advances the producer ids.
//! - With `validateOnly`, all checks run but nothing is written.
//! - The request's timeout applies only until the controller handles the request. After that, the
//!   response waits for the commit.
//! - New partitions count against the controller mutation quota (KIP-599). From version 6, a topic
//!   over the quota fails with THROTTLING_QUOTA_EXCEEDED. Earlier versions only throttle the
//!   client.
//! - A topic that waits for further brokers also fails with THROTTLING_QUOTA_EXCEEDED, at once. To
//!   hold the request here would block the forwarding broker's other requests, so that broker
//!   retries instead.
//!
//! Topic creation policies (`create.topic.policy.class.name`) are not supported.

use super::{count, duplicate_name};
use crate::active::{Active, Decision};
use crate::request::ControllerRequest;
use config::DynamicConfig;
use context::authorization::{Operation, Resource};
use metadata::controller::{ApiError, Circumstances, CreatedTopic, TopicResult};
use metadata::restore::TOPIC_RESTORE;
use protocol::generated::create_topics_request::CreatableTopic;
use protocol::generated::create_topics_response::{CreatableTopicConfigs, CreatableTopicResult};
use protocol::generated::{CreateTopicsRequest, CreateTopicsResponse};
use protocol::topic::METADATA_TOPIC;
use protocol::{Collect, ErrorCode};
use std::collections::BTreeMap;

const FIRST_STRICT: i16 = 6;

pub(super) fn decide(
    active: &Active,
    request: &ControllerRequest<'_>,
) -> Result<Decision, ErrorCode> {
    let asked: CreateTopicsRequest<'_> = request.decode()?;
    let refusals = refusals(&asked, request);
    let is_taken = |topic: &&CreatableTopic<'_>| !refusals.contains_key(&*topic.name);
    let taken = CreateTopicsRequest {
        topics: asked.topics.iter().filter(is_taken).cloned().collect(),
        timeout_ms: asked.timeout_ms,
        validate_only: asked.validate_only,
    };
    let mutations = request.mutations(&active.parts.quotas, FIRST_STRICT);
    // A controller that was formatted alone names the controllers that are yet to join.
    let configured_count = active.parts.config.quorum.bootstrap_servers.len();
    let circumstances = Circumstances {
        activated_wall_ms: active.activated_wall_ms,
        now_wall_ms: request.now.wall_ms,
        has_several_controllers: active.parts.quorum.voter_count().max(configured_count) > 1,
    };
    let controller =
        active.controller().with_mutation_quota(&mutations).with_circumstances(circumstances);
    let mut random = active.parts.environment.random.clone();
    let outcome = match request.is_late(asked.timeout_ms) {
        true => Err(ApiError::bare(ErrorCode::REQUEST_TIMED_OUT)),
        false => controller.create_topics(&taken, &mut random),
    };
    let (records, mut topics) = match outcome {
        Ok(outcome) => {
            let pairs = taken.topics.iter().zip(&outcome.response);
            let topics: Vec<_> = pairs
                .map(|(topic, result)| visible_configs(&active.config, request, topic, result))
                .collect();
            (outcome.records, topics)
        }
        Err(error) => {
            let topics = asked.topics.iter().filter(is_taken);
            let topics = topics.map(|topic| topic_error(&topic.name, &error)).collect();
            (Vec::new(), topics)
        }
    };
    topics.extend(refusals.iter().map(|(name, error)| topic_error(name, error)));
    let response = request
        .encode(&CreateTopicsResponse { throttle_time_ms: mutations.throttle_time_ms(), topics })?;
    Ok(Decision::new(records, response))
}

/// Returns the errors of the topics that are rejected up front: duplicate names, the metadata
/// topic, and topics that the client may not create or restore.
fn refusals<'a>(
    asked: &'a CreateTopicsRequest<'_>,
    request: &ControllerRequest<'_>,
) -> BTreeMap<&'a str, ApiError> {
    let may_create_all = request.authorize_silently(Operation::Create, Resource::Cluster);
    let may_create =
        |name| may_create_all || request.authorize(Operation::Create, Resource::Topic(name));
    let is_restore =
        |topic: &&CreatableTopic<'_>| topic.configs.iter().any(|it| it.name == TOPIC_RESTORE);
    let restored = asked.topics.iter().filter(is_restore).map(|topic| &*topic.name).collect_set();
    let may_restore =
        |name| !restored.contains(name) || request.authorize(Operation::Alter, Resource::Cluster);
    let refusal = |(name, count)| {
        let error = if count > 1 {
            duplicate_name()
        } else if name == METADATA_TOPIC {
            let message = format!("Creation of internal topic {name} is prohibited.");
            ApiError::invalid(message)
        } else if !may_create(name) {
            let message = "Authorization failed.";
            ApiError::new(ErrorCode::TOPIC_AUTHORIZATION_FAILED, message)
        } else if !may_restore(name) {
            let message = "The restore of a topic needs Alter on the cluster.";
            ApiError::new(ErrorCode::CLUSTER_AUTHORIZATION_FAILED, message)
        } else {
            return None;
        };
        Some((name, error))
    };
    count(asked.topics.iter().map(|topic| &*topic.name))
        .into_iter()
        .filter_map(refusal)
        .collect_map()
}

fn visible_configs<'a>(
    config: &DynamicConfig,
    request: &ControllerRequest<'_>,
    topic: &CreatableTopic<'a>,
    result: &TopicResult,
) -> CreatableTopicResult<'a> {
    let created: &CreatedTopic = match &result.result {
        Ok(created) => created,
        Err(error) => return topic_error(&topic.name, error),
    };
    let result = CreatableTopicResult {
        name: topic.name.clone(),
        topic_id: created.topic_id,
        error_message: None,
        ..CreatableTopicResult::default()
    };
    if !request.authorize_silently(Operation::DescribeConfigs, Resource::Topic(&topic.name)) {
        return CreatableTopicResult {
            topic_config_error_code: ErrorCode::TOPIC_AUTHORIZATION_FAILED,
            ..result
        };
    }
    CreatableTopicResult {
        num_partitions: created.partition_count,
        replication_factor: created.replication_factor,
        configs: Some(describe_configs(config, created)),
        ..result
    }
}

/// Returns all configuration entries, including defaults, of a topic that is being created
/// (KIP-525).
fn describe_configs(
    config: &DynamicConfig,
    topic: &CreatedTopic,
) -> Vec<CreatableTopicConfigs<'static>> {
    let entries = config.describe_topic(&topic.configs).into_iter();
    entries
        .map(|entry| CreatableTopicConfigs {
            name: entry.name.into(),
            value: entry.value.map(Into::into),
            read_only: entry.is_read_only,
            config_source: entry.source.code(),
            is_sensitive: entry.is_sensitive,
        })
        .collect()
}

fn topic_error<'a>(name: &str, error: &ApiError) -> CreatableTopicResult<'a> {
    CreatableTopicResult {
        name: name.to_owned().into(),
        error_code: error.code,
        error_message: error.message.clone().map(Into::into),
        ..CreatableTopicResult::default()
    }
}
