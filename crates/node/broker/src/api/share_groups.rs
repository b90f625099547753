//! The common parts of requests for share groups: the feature level, the settings of a group,
//! and changes of its state at the share coordinators.

use crate::api::group_types::GroupType;
use std::borrow::Cow;
use std::sync::Arc;

use config::ShareGroupSettings;
use coordinator::share_state::{SharePartitionKey, StateRequest};
use coordinator::{Coordinator, Effects, GroupError, GroupId, StateChange, WaiterId};
use metadata::topic_names::SHARE_GROUP_STATE;
use net::request_context::RequestContext;
use protocol::ErrorCode;
use protocol::time::Now;
use tokio::sync::oneshot;
use tokio::sync::oneshot::error::RecvError;
use tracing::warn;

use super::coordinated::own;
use crate::broker::Broker;
use context::authorisation::Operation;
use coordination::shares::supports_dead_letters;

/// The length of a UUID in its usual form.
const MEMBER_ID_LENGTH_MAX: usize = 36;

/// The result of each request of a state change, unless the group coordinator refused the change.
pub(super) type Changed = Result<Vec<(SharePartitionKey, ErrorCode)>, GroupError>;

/// Checks the group and the member id in the request of a member.
pub(super) fn check_member(
    broker: &Broker,
    context: &RequestContext,
    group: &str,
    member: &str,
) -> Result<(), ErrorCode> {
    GroupType::Share.check(broker, context, Operation::Read, group)?;
    let is_valid = (1..=MEMBER_ID_LENGTH_MAX).contains(&member.encode_utf16().count());
    is_valid.then_some(()).ok_or(ErrorCode::INVALID_REQUEST)
}

pub(super) fn settings_of(broker: &Broker, group: &str) -> ShareGroupSettings {
    let (published, config) = (broker.metadata.current(), broker.config.current());
    let mut settings = config.config().groups.share.of_group(published.group_values(group));
    settings.has_dead_letter_topic &= supports_dead_letters(&published.image);
    settings
}

/// Has the group coordinator `begin` a change of a group's state, and carries the change out.
pub(super) fn change_state<F>(
    broker: &Arc<Broker>,
    group: GroupId,
    begin: F,
) -> impl Future<Output = Result<Changed, RecvError>> + Send + use<F>
where
    F: FnOnce(&mut Coordinator, Now, WaiterId, &GroupId) -> Effects + Send + 'static,
{
    let partition = broker.groups.partition_for(group.as_str());
    let begun = broker.groups.ask(partition, move |it, now, waiter| begin(it, now, waiter, &group));
    let broker = Arc::clone(broker);
    detach(async move {
        match own::<Result<StateChange, GroupError>>(begun).await? {
            Ok(change) => carry_out(broker, change).await,
            Err(error) => Ok(Err(error)),
        }
    })
}

/// Sends the requests of a change, and reports their results to the group coordinator.
pub(super) async fn carry_out(
    broker: Arc<Broker>,
    change: StateChange,
) -> Result<Changed, RecvError> {
    let Some(group) = change.first().map(|(key, _)| key.group.clone()) else {
        return Ok(Ok(Vec::new()));
    };
    let is_deletion = change[0].1 == StateRequest::Delete;
    let has_topic = broker.metadata.current().image.topics().by_name(SHARE_GROUP_STATE).is_some();
    let results: Vec<_> = if is_deletion && !has_topic {
        change.into_iter().map(|(key, _)| (key, ErrorCode::NONE)).collect()
    } else {
        if !has_topic {
            broker.topic_creation.begin_internal(SHARE_GROUP_STATE);
        }
        let results = broker.shares.state.send_all(change).await.into_iter();
        results.map(|(key, result)| (key, result.err().unwrap_or(ErrorCode::NONE))).collect()
    };
    if let Some((_, error)) = results.iter().find(|(_, error)| *error != ErrorCode::NONE) {
        warn!(group = group.as_str(), ?error, "failed to change the state of a share group");
    }
    let (partition, reported) = (broker.groups.partition_for(group.as_str()), results.clone());
    let finished = broker.groups.ask(partition, move |coordinator, now, waiter| {
        coordinator.finish_state_change(now, waiter, &group, is_deletion, &reported)
    });
    Ok(own::<Result<StateChange, GroupError>>(finished).await?.map(|_| results))
}

/// Runs `work` to its end even if the client disconnects: an unfinished change blocks its group.
pub(super) fn detach<T, F>(work: F) -> impl Future<Output = Result<T, RecvError>> + Send + use<T, F>
where
    T: Send + 'static,
    F: Future<Output = Result<T, RecvError>> + Send + 'static,
{
    let (sender, result) = oneshot::channel();
    net::spawn(async move { sender.send(work.await).is_ok() });
    async move { result.await? }
}

/// The message that Kafka sends with an error code; none for success.
pub(super) fn message_of(error_code: ErrorCode) -> Option<Cow<'static, str>> {
    error_code.message().filter(|_| error_code != ErrorCode::NONE).map(Into::into)
}
