//! The heartbeats of a member of a streams group.
//!
//! Invariant: an active task is offered to the application only together with all of its input
//! partitions that the metadata lists. If another such partition appears, the task is offered
//! again.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use protocol::api_key::ApiKey;
use protocol::generated::streams_group_heartbeat_request::{Endpoint, TaskIds, TaskOffset};
use protocol::generated::streams_group_heartbeat_response as response;
use protocol::generated::{
    StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse,
    StreamsGroupTopologyDescriptionUpdateRequest,
};
use protocol::streams_status::{
    ASSIGNMENT_DELAYED, INCORRECTLY_PARTITIONED_TOPICS, MISSING_INTERNAL_TOPICS,
    MISSING_SOURCE_TOPICS, SHUTDOWN_APPLICATION,
};
use protocol::{Collect, ErrorCode};
use tokio::time::Instant;

use super::topology::key_values;
use super::{Failure, Hosts, Process, StreamsAssignment, Subtopology, Task, Tasks, Topology};
use crate::cluster::Metadata;
use crate::error::{Error, Result};
use crate::group::heartbeats::{HeartbeatProtocol, Identity, JOIN};
use crate::record::{TopicPartition, milliseconds};

/// The first version whose brokers accept task offsets, and the newest one.
const STREAMS_GROUP_HEARTBEAT: i16 = 1;

type Member = Identity<StreamsAssignment>;

pub(super) struct StreamsHeartbeats {
    topology: Topology,
    process: Process,
    is_repeat_requested: Arc<AtomicBool>,
    /// The tasks that the application has, or has been offered.
    owned: Tasks,
    /// The latest offer; none since the join.
    offered: Option<(Tasks, StreamsAssignment)>,
    /// The tasks that the coordinator has assigned.
    assigned: Tasks,
    endpoint_epoch: i32,
    /// Those of active tasks, and those of standby tasks.
    hosts: (Hosts, Hosts),
    /// The codes and details in the latest response.
    statuses: Vec<(i8, String)>,
    sources_missing_since: Option<Instant>,
}

/// The content of a response. None stands for a part that has not changed.
struct Update {
    member_epoch: i32,
    heartbeat_interval_ms: i32,
    needs_description: bool,
    assigned: Option<Tasks>,
    endpoint_epoch: i32,
    hosts: Option<(Hosts, Hosts)>,
    statuses: Option<Vec<(i8, String)>>,
}

impl Update {
    fn of(response: &StreamsGroupHeartbeatResponse<'_>) -> Self {
        let lists = [&response.active_tasks, &response.standby_tasks, &response.warmup_tasks];
        let [active, standby, warmup] = lists.map(|list| {
            list.iter()
                .flatten()
                .flat_map(|it| Task::all(&it.subtopology_id, &it.partitions))
                .collect_set()
        });
        let status = |it: &response::Status<'_>| (it.status_code, it.status_detail.to_string());
        Self {
            member_epoch: response.member_epoch,
            heartbeat_interval_ms: response.heartbeat_interval_ms,
            needs_description: response.topology_description_required,
            assigned: lists.iter().any(|it| it.is_some()).then_some(Tasks {
                active,
                standby,
                warmup,
            }),
            endpoint_epoch: response.endpoint_information_epoch,
            hosts: response.partitions_by_user_endpoint.as_ref().map(|all| {
                (hosts(all, |it| &it.active_partitions), hosts(all, |it| &it.standby_partitions))
            }),
            statuses: response.status.as_ref().map(|all| all.iter().map(status).collect()),
        }
    }
}

impl StreamsHeartbeats {
    pub(super) fn new(
        topology: Topology,
        process: Process,
        is_repeat_requested: Arc<AtomicBool>,
    ) -> Self {
        Self {
            topology,
            process,
            is_repeat_requested,
            owned: Tasks::default(),
            offered: None,
            assigned: Tasks::default(),
            // Kafka's coordinator starts at 0, and sends the hosts only if the epochs differ.
            endpoint_epoch: -1,
            hosts: Default::default(),
            statuses: Vec::new(),
            sources_missing_since: None,
        }
    }

    /// Only a join describes the member. Every heartbeat has its tasks.
    fn request<'a>(&'a self, member: &'a Member, version: i16) -> StreamsGroupHeartbeatRequest<'a> {
        let ids = |tasks| {
            let entries = Task::by_subtopology(tasks).into_iter();
            Some(
                entries
                    .map(|(subtopology_id, partitions)| TaskIds { subtopology_id, partitions })
                    .collect(),
            )
        };
        let mut request = StreamsGroupHeartbeatRequest {
            endpoint_information_epoch: self.endpoint_epoch,
            active_tasks: ids(&self.owned.active),
            standby_tasks: ids(&self.owned.standby),
            warmup_tasks: ids(&self.owned.warmup),
            task_offsets: (version >= STREAMS_GROUP_HEARTBEAT).then(|| self.task_offsets()),
            ..identify(member, member.epoch)
        };
        if member.epoch == JOIN {
            let Process { id, endpoint, rack, client_tags, .. } = &self.process;
            request.rebalance_timeout_ms = milliseconds(member.context.settings.poll_interval_max);
            request.topology = Some(self.topology.to_request());
            request.process_id = Some(id.into());
            request.rack_id = rack.as_ref().map(Into::into);
            request.client_tags = Some(key_values(client_tags));
            request.user_endpoint =
                endpoint.as_ref().map(|(host, port)| Endpoint { host: host.into(), port: *port });
        }
        request
    }

    fn task_offsets(&self) -> Vec<TaskOffset<'static>> {
        let offsets = (self.process.task_offsets)().into_iter();
        let known =
            offsets.filter(|(it, _)| self.topology.subtopologies.contains_key(&it.subtopology));
        let entry = |(Task { subtopology, partition }, offset)| TaskOffset {
            subtopology_id: subtopology.into(),
            partition,
            offset,
        };
        known.map(entry).collect()
    }

    fn apply(&mut self, update: Update) {
        self.endpoint_epoch = update.endpoint_epoch;
        if let Some(assigned) = update.assigned {
            self.assigned = assigned;
        }
        if let Some(hosts) = update.hosts {
            self.hosts = hosts;
        }
        if let Some(statuses) = update.statuses {
            for (_, detail) in statuses.iter().filter(|it| !self.statuses.contains(it)) {
                tracing::info!("The coordinator reports: {detail}");
            }
            self.statuses = statuses;
        }
        let since = self.sources_missing_since.unwrap_or_else(Instant::now);
        self.sources_missing_since = self.status(MISSING_SOURCE_TOPICS).map(|_| since);
    }

    fn status(&self, code: i8) -> Option<String> {
        self.statuses.iter().find(|it| it.0 == code).map(|it| it.1.clone())
    }

    /// As in Java, a new source topic has two heartbeat intervals to reach the coordinator.
    fn failure(&self, member: &Member) -> Option<Failure> {
        let is_overdue = |since: Instant| since.elapsed() >= 2 * member.heartbeat_interval;
        let missing = self.status(MISSING_SOURCE_TOPICS);
        let missing = missing.filter(|_| self.sources_missing_since.is_some_and(is_overdue));
        let topics = self.status(INCORRECTLY_PARTITIONED_TOPICS).or(missing);
        self.status(SHUTDOWN_APPLICATION).map(Failure::Shutdown).or(topics.map(Failure::Topics))
    }

    /// Whether the first assignment is empty only because the coordinator has not computed it.
    fn is_pending(&self) -> bool {
        let codes = [MISSING_SOURCE_TOPICS, MISSING_INTERNAL_TOPICS, ASSIGNMENT_DELAYED];
        self.offered.is_none()
            && self.assigned == Tasks::default()
            && self.statuses.iter().any(|(code, _)| codes.contains(code))
    }

    /// None if the metadata lacks an input topic, or all partitions of a task.
    fn assignment(&self, member: &Member, metadata: &Metadata) -> Option<StreamsAssignment> {
        let Tasks { active, standby, warmup } = &self.assigned;
        let active = active.iter().map(|task| {
            let mut inputs = BTreeSet::new();
            for topic in self.input_topics(task) {
                if usize::try_from(task.partition).ok()? < metadata.topic(topic)?.partitions.len() {
                    inputs.insert(TopicPartition::new(topic, task.partition));
                }
            }
            (!inputs.is_empty()).then(|| (task.clone(), inputs))
        });
        Some(StreamsAssignment {
            member_epoch: member.epoch,
            active: active.collect::<Option<_>>()?,
            standby: standby | warmup,
            active_hosts: self.hosts.0.clone(),
            standby_hosts: self.hosts.1.clone(),
            failure: self.failure(member),
        })
    }

    /// If not, the topic may have gained the partition since the metadata was fetched.
    fn has_all_inputs(&self, assignment: &StreamsAssignment) -> bool {
        assignment.active.iter().all(|(task, it)| it.len() == self.input_topics(task).count())
    }

    fn input_topics(&self, task: &Task) -> impl Iterator<Item = &str> {
        let subtopology = self.topology.subtopologies.get(&task.subtopology);
        subtopology.into_iter().flat_map(Subtopology::input_topics)
    }

    async fn describe_topology(&self, member: &Member) -> Result<()> {
        let coordinator = &member.context.coordinator;
        let request = StreamsGroupTopologyDescriptionUpdateRequest {
            group_id: coordinator.group_id().into(),
            member_id: member.id.as_str().into(),
            topology_epoch: 0,
            topology_description: self.topology.to_description(),
        };
        let response = coordinator.send(&request, 0).await?;
        let response = response.decode()?;
        coordinator.check(response.error_code, response.error_message.as_deref())
    }
}

impl HeartbeatProtocol for StreamsHeartbeats {
    type Assignment = StreamsAssignment;

    async fn heartbeat(&mut self, member: &mut Member) -> Result<()> {
        let connection = member.context.coordinator.connection().await?;
        let version = connection.version(ApiKey::StreamsGroupHeartbeat, STREAMS_GROUP_HEARTBEAT)?;
        member.may_have_joined = true;
        let update = {
            let coordinator = &member.context.coordinator;
            let response = coordinator.send(&self.request(member, version), version).await?;
            let response = response.decode()?;
            coordinator.check(response.error_code, response.error_message.as_deref())?;
            Update::of(&response)
        };
        member.update(update.member_epoch, update.heartbeat_interval_ms);
        let needs_description = update.needs_description;
        self.apply(update);
        if needs_description && let Err(error) = self.describe_topology(member).await {
            tracing::warn!("The coordinator has not stored the topology's description: {error}");
        }
        Ok(())
    }

    async fn offer(&mut self, member: &Member) -> Result<Option<StreamsAssignment>> {
        if self.is_pending() && self.failure(member).is_none() {
            return Ok(None);
        }
        let cluster = &member.context.cluster;
        let cached = self.assignment(member, &cluster.metadata());
        let is_known =
            |(tasks, it): &(_, _)| *tasks == self.assigned && Some(it) == cached.as_ref();
        if self.offered.as_ref().is_some_and(is_known)
            && !self.is_repeat_requested.load(Ordering::Relaxed)
        {
            return Ok(None);
        }
        let assignment = match cached.filter(|it| self.has_all_inputs(it)) {
            Some(assignment) => Some(assignment),
            None => {
                let topics = self.assigned.active.iter().flat_map(|task| self.input_topics(task));
                let topics = Vec::from_iter(BTreeSet::from_iter(topics));
                self.assignment(member, &*cluster.refresh(&topics).await?)
            }
        };
        let assignment =
            assignment.ok_or_else(|| Error::broker(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, None))?;
        self.is_repeat_requested.store(false, Ordering::Relaxed);
        self.owned.active.extend(self.assigned.active.iter().cloned());
        self.owned.standby.extend(self.assigned.standby.iter().cloned());
        self.owned.warmup.extend(self.assigned.warmup.iter().cloned());
        self.offered = Some((self.assigned.clone(), assignment.clone()));
        Ok(Some(assignment))
    }

    fn on_acknowledgement(&mut self) {
        if let Some((tasks, _)) = &self.offered {
            self.owned.clone_from(tasks);
        }
    }

    fn on_loss(&mut self) {
        (self.owned, self.offered, self.assigned) = Default::default();
    }

    async fn leave(&self, member: &Member, member_epoch: i32) {
        member
            .context
            .coordinator
            .leave(&identify(member, member_epoch), STREAMS_GROUP_HEARTBEAT)
            .await;
    }
}

/// A heartbeat that only identifies the member.
fn identify(member: &Member, member_epoch: i32) -> StreamsGroupHeartbeatRequest<'_> {
    StreamsGroupHeartbeatRequest {
        group_id: member.context.coordinator.group_id().into(),
        member_id: member.id.as_str().into(),
        member_epoch,
        instance_id: member.context.settings.instance_id.as_deref().map(Into::into),
        ..StreamsGroupHeartbeatRequest::default()
    }
}

/// A response has an entry for each member, so an endpoint may have several.
fn hosts<'a, 'b>(
    endpoints: &'a [response::EndpointToPartitions<'b>],
    topics: fn(&'a response::EndpointToPartitions<'b>) -> &'a Vec<response::TopicPartition<'b>>,
) -> Hosts {
    let mut hosts = Hosts::new();
    for entry in endpoints {
        let endpoint = &entry.user_endpoint;
        let partitions = hosts.entry((endpoint.host.to_string(), endpoint.port)).or_default();
        for it in topics(entry) {
            partitions
                .extend(it.partitions.iter().map(|index| TopicPartition::new(&*it.topic, *index)));
        }
    }
    hosts
}
