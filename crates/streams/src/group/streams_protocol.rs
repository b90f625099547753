//! The `stream` protocol for a member of the client's classic group.
//!
//! No heartbeat is sent while the leader waits for a response, so its requests have short timeouts.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use client::admin::api_timeout;
use client::group::{ConsumerSubscription, GroupProtocol, MemberSubscription, ProtocolMetadata};
use client::{Admin, Cluster, Properties, TopicPartition};
use protocol::Collect;
use protocol::sync::lock;
use tokio::time::{Instant, timeout};

use super::leader::{Assignments, Group};
use super::member_assignment::MemberAssignment;
use super::settings::GroupSettings;
use super::subscription::SubscriptionInfo;
use super::topics::{AssignmentFailure, ClusterTopics};
use super::wire::{
    ASSIGNMENT_ERROR, INCOMPLETE_SOURCE_TOPIC_METADATA, NO_ERROR, SHUTDOWN_REQUESTED,
};
use crate::assignment::{
    EndOffsetSums, Limits, OffsetSum, PartitionCounts, Partitioning, external_sources, is_matched,
};
use crate::error::{Error, Result};
use crate::layout::Layout;
use crate::record::TaskId;

/// The longest wait for an admin call of the leader.
const ADMIN_TIMEOUT: Duration = Duration::from_secs(10);
/// The longest wait for the metadata that is checked between two heartbeats.
const CHECK_TIMEOUT: Duration = Duration::from_secs(1);
/// The longest interval at which all topics are listed to match patterns.
const PATTERN_CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// The tasks that a member reports when it joins.
#[derive(Debug, Clone, Default)]
pub(crate) struct LocalTasks {
    /// The input partitions of the active tasks of this member.
    pub(crate) owned: BTreeSet<TopicPartition>,
    /// The state of the whole process.
    pub(crate) offset_sums: BTreeMap<TaskId, OffsetSum>,
}

/// The reason why this member, as the leader, has sent an error code to the group.
#[derive(Debug, Clone, Default)]
pub(crate) struct LeaderError(Arc<Mutex<Option<Error>>>);

/// The protocol of one member.
pub(crate) struct StreamsProtocol {
    topics: ClusterTopics,
    settings: GroupSettings,
    process_id: u128,
    local: Arc<dyn Fn() -> LocalTasks + Send + Sync>,
    unique_field: i8,
    leader_error: LeaderError,
    /// The source topics on which this leader's assignment is based.
    sources: PartitionCounts,
    pattern_check_due: Instant,
}

impl LeaderError {
    pub(crate) fn take(&self) -> Option<Error> {
        self.replace(None)
    }

    fn replace(&self, error: Option<Error>) -> Option<Error> {
        std::mem::replace(&mut lock(&self.0), error)
    }
}

impl StreamsProtocol {
    /// `local` is called for each join.
    pub(crate) fn new(
        cluster: &Cluster,
        admin_properties: &Properties,
        layout: Arc<Layout>,
        settings: GroupSettings,
        process_id: u128,
        local: Arc<dyn Fn() -> LocalTasks + Send + Sync>,
    ) -> Result<Self> {
        let api_timeout = api_timeout(admin_properties).map_err(client::Error::from)?;
        let admin = Admin::new(cluster)?.with_timeout(api_timeout.min(ADMIN_TIMEOUT));
        Ok(Self {
            topics: ClusterTopics { admin, layout },
            settings,
            process_id,
            local,
            unique_field: 0,
            leader_error: LeaderError::default(),
            sources: PartitionCounts::new(),
            pattern_check_due: Instant::now(),
        })
    }

    /// Makes the topics ready, and returns the tasks with the ends of their changelogs.
    async fn prepare(
        &mut self,
        group: &Group,
    ) -> Result<(Partitioning, EndOffsetSums), AssignmentFailure> {
        self.sources = self.topics.sources().await?;
        let partitioning = Partitioning::new(&self.topics.layout, &self.sources);
        let partitioning = partitioning.map_err(AssignmentFailure::Fatal)?;
        let created = self.topics.prepare(&partitioning.internal_topics, &self.settings).await?;
        let mut ends = self.topics.stateful_tasks(&partitioning);
        // Lags only decide between processes.
        if group.process_ids().len() > 1 {
            self.topics.fetch_ends(&mut ends, &created, &self.settings.application_id).await;
            if ends.values().any(Option::is_none) {
                tracing::warn!("Some changelog end offsets are unknown: their tasks do not move");
            }
        }
        Ok((partitioning, ends))
    }

    pub(crate) fn leader_error(&self) -> LeaderError {
        self.leader_error.clone()
    }

    /// Records the error and returns its code for the members.
    fn report(&self, error: Error) -> i32 {
        tracing::error!("Tasks cannot be assigned: {error}");
        self.leader_error.replace(Some(error));
        if external_sources(&self.topics.layout).all(|topic| self.sources.contains_key(topic)) {
            ASSIGNMENT_ERROR
        } else {
            INCOMPLETE_SOURCE_TOPIC_METADATA
        }
    }

    /// The coordinator retains the offsets of these topics. A Java leader watches their metadata.
    fn subscribed_topics(&self, owned: &BTreeSet<TopicPartition>) -> BTreeSet<String> {
        let named = self.topics.layout.subtopologies.values().flat_map(|it| &it.source_topics);
        let metadata = self.topics.admin.cluster().metadata();
        let matched = metadata.topics().filter(|topic| self.topics.is_matched(topic));
        let known = named.chain(owned.iter().map(|partition| &partition.topic)).cloned();
        known.chain(matched.map(|topic| topic.name.to_string())).collect_set()
    }
}

impl GroupProtocol for StreamsProtocol {
    fn protocol_type(&self) -> &str {
        "consumer"
    }

    fn protocols(&mut self, generation_id: i32) -> client::Result<Vec<ProtocolMetadata>> {
        let LocalTasks { owned, offset_sums } = (self.local)();
        self.unique_field = self.unique_field.wrapping_add(1);
        let info = SubscriptionInfo {
            process_id: self.process_id,
            endpoint: self.settings.endpoint.clone(),
            offset_sums,
            unique_field: self.unique_field,
            error_code: NO_ERROR,
            client_tags: self.settings.client_tags.clone(),
        };
        let subscription = ConsumerSubscription {
            topics: self.subscribed_topics(&owned),
            owned,
            generation_id,
            rack: self.settings.rack.clone(),
            user_data: info.encode()?,
        };
        Ok(vec![ProtocolMetadata { name: "stream".to_owned(), metadata: subscription.encode()? }])
    }

    async fn assign(
        &mut self,
        _protocol: &str,
        members: &[MemberSubscription],
    ) -> client::Result<Assignments> {
        self.leader_error.take();
        self.sources.clear();
        let group = Group::read(members);
        for (member_id, error) in group.unreadable() {
            tracing::error!("Member {member_id} has an invalid subscription: {error}");
        }
        if group.is_shutdown_requested() {
            return group.fail(SHUTDOWN_REQUESTED);
        }
        let (partitioning, ends) = match self.prepare(&group).await {
            Ok(prepared) => prepared,
            Err(AssignmentFailure::Fatal(error)) => return group.fail(self.report(error)),
            Err(AssignmentFailure::Retriable(error)) => {
                tracing::warn!("The assignment of tasks will be retried: {error}");
                return Err(error);
            }
        };
        let limits = Limits {
            standby_count: self.settings.standby_count,
            acceptable_recovery_lag: self.settings.acceptable_recovery_lag,
            warmup_count_max: self.settings.warmup_count_max,
        };
        let interval_ms = self.settings.probing_interval.as_millis().try_into().unwrap_or(i64::MAX);
        let probing_ms = self.topics.admin.cluster().wall_ms().saturating_add(interval_ms);
        group.assign(&partitioning.tasks, &ends, limits, probing_ms)
    }

    fn resume_leadership(
        &mut self,
        _members: &[MemberSubscription],
        assignments: &Assignments,
    ) -> client::Result<()> {
        // An assignment that cannot be read leaves the counts incomplete, which causes a rebalance.
        let readable = assignments.values().filter_map(|it| MemberAssignment::decode(it).ok());
        let inputs = readable.flat_map(|it| it.active.into_values()).flatten().collect_set();
        self.sources.clear();
        for TopicPartition { topic, .. } in inputs {
            if !self.topics.layout.repartition_topics.contains_key(&topic) {
                *self.sources.entry(topic).or_default() += 1;
            }
        }
        Ok(())
    }

    /// The cause of an error may be gone, and the endpoint or the topology may have changed.
    fn can_resume(&self, assignment: &Bytes) -> bool {
        let Ok(assignment) = MemberAssignment::decode(assignment) else {
            // An error that this member has just found as the leader is current.
            return lock(&self.leader_error.0).is_some();
        };
        let has_source = |task: &TaskId, topic: &String| {
            self.topics.layout.subtopologies.get(&task.subtopology).is_some_and(|it| {
                it.source_topics.contains(topic)
                    || !it.source_patterns.is_empty() && is_matched(&self.topics.layout, topic)
            })
        };
        let mut tasks = assignment.active.iter();
        tasks.all(|(task, inputs)| inputs.iter().all(|input| has_source(task, &input.topic)))
            && self.settings.endpoint.iter().all(|it| assignment.active_hosts.contains_key(it))
    }

    async fn needs_rebalance(&mut self) -> bool {
        if self.topics.has_patterns() {
            if Instant::now() < self.pattern_check_due {
                return false;
            }
            let age_max = self.topics.admin.cluster().metadata_max_age();
            self.pattern_check_due = Instant::now() + age_max.min(PATTERN_CHECK_INTERVAL);
        }
        let current = timeout(CHECK_TIMEOUT, self.topics.sources()).await;
        matches!(current, Ok(Ok(current)) if current != self.sources)
    }
}
