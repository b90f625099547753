//! Membership in a streams group (KIP-1071), whose coordinator assigns the tasks of a topology and
//! creates its internal topics. The crate `klamm-streams` runs the tasks.

mod heartbeats;
mod tasks;
mod topology;

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio::sync::watch;

use super::heartbeats::HeartbeatMember;
use super::session::{Events, MemberEvent, MemberSettings, Session, Standing};
use crate::cluster::Cluster;
use crate::error::Result;
use crate::properties::Properties;
use crate::record::GroupMetadata;
use heartbeats::StreamsHeartbeats;

pub use tasks::{Failure, Hosts, StreamsAssignment, Task, Tasks};
pub use topology::{InternalTopic, NodeKind, Subtopology, Topology, TopologyNode};

/// A member's instance of the application, as the coordinator learns of it.
#[derive(Clone)]
pub struct Process {
    /// The same for all members of the instance, which never get two replicas of a task.
    pub id: String,
    /// `application.server`.
    pub endpoint: Option<(String, u16)>,
    /// `client.rack`.
    pub rack: Option<String>,
    /// The `client.tag.` properties, without the prefix.
    pub client_tags: BTreeMap<String, String>,
    /// The sum of the changelog offsets of each task that has local state and is not running.
    /// Called for each heartbeat.
    pub task_offsets: Arc<dyn Fn() -> BTreeMap<Task, i64> + Send + Sync>,
}

/// A member of a streams group. A background task joins the group and sends heartbeats.
///
/// Dropping the member leaves the group in the background.
pub struct StreamsMember {
    session: Session,
    events: Events<StreamsAssignment>,
    standing: watch::Receiver<Standing>,
    is_repeat_requested: Arc<AtomicBool>,
}

impl StreamsMember {
    /// Starts to join the group. The properties are `group.id`, `group.instance.id`, and
    /// `max.poll.interval.ms` as the rebalance timeout.
    ///
    /// # Errors
    /// If `group.id` is missing or a property is invalid.
    ///
    /// # Panics
    /// Outside a Tokio runtime.
    pub fn join(
        cluster: &Cluster,
        properties: &Properties,
        topology: Topology,
        process: Process,
    ) -> Result<Self> {
        let settings = MemberSettings::read(properties)?;
        let settings = settings.ok_or_else(MemberSettings::missing_group_id)?;
        let (publisher, standing) = watch::channel(settings.outside());
        let is_repeat_requested = Arc::default();
        let protocol = StreamsHeartbeats::new(topology, process, Arc::clone(&is_repeat_requested));
        let (session, events) =
            Session::start(cluster, &settings, publisher, |context, stopped| {
                HeartbeatMember::new(context, protocol).run(stopped)
            });
        Ok(Self { session, events, standing, is_repeat_requested })
    }

    /// Acknowledges the previous event and waits for the next one. The coordinator gives revoked
    /// tasks to other members only after the acknowledgement.
    ///
    /// Cancel safe: no event is lost.
    ///
    /// # Errors
    /// If a heartbeat fails with an error that is not retriable. The next call tries again.
    pub async fn next_event(&mut self) -> Result<MemberEvent<StreamsAssignment>> {
        poll_fn(|context| self.events.poll_next(context)).await
    }

    /// Requests the assignment after the next heartbeat, even if it has not changed.
    pub fn request_assignment(&self) {
        self.is_repeat_requested.store(true, Ordering::Relaxed);
        self.session.request_rebalance();
    }

    /// The member id, and the latest member epoch as the generation.
    pub fn group_metadata(&self) -> GroupMetadata {
        self.standing.borrow().metadata.clone()
    }

    /// Leaves the group. A static member keeps its tasks until its session expires.
    ///
    /// Cancel safe: the member leaves in the background.
    pub async fn leave(self) {
        self.session.leave().await;
    }
}
