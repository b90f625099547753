//! Callers, and the effects of their requests: responses to waiters and records to append.
//!
//! Kafka's rules for the place of an error in each response are in [`Response::with_error`].

use protocol::ErrorCode;
use protocol::generated::consumer_group_heartbeat_response::ConsumerGroupHeartbeatResponse;
use protocol::generated::delete_groups_response::DeleteGroupsResponse;
use protocol::generated::heartbeat_response::HeartbeatResponse;
use protocol::generated::join_group_response::JoinGroupResponse;
use protocol::generated::leave_group_response::LeaveGroupResponse;
use protocol::generated::offset_commit_response::OffsetCommitResponse;
use protocol::generated::offset_delete_response::OffsetDeleteResponse;
use protocol::generated::offset_fetch_response::OffsetFetchResponseGroup;
use protocol::generated::share_group_heartbeat_response::ShareGroupHeartbeatResponse;
use protocol::generated::streams_group_heartbeat_response::StreamsGroupHeartbeatResponse;
use protocol::generated::sync_group_response::SyncGroupResponse;

use crate::append::Append;
use crate::groups::events::{GroupEvents, PatternFailure};
use crate::groups::modern::error::GroupError;
use crate::groups::removed_member::RemovedMember;
use crate::groups::share::offsets::StateChange;
use crate::groups::streams::requests::StreamsHeartbeat;
use crate::names::GroupId;
use crate::waiter::WaiterId;

/// The sender of a request.
#[derive(Debug, Clone, Copy)]
pub struct Caller<'a> {
    /// The id under which the response is returned.
    pub waiter: WaiterId,
    pub api_version: i16,
    /// The client id of the request header; empty if it has none.
    pub client_id: &'a str,
    /// The address in Java's form: a slash and the number.
    pub client_host: &'a str,
}

/// The effects of a call or a deadline. All of them have to be carried out.
#[derive(Debug, Default, PartialEq)]
#[must_use]
pub struct Effects {
    /// Each append as one batch, in this order.
    pub appends: Vec<Append>,
    /// Responses to send now.
    pub completed: Vec<Completed>,
    /// Events for metrics.
    pub events: GroupEvents,
    /// Members to name in the log.
    pub removed_members: Vec<RemovedMember>,
    /// Regular expressions to name in the log.
    pub pattern_failures: Vec<PatternFailure>,
    /// The idle groups that were expired early, because there were too many.
    pub surplus_groups: Vec<GroupId>,
}

#[derive(Debug, PartialEq)]
pub struct Completed {
    /// The waiter, which gets no other response.
    pub waiter: WaiterId,
    pub response: Response,
}

/// The response to a request that may have to wait.
#[derive(Debug, Clone, PartialEq)]
pub enum Response {
    Join(JoinGroupResponse<'static>),
    Sync(SyncGroupResponse<'static>),
    Heartbeat(HeartbeatResponse),
    ConsumerHeartbeat(ConsumerGroupHeartbeatResponse<'static>),
    /// The response, and the partitions that the caller has to initialize.
    ShareHeartbeat((ShareGroupHeartbeatResponse<'static>, StateChange)),
    ShareStateChange(Result<StateChange, GroupError>),
    StreamsHeartbeat(StreamsHeartbeat),
    TopologyDescription(Result<(), GroupError>),
    Leave(LeaveGroupResponse<'static>),
    CommitOffsets(OffsetCommitResponse<'static>),
    FetchOffsets(OffsetFetchResponseGroup<'static>),
    DeleteOffsets(OffsetDeleteResponse<'static>),
    DeleteGroups(DeleteGroupsResponse<'static>),
    /// The marker of a transaction is written, or why not.
    WriteMarker(ErrorCode),
}

/// Takes each kind of response out of [`Response`]; the error is a response of another kind.
macro_rules! try_from_response {
    ($($variant:ident: $response:ty;)*) => {$(
        impl TryFrom<Response> for $response {
            type Error = Response;

            fn try_from(response: Response) -> Result<Self, Response> {
                match response {
                    Response::$variant(response) => Ok(response),
                    other => Err(other),
                }
            }
        }
    )*};
}

try_from_response! {
    Join: JoinGroupResponse<'static>;
    Sync: SyncGroupResponse<'static>;
    Heartbeat: HeartbeatResponse;
    ConsumerHeartbeat: ConsumerGroupHeartbeatResponse<'static>;
    ShareHeartbeat: (ShareGroupHeartbeatResponse<'static>, StateChange);
    ShareStateChange: Result<StateChange, GroupError>;
    StreamsHeartbeat: StreamsHeartbeat;
    TopologyDescription: Result<(), GroupError>;
    Leave: LeaveGroupResponse<'static>;
    CommitOffsets: OffsetCommitResponse<'static>;
    FetchOffsets: OffsetFetchResponseGroup<'static>;
    DeleteOffsets: OffsetDeleteResponse<'static>;
    DeleteGroups: DeleteGroupsResponse<'static>;
    WriteMarker: ErrorCode;
}

/// A waiting request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Waiter {
    pub(crate) id: WaiterId,
    pub(crate) api_version: i16,
}

impl Caller<'_> {
    pub(crate) const fn waiter(&self) -> Waiter {
        Waiter { id: self.waiter, api_version: self.api_version }
    }
}

impl Response {
    /// The same response after its records failed.
    pub(crate) fn with_error(self, error: ErrorCode) -> Self {
        match self {
            Self::Join(response) => Self::Join(JoinGroupResponse {
                error_code: error,
                member_id: response.member_id,
                ..JoinGroupResponse::default()
            }),
            Self::Sync(_) => Self::Sync(sync_error(error)),
            Self::Heartbeat(_) => Self::Heartbeat(heartbeat(error)),
            Self::ConsumerHeartbeat(_) => {
                Self::ConsumerHeartbeat(consumer_heartbeat_error(error, None))
            }
            Self::ShareHeartbeat(_) => share_heartbeat_error(error, None),
            Self::ShareStateChange(_) => Self::ShareStateChange(Err(error.into())),
            Self::StreamsHeartbeat(_) => streams_heartbeat_error(error, None),
            Self::TopologyDescription(_) => Self::TopologyDescription(Err(error.into())),
            Self::Leave(_) => Self::Leave(LeaveGroupResponse {
                error_code: error,
                ..LeaveGroupResponse::default()
            }),
            Self::CommitOffsets(mut response) => {
                let partitions = response.topics.iter_mut();
                for partition in partitions.flat_map(|topic| &mut topic.partitions) {
                    partition.error_code = error;
                }
                Self::CommitOffsets(response)
            }
            Self::FetchOffsets(response) => Self::FetchOffsets(OffsetFetchResponseGroup {
                group_id: response.group_id,
                error_code: error,
                ..OffsetFetchResponseGroup::default()
            }),
            Self::DeleteOffsets(_) => Self::DeleteOffsets(OffsetDeleteResponse {
                error_code: error,
                ..OffsetDeleteResponse::default()
            }),
            Self::DeleteGroups(mut response) => {
                for result in &mut response.results {
                    result.error_code = error;
                }
                Self::DeleteGroups(response)
            }
            Self::WriteMarker(_) => Self::WriteMarker(error),
        }
    }

    /// The share group whose state the caller has to change after this response.
    pub(crate) fn group_with_state_change(&self) -> Option<&GroupId> {
        let (Self::ShareHeartbeat((_, change)) | Self::ShareStateChange(Ok(change))) = self else {
            return None;
        };
        change.first().map(|(key, _)| &key.group)
    }

    /// Writes an absent protocol name as empty where the version cannot leave it out (KIP-559).
    pub(crate) fn fit_to_version(mut self, api_version: i16) -> Self {
        if let Self::Join(response) = &mut self {
            if api_version < 7 {
                response.protocol_name.get_or_insert_default();
            } else {
                response.protocol_name.take_if(|name| name.is_empty());
            }
        }
        self
    }
}

pub(crate) fn heartbeat(error_code: ErrorCode) -> HeartbeatResponse {
    HeartbeatResponse { error_code, ..HeartbeatResponse::default() }
}

pub(crate) fn consumer_heartbeat_error(
    error_code: ErrorCode,
    message: Option<String>,
) -> ConsumerGroupHeartbeatResponse<'static> {
    ConsumerGroupHeartbeatResponse {
        error_code,
        error_message: message.map(Into::into),
        ..ConsumerGroupHeartbeatResponse::default()
    }
}

pub(crate) fn share_heartbeat_error(error_code: ErrorCode, message: Option<String>) -> Response {
    let response = ShareGroupHeartbeatResponse {
        error_code,
        error_message: message.map(Into::into),
        ..ShareGroupHeartbeatResponse::default()
    };
    Response::ShareHeartbeat((response, StateChange::new()))
}

pub(crate) fn streams_heartbeat_error(error_code: ErrorCode, message: Option<String>) -> Response {
    let response = StreamsGroupHeartbeatResponse {
        error_code,
        error_message: message.map(Into::into),
        ..StreamsGroupHeartbeatResponse::default()
    };
    Response::StreamsHeartbeat((response, Vec::new()))
}

pub(crate) fn sync_error(error_code: ErrorCode) -> SyncGroupResponse<'static> {
    SyncGroupResponse { error_code, ..SyncGroupResponse::default() }
}

pub(crate) fn join_error(member_id: &str, error_code: ErrorCode) -> JoinGroupResponse<'static> {
    JoinGroupResponse {
        error_code,
        member_id: member_id.to_owned().into(),
        ..JoinGroupResponse::default()
    }
}
