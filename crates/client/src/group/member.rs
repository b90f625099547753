//! The public handle of a member of a classic group with any protocol type. `classic` sends the
//! member's requests.

use std::future::poll_fn;

use tokio::sync::watch;

use super::classic::ClassicMember;
use super::group_protocol::{Assignment, GroupProtocol};
use super::session::{Events, MemberEvent, MemberSettings, Session, Standing};
use crate::cluster::Cluster;
use crate::error::Result;
use crate::properties::Properties;
use crate::record::GroupMetadata;

/// A member of a classic group. A background task joins the group and sends heartbeats.
///
/// Dropping the member leaves the group in the background.
///
/// # Examples
/// A leader election, in which the assignment of each member is the id of the elected one:
/// ```no_run
/// use std::collections::BTreeMap;
///
/// use klamm_client::group::{
///     GroupProtocol, Member, MemberEvent, MemberSubscription, ProtocolMetadata,
/// };
/// use klamm_client::{Bytes, Cluster, Properties, Result};
///
/// struct Election;
///
/// impl GroupProtocol for Election {
///     fn protocol_type(&self) -> &str {
///         "election"
///     }
///
///     fn protocols(&mut self, _generation_id: i32) -> Result<Vec<ProtocolMetadata>> {
///         Ok(vec![ProtocolMetadata { name: "lowest-id".into(), metadata: Bytes::new() }])
///     }
///
///     async fn assign(
///         &mut self,
///         _protocol: &str,
///         members: &[MemberSubscription],
///     ) -> Result<BTreeMap<String, Bytes>> {
///         let ids = members.iter().map(|member| member.member_id.clone());
///         let elected = Bytes::from(ids.clone().min().unwrap_or_default());
///         Ok(ids.map(|id| (id, elected.clone())).collect())
///     }
/// }
///
/// # async fn example(cluster: &Cluster) -> Result<()> {
/// let properties = Properties::from_iter([("group.id", "schedulers")]);
/// let mut member = Member::join(cluster, &properties, Election)?;
/// loop {
///     match member.next_event().await? {
///         MemberEvent::Assigned(assignment) => println!("elected: {:?}", assignment.data),
///         MemberEvent::Rebalancing | MemberEvent::Lost => println!("an election has started"),
///     }
/// }
/// # }
/// ```
pub struct Member {
    session: Session,
    events: Events<Assignment>,
    standing: watch::Receiver<Standing>,
}

impl Member {
    /// Starts to join the group. The properties are `group.id`, `group.instance.id`,
    /// `session.timeout.ms`, `heartbeat.interval.ms`, and `max.poll.interval.ms` as the rebalance
    /// timeout.
    ///
    /// # Errors
    /// If `group.id` is missing or a property is invalid.
    ///
    /// # Panics
    /// Outside a Tokio runtime.
    pub fn join(
        cluster: &Cluster,
        properties: &Properties,
        protocol: impl GroupProtocol,
    ) -> Result<Self> {
        let settings = MemberSettings::read(properties)?;
        let settings = settings.ok_or_else(MemberSettings::missing_group_id)?;
        let (publisher, standing) = watch::channel(settings.outside());
        let (session, events) =
            Session::start(cluster, &settings, publisher, |context, stopped| {
                ClassicMember::new(context, protocol).run(stopped)
            });
        Ok(Self { session, events, standing })
    }

    /// Acknowledges the previous event and waits for the next one. Until the acknowledgement the
    /// member only sends heartbeats, so the application can finish its work before a rebalance.
    ///
    /// Cancel safe: no event is lost.
    ///
    /// # Errors
    /// If a join fails with an error that is not retriable. The next call tries again.
    pub async fn next_event(&mut self) -> Result<MemberEvent> {
        poll_fn(|context| self.events.poll_next(context)).await
    }

    /// Starts a rebalance, for example because the subscription has changed.
    pub fn request_rebalance(&self) {
        self.session.request_rebalance();
    }

    /// The member id and the latest generation, which is -1 before the first join.
    pub fn group_metadata(&self) -> GroupMetadata {
        self.standing.borrow().metadata.clone()
    }

    /// Leaves the group. A static member stays in the group until its session expires.
    ///
    /// Cancel safe: the member leaves in the background.
    pub async fn leave(self) {
        self.session.leave().await;
    }
}
