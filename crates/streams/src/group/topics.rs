//! The leader's requests about topics: partition counts, the creation of internal topics, and the
//! end offsets of changelogs.
//!
//! Source topics are never created. An existing internal topic is never changed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use client::admin::{ConfigResource, NewTopic, OffsetSpec};
use client::{Admin, ErrorCode, Topic, TopicPartition};
use protocol::Collect;
use tokio::time::timeout;

use super::settings::GroupSettings;
use crate::assignment::{
    EndOffsetSums, PartitionCounts, Partitioning, external_sources, internal_topic_configs,
    is_matched,
};
use crate::error::{Error, ErrorKind};
use crate::layout::Layout;

/// The longest delay of a rebalance by the check of cleanup policies.
const POLICY_CHECK_TIMEOUT: Duration = Duration::from_secs(2);

/// The reason why the leader cannot assign tasks.
pub(super) enum AssignmentFailure {
    /// The leader rejoins and tries again.
    Retriable(client::Error),
    /// All members stop.
    Fatal(Error),
}

/// The topics of an application in its cluster.
pub(super) struct ClusterTopics {
    pub(super) admin: Admin,
    pub(super) layout: Arc<Layout>,
}

impl ClusterTopics {
    /// The existing source topics, including the matches of patterns but no repartition topics.
    pub(super) async fn sources(&self) -> Result<PartitionCounts, AssignmentFailure> {
        let mut counts = self.describe(external_sources(&self.layout).collect()).await?;
        if self.has_patterns() {
            let topics = self.admin.list_topics().await;
            let topics = topics.map_err(|error| AssignmentFailure::new("list topics", error))?;
            let matched = topics.iter().filter(|topic| self.is_matched(topic));
            counts.extend(matched.map(|topic| (topic.name.to_string(), partition_count(topic))));
        }
        Ok(counts)
    }

    /// Checks the internal topics that exist and creates the others, whose names it returns.
    pub(super) async fn prepare(
        &self,
        required: &PartitionCounts,
        settings: &GroupSettings,
    ) -> Result<BTreeSet<String>, AssignmentFailure> {
        let existing = self.describe(required.keys().map(String::as_str).collect()).await?;
        if let Some((topic, count)) = existing.iter().find(|(it, count)| required[*it] != **count) {
            let message = format!(
                "internal topic {topic} has {count} partitions instead of {}: \
                 clean up with the streams-application-reset tool before processing",
                required[topic]
            );
            return Err(AssignmentFailure::Fatal(Error::new(ErrorKind::Topic, message)));
        }
        self.warn_of_uncompacted(&existing).await;
        let missing = required.iter().filter(|(topic, _)| !existing.contains_key(*topic));
        let missing = missing.map(|(topic, count)| NewTopic {
            configs: internal_topic_configs(
                &self.layout,
                topic,
                &settings.topic_configs,
                settings.window_additional_retention_ms,
            ),
            ..NewTopic::new(topic, *count, settings.replication_factor)
        });
        let missing: Vec<_> = missing.collect();
        let mut created = BTreeSet::new();
        for (topic, outcome) in self.admin.create_topics(&missing).await {
            outcome.map_err(|it| {
                AssignmentFailure::new(&format!("create internal topic {topic}"), it)
            })?;
            tracing::info!("Created internal topic {topic} with {} partitions", required[&topic]);
            created.insert(topic);
        }
        Ok(created)
    }

    /// The stateful tasks, without their end offsets.
    pub(super) fn stateful_tasks(&self, partitioning: &Partitioning) -> EndOffsetSums {
        let stateful = partitioning.tasks.keys().filter(|task| {
            let topics = &self.layout.subtopologies[&task.subtopology];
            !topics.changelog_topics.is_empty() || !topics.source_changelog_topics.is_empty()
        });
        stateful.map(|task| (*task, None)).collect_map()
    }

    /// Fills in the sums that can be fetched. A source topic that serves as a changelog ends at its
    /// committed offset, and the topics that were just `created` are empty.
    pub(super) async fn fetch_ends(
        &self,
        ends: &mut EndOffsetSums,
        created: &BTreeSet<String>,
        group_id: &str,
    ) {
        let (mut changelogs, mut sources) = (BTreeMap::new(), BTreeMap::new());
        for (&task, end) in &mut *ends {
            *end = Some(0);
            let topics = &self.layout.subtopologies[&task.subtopology];
            let of_task = |topic: &String| (TopicPartition::new(topic, task.partition), task);
            let existing = topics.changelog_topics.keys().filter(|it| !created.contains(*it));
            changelogs.extend(existing.map(of_task));
            sources.extend(topics.source_changelog_topics.iter().map(of_task));
        }
        let mut add = |task, offset: Option<i64>| {
            let sum = ends[&task].zip(offset).map(|(sum, offset)| sum.saturating_add(offset));
            ends.insert(task, sum);
        };
        let partitions: Vec<_> = changelogs.keys().cloned().collect();
        let mut listed = self.admin.list_offsets(&partitions, OffsetSpec::Latest).await;
        for (partition, task) in changelogs {
            let end = listed.remove(&partition).and_then(|outcome| outcome.ok().flatten());
            add(task, end.map(|end| end.offset));
        }
        if !sources.is_empty() {
            let committed = self.admin.list_consumer_group_offsets(group_id).await.ok();
            for (partition, task) in sources {
                let committed = committed.as_ref().map(|offsets| offsets.get(&partition));
                add(task, committed.map(|committed| committed.map_or(0, |it| it.offset)));
            }
        }
    }

    pub(super) fn has_patterns(&self) -> bool {
        self.layout.subtopologies.values().any(|it| !it.source_patterns.is_empty())
    }

    /// Whether a source pattern selects the topic. Patterns never select Kafka's own topics.
    pub(super) fn is_matched(&self, topic: &Topic) -> bool {
        !topic.is_internal && is_matched(&self.layout, &topic.name)
    }

    /// Ignores errors, because an application does not need the permission to describe configs.
    async fn warn_of_uncompacted(&self, existing: &PartitionCounts) {
        let compacted = compacted_changelogs(&self.layout).filter(|it| existing.contains_key(*it));
        let resources: Vec<_> = compacted.map(ConfigResource::topic).collect();
        let describing = self.admin.describe_configs(&resources, false);
        let Ok(outcomes) = timeout(POLICY_CHECK_TIMEOUT, describing).await else { return };
        for (topic, entries) in outcomes {
            let entry = entries.into_iter().flatten().find(|it| it.name == "cleanup.policy");
            if let Some(policy) = entry.and_then(|it| it.value).filter(|it| !it.contains("compact"))
            {
                tracing::warn!(
                    "Changelog topic {} has cleanup.policy={policy}, so its retention can delete \
                     state: enable compaction",
                    topic.name
                );
            }
        }
    }

    /// The partition counts of the topics that exist.
    async fn describe(&self, names: Vec<&str>) -> Result<PartitionCounts, AssignmentFailure> {
        let mut counts = PartitionCounts::new();
        if names.is_empty() {
            return Ok(counts);
        }
        let metadata = self.admin.cluster().refresh(&names).await;
        let metadata =
            metadata.map_err(|error| AssignmentFailure::new("describe topics", error))?;
        for name in names {
            match (metadata.topic_error(name), metadata.topic(name)) {
                (Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION), _) | (None, None) => {}
                (None, Some(topic)) => drop(counts.insert(name.to_owned(), partition_count(topic))),
                (Some(code), _) => {
                    let error = client::Error::broker(code, None);
                    return Err(AssignmentFailure::new(&format!("describe topic {name}"), error));
                }
            }
        }
        Ok(counts)
    }
}

impl AssignmentFailure {
    fn new(action: &str, error: client::Error) -> Self {
        let message = format!("{action}: {error}");
        // An existing topic is checked as soon as the metadata shows it.
        if error.is_retriable() || error.code() == Some(ErrorCode::TOPIC_ALREADY_EXISTS) {
            Self::Retriable(error.with_message(message).with_severity(client::Severity::Retriable))
        } else {
            Self::Fatal(Error::new(ErrorKind::Topic, message))
        }
    }
}

/// The changelogs that need compaction. A store may choose its own policy, as those of a join of
/// streams do.
fn compacted_changelogs(layout: &Layout) -> impl Iterator<Item = &String> {
    let changelogs = layout.subtopologies.values().flat_map(|it| &it.changelog_topics);
    changelogs.filter_map(|(name, topic)| {
        let policy = topic.configs.get("cleanup.policy");
        policy.is_none_or(|it| it.contains("compact")).then_some(name)
    })
}

fn partition_count(topic: &Topic) -> i32 {
    i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::topology::Plan;
    use crate::{JoinWindows, Streams, TimeWindows};

    #[test]
    fn only_the_changelogs_that_are_created_with_compaction_can_cause_a_warning() {
        let (app, second) = (Streams::new("app"), Duration::from_secs(1));
        let [left, right] = ["left", "right"].map(|topic| app.stream::<i64, i64>(topic));
        left.outer_join_stream(&right, |_, _| 0_i64, JoinWindows::new(second)).to("out");
        left.group_by_key().count("counts");
        left.group_by_key().windowed_by(TimeWindows::tumbling(second)).count("windows");
        let layout = Plan::new(app.build()).unwrap().layout();
        let (compacted, deleted): (Vec<_>, Vec<_>) = layout.changelog_topics().partition(|topic| {
            let configs = internal_topic_configs(&layout, topic, &BTreeMap::new(), 0);
            configs["cleanup.policy"].contains("compact")
        });
        assert_eq!((compacted.len(), deleted.len()), (3, 2));
        assert_eq!(Vec::from_iter(compacted_changelogs(&layout)), compacted);
    }
}
