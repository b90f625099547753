//! The facts outside of their coordinators that consumer groups depend on: the topics with their
//! retention, the settings of all groups, and those that groups have of their own.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use config::ConsumerGroupsConfig;
use context::effective_config::TopicConfigs;
use coordinator::{ConsumerGroupConfig, Coordinator, GroupId, OwnGroupTimes, Topic, Topics};
use metadata::image::{ConfigResource, MetadataDelta, MetadataImage, ResourceKind, TopicImage};
use protocol::topic::TopicName;
use storage::config::LogConfig;

use super::settings::consumer_groups;

/// The present state, which a new coordinator begins with.
#[derive(Debug, Clone)]
pub(super) struct FollowedMetadata {
    topics: Topics,
    config: ConsumerGroupsConfig,
    times: BTreeMap<GroupId, OwnGroupTimes>,
}

/// A change, for coordinators that work.
#[derive(Debug, Clone, Default)]
pub(super) struct FollowedChange {
    topics: Option<Topics>,
    config: Option<ConsumerGroupConfig>,
    times: Vec<(GroupId, OwnGroupTimes)>,
}

impl FollowedMetadata {
    /// The state before the first metadata.
    pub(super) fn new(config: ConsumerGroupsConfig) -> Self {
        Self { topics: Topics::default(), config, times: BTreeMap::new() }
    }

    /// Takes over settings that were changed while the node runs.
    pub(super) fn configure(&mut self, config: &ConsumerGroupsConfig) -> Option<FollowedChange> {
        if self.config == *config {
            return None;
        }
        self.config = config.clone();
        Some(FollowedChange { config: Some(consumer_groups(config)), ..FollowedChange::default() })
    }

    /// Follows a change of the metadata at the time `wall_ms`; `version` is the offset behind it.
    pub(super) fn apply(
        &mut self,
        delta: &MetadataDelta,
        image: &MetadataImage,
        version: i64,
        configs: &dyn TopicConfigs,
        wall_ms: i64,
    ) -> Option<FollowedChange> {
        let mut change = FollowedChange::default();
        for topic in &delta.topics {
            match (&topic.before, &topic.after) {
                (before, Some(after)) => {
                    let topic = Topic { id: after.id, partition_count: partition_count(after) };
                    self.topics.put((*after.name).into(), topic, version);
                    let count_before = before.as_deref().map(partition_count);
                    if let Some(count) = count_before.filter(|it| *it < topic.partition_count) {
                        self.topics.note_growth((*after.name).into(), count, wall_ms);
                    }
                }
                // Another topic may have got its name in the same step.
                (Some(before), None) if image.topics().by_name(&before.name).is_none() => {
                    self.topics.remove(&before.name, version);
                }
                _ => {}
            }
        }
        let reconfigured = reconfigured_topics(delta, image);
        for topic in &reconfigured {
            // The retention of a topic with an illegal name is unknown, so its offsets are kept.
            let config = topic.name.parse::<TopicName>().map(|name| configs.of_topic(&name, image));
            let retention_ms = config.map_or(i64::MAX, |config| longest_retention_ms(&config.log));
            self.topics.set_retention((*topic.name).into(), retention_ms);
        }
        if !delta.topics.is_empty() || !reconfigured.is_empty() {
            change.topics = Some(self.topics.clone());
        }
        let groups = delta.configs.iter().filter(|it| it.kind == ResourceKind::GROUP);
        for resource in groups {
            let id = GroupId::from(resource.name.as_str());
            let times = own_times(image, resource, &self.config);
            match times == OwnGroupTimes::default() {
                true => self.times.remove(&id),
                false => self.times.insert(id.clone(), times),
            };
            change.times.push((id, times));
        }
        (change.topics.is_some() || !change.times.is_empty()).then_some(change)
    }

    pub(super) fn begin(&self, coordinator: &mut Coordinator) {
        coordinator.configure_consumer_groups(consumer_groups(&self.config));
        coordinator.on_topics_changed(self.topics.clone());
        for (id, times) in &self.times {
            coordinator.configure_consumer_group(id.clone(), *times);
        }
    }
}

impl FollowedChange {
    pub(super) fn apply(self, coordinator: &mut Coordinator) {
        if let Some(config) = self.config {
            coordinator.configure_consumer_groups(config);
        }
        if let Some(topics) = self.topics {
            coordinator.on_topics_changed(topics);
        }
        for (id, times) in self.times {
            coordinator.configure_consumer_group(id, times);
        }
    }
}

fn partition_count(topic: &TopicImage) -> i32 {
    i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX)
}

/// Returns the topics that are new, or whose configuration may have changed.
fn reconfigured_topics<'a>(
    delta: &'a MetadataDelta,
    image: &'a MetadataImage,
) -> Vec<&'a TopicImage> {
    if delta.configs.iter().any(|resource| resource.kind == ResourceKind::BROKER) {
        return image.topics().iter().map(|topic| &**topic).collect();
    }
    let created = delta.topics.iter().filter(|change| change.before.is_none());
    let altered = delta.configs.iter().filter(|resource| resource.kind == ResourceKind::TOPIC);
    let altered = altered.filter_map(|resource| image.topics().by_name(&resource.name));
    created.filter_map(|change| change.after.as_ref()).chain(altered).map(|it| &**it).collect()
}

/// Returns the longest time for which a log keeps a record. Retention deletes whole segments, so
/// the first record of a segment stays until the last record has expired.
fn longest_retention_ms(log: &LogConfig) -> i64 {
    let retention_ms = log.retention_ms.filter(|_| log.delete);
    retention_ms.map_or(i64::MAX, |retention_ms| retention_ms.saturating_add(log.segment_ms))
}

/// The settings that a group has of its own. They were checked when they were set, but this node
/// may have other bounds since.
fn own_times(
    image: &MetadataImage,
    resource: &ConfigResource,
    config: &ConsumerGroupsConfig,
) -> OwnGroupTimes {
    let own = image.configs().of(resource);
    let number = |name: &str| own?.get(name)?.trim().parse::<i32>().ok();
    let session_timeout_ms = number("consumer.session.timeout.ms");
    OwnGroupTimes {
        session_timeout_ms: session_timeout_ms
            .map(|ms| within(u64::try_from(ms).unwrap_or(0), &config.session_timeouts_ms)),
        heartbeat_interval_ms: number("consumer.heartbeat.interval.ms")
            .map(|ms| within(ms, &config.heartbeat_intervals_ms)),
        assignment_interval_ms: number("consumer.assignment.interval.ms")
            .map(|ms| within(i64::from(ms), &config.assignment_intervals_ms)),
    }
}

fn within<T: Ord + Copy>(value: T, bounds: &RangeInclusive<T>) -> T {
    value.min(*bounds.end()).max(*bounds.start())
}
