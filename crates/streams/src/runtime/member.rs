//! The membership of a stream thread, in a classic group or in a streams group.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use client::group::streams::{Process, StreamsMember};
use client::group::{self, MemberEvent};
use client::{GroupMetadata, TopicPartition};
use protocol::sync::lock;

use super::fault::Fault;
use super::shared::Shared;
use crate::error::{Error, Result};
use crate::group::{LeaderError, LocalTasks, MemberAssignment, StreamsProtocol, streams_group};

/// The input partitions of a thread's active tasks, for its next join of a classic group.
pub(super) type Owned = Arc<Mutex<BTreeSet<TopicPartition>>>;

pub(super) enum Member {
    Classic(group::Member, LeaderError),
    Streams(StreamsMember),
}

impl Member {
    /// Starts to join the group.
    pub(super) fn join(shared: &Shared, thread_number: usize, owned: &Owned) -> Result<Self> {
        let Shared { cluster, plan, settings, local_state, .. } = shared;
        let (layout, properties) = (plan.layout(), settings.member_properties(thread_number));
        // Only the group creates them, with their partition counts and cleanup policies.
        let internal_topics = layout.changelog_topics().chain(layout.repartition_topics.keys());
        cluster.disable_auto_creation(internal_topics.cloned());
        let (group, state) = (settings.group.clone(), Arc::clone(local_state));
        if group.is_streams_group {
            let mut topology = streams_group::topology(layout, &group)?;
            plan.topology.add_nodes_to(&mut topology)?;
            let process = Process {
                id: shared.meters.process_id.clone(),
                endpoint: group.endpoint,
                rack: group.rack,
                client_tags: group.client_tags,
                task_offsets: Arc::new(move || streams_group::task_offsets(state.offset_sums())),
            };
            return Ok(Self::Streams(StreamsMember::join(
                cluster,
                &properties,
                topology,
                process,
            )?));
        }
        let owned = Arc::clone(owned);
        let local_tasks =
            move || LocalTasks { owned: lock(&owned).clone(), offset_sums: state.offset_sums() };
        let protocol = StreamsProtocol::new(
            cluster,
            &settings.admin_properties(),
            Arc::new(layout),
            group,
            local_state.directory.process_id(),
            Arc::new(local_tasks),
        )?;
        let leader_error = protocol.leader_error();
        Ok(Self::Classic(group::Member::join(cluster, &properties, protocol)?, leader_error))
    }

    /// Acknowledges the previous event. An assignment comes with its generation. Cancel safe.
    pub(super) async fn next_event(
        &mut self,
    ) -> Result<MemberEvent<(i32, MemberAssignment)>, Fault> {
        match self {
            Self::Classic(member, _) => decode(member.next_event().await?, |it| {
                Ok((it.generation_id, MemberAssignment::decode(&it.data)?))
            }),
            Self::Streams(member) => decode(member.next_event().await?, |it| {
                Ok((it.member_epoch, streams_group::assignment(it)?))
            }),
        }
    }

    /// Causes an assignment, which may be the same as the last one.
    pub(super) fn request_rebalance(&self) {
        match self {
            Self::Classic(member, _) => member.request_rebalance(),
            Self::Streams(member) => member.request_assignment(),
        }
    }

    pub(super) fn group_metadata(&self) -> GroupMetadata {
        match self {
            Self::Classic(member, _) => member.group_metadata(),
            Self::Streams(member) => member.group_metadata(),
        }
    }

    pub(super) const fn is_classic(&self) -> bool {
        matches!(self, Self::Classic(..))
    }

    /// The reason why this member, as the leader, has failed the assignment.
    pub(super) fn leader_error(&self) -> Option<Error> {
        match self {
            Self::Classic(_, error) => error.take(),
            Self::Streams(_) => None,
        }
    }

    pub(super) async fn leave(self) {
        match self {
            Self::Classic(member, _) => member.leave().await,
            Self::Streams(member) => member.leave().await,
        }
    }
}

fn decode<A, B>(
    event: MemberEvent<A>,
    decode: impl FnOnce(A) -> Result<B>,
) -> Result<MemberEvent<B>, Fault> {
    Ok(match event {
        MemberEvent::Rebalancing => MemberEvent::Rebalancing,
        MemberEvent::Assigned(assignment) => MemberEvent::Assigned(decode(assignment)?),
        MemberEvent::Lost => MemberEvent::Lost,
    })
}
